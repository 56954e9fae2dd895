package dev.varve.sequencer;

import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.storage.Entry;
import dev.varve.storage.Store;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The time up to which deadlines have passed. It is a row of the system keyspace, so it has its place in the order of
 * writes, and all nodes agree on it at each revision: {@code docs/design/sequencer.md#expiry}.
 * As an operation, it makes the sequencer write the row, unless the row has this time already.
 *
 * @param micros cluster time
 */
public record ExpiryTime(long micros) implements Operation, SystemRows {

    /** The key of the row. */
    @SuppressWarnings("MutablePublicArray") // No reader changes it.
    public static final byte[] KEY = {8};

    /** Returns the time in the row, or 0 if there is none. */
    public static long of(@Nullable Entry row) {
        return row == null ? 0 : ByteBuffer.wrap(row.value()).getLong();
    }

    /** Returns the time of a store at a registered revision, or 0 if it has none. May wait for the disk. */
    public static long at(Store store, long revision) {
        return of(new NoteReader(store).lookup(KEY, revision, false).entry());
    }

    @Override
    public List<byte[]> keys() {
        return List.of();
    }

    @Override
    public boolean staysInShard() {
        return true;
    }

    @Override
    public Result apply(KeyView view) {
        ((WriteView) view).prior().passTime(micros);
        return Result.of(true);
    }

    @Override
    @SuppressWarnings("exports") // FrameEncoder is exported only to some modules.
    public FrameEncoder addTo(FrameEncoder frames) {
        byte[] value = ByteBuffer.allocate(Long.BYTES).putLong(micros).array();
        return frames.add(FrameKind.PUT, frames.frames() == 0, Frames.SYSTEM, KEY, value);
    }
}
