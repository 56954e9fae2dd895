package dev.varve.storage;

import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.Frames;
import dev.varve.storage.versions.ValuePart;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Point reads of keys and rows, all as of the revision that was visible at {@link StoreReader#moment}. Unlike a
 * snapshot it takes no lock, and has no cursors. Hides no key that has expired.
 *
 * <p>It keeps memtables and files from being freed, so close it after a few reads. Not thread-safe.
 *
 * @hidden
 */
@SuppressWarnings("InvalidBlockTag") // Javadoc takes @hidden on types.
public final class MomentKeys implements StoredKeys, AutoCloseable {

    private final StoreReader reader;
    private final StateMachine.Moment moment;

    MomentKeys(StoreReader reader, StateMachine.Moment moment) {
        this.reader = reader;
        this.moment = moment;
    }

    /** The revision that all reads see. */
    public long revision() {
        return moment.revision();
    }

    @Override
    public @Nullable Stored key(byte[] key, int lengthMax, boolean resident) {
        return reader.read(moment, Frames.USER, key, resident, StoredKeyReader.headOrUpTo(lengthMax));
    }

    @Override
    public @Nullable Stored part(byte[] key, int from, int to, boolean resident) {
        return StoredKeyReader.asPart(reader.read(moment, Frames.USER, key, resident, new ValuePart(from, to)));
    }

    @Override
    public @Nullable Stored find(byte[] key, boolean resident) {
        return reader.read(moment, Frames.USER, key, resident, entry -> false);
    }

    @Override
    public void expect(List<byte[]> keys) {
        reader.expect(keys);
    }

    @Override
    public @Nullable Stored row(byte[] rowKey, int lengthMax, boolean resident) {
        return reader.read(moment, Frames.ROWS, rowKey, resident, entry -> entry.valueLength() <= lengthMax);
    }

    /** Not supported. */
    @Override
    public StoredCursor keys(KeyRange range, Order order, boolean readAhead) {
        throw new UnsupportedOperationException("a cursor needs a snapshot");
    }

    /** Not supported. */
    @Override
    public StoredCursor rows(byte[] from, byte[] to, Order order, boolean readAhead) {
        throw new UnsupportedOperationException("a cursor needs a snapshot");
    }

    @Override
    public void close() {
        moment.close();
    }
}
