package dev.varve.storage;

import dev.varve.storage.engine.AppliedWrites;
import dev.varve.storage.format.Attributes;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.ScopedChannel;
import dev.varve.storage.memory.LazyBytes;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Follows the changes of a store: one client write after the other, in the order of their revisions. Reads them from
 * the log, so a reader that is behind takes no memory. Starts before the first write.
 *
 * <p>To continue later, even after the store was opened again, pass {@link #position} to {@link Store#changes}. Not
 * thread-safe, but one thread may hand it to another.
 */
public final class Changes implements AutoCloseable {

    private final AppliedWrites writes;
    private final AppliedWrites.Reader reader;
    private final Predicate<byte[]> keys;
    private final Predicate<byte[]> channels;
    private final BiFunction<List<Event>, Long, List<Event>> withValues;
    private final Runnable openCheck;
    private final Function<IOException, StoreException> failure;
    private List<Event> events = List.of();
    private @Nullable Predicate<byte[]> rowKeys;
    private List<Row> rows = List.of();
    private Predicate<FrameCursor> expired = put -> false;

    /** The last write that was read, if the values of its chunked strings could not be read. */
    private @Nullable Found unreported;

    /**
     * A row of the system keyspace that a write has put, for the modules of the server.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag") // Javadoc takes @hidden on types.
    public record Row(byte[] key, byte[] value) {}

    /**
     * Where a reader stands between two writes. It is valid for all readers of the same open store.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag") // Javadoc takes @hidden on types.
    public record Place(long position, long entry, long commitRevision, long settledRevision) {}

    /**
     * @param keys accepts the keys whose changes are reported
     * @param channels accepts the channels whose messages are reported
     * @param withValues completes the changes of a revision with the values of chunked strings
     * @param openCheck throws an exception if the store has been closed
     */
    Changes(
            AppliedWrites writes,
            long after,
            Predicate<byte[]> keys,
            Predicate<byte[]> channels,
            BiFunction<List<Event>, Long, List<Event>> withValues,
            Runnable openCheck,
            Function<IOException, StoreException> failure) {
        this.writes = writes;
        this.reader = writes.reader(after);
        this.keys = keys;
        this.channels = channels;
        this.withValues = withValues;
        this.openCheck = openCheck;
        this.failure = failure;
    }

    /** Reports the puts that a predicate accepts as the expiry of their keys. */
    Changes expiring(Predicate<FrameCursor> puts) {
        expired = puts;
        return this;
    }

    /**
     * Moves to the next write. Writes without a reported change are passed over.
     *
     * @return false if there is none yet; a later call may find one
     * @throws CompactedException if the log no longer has the next write, or a large string that it has changed
     * @throws StoreException if the write cannot be read; it is not passed over
     */
    public boolean next() {
        return next(Integer.MAX_VALUE);
    }

    /**
     * Like {@link #next()}, but passes over only so many writes in one call. So it takes no long time if few are
     * reported. If it returns false, {@link #position} says how far it came.
     */
    public boolean next(int writesMax) {
        Found found = unreported == null ? new Found() : unreported;
        rows = List.of();
        for (int passed = 0; isNothing(found) && passed < writesMax; passed++) {
            if (!visitNext(found)) {
                return false;
            }
        }
        unreported = found;
        events = withValues.apply(found.list, reader.revision());
        unreported = null;
        return !isNothing(found);
    }

    private boolean isNothing(Found found) {
        return found.list.isEmpty() && rows.isEmpty();
    }

    /**
     * Like {@link #next(int)}, but reports a large write record by record, so that it is never in memory as a whole.
     * While {@link #isWithinWrite}, the next call continues the write. Its last report may have no events.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag") // Error Prone does not know @hidden on methods.
    public boolean nextRecord(int writesMax) {
        return nextRecord(writesMax, Long.MAX_VALUE);
    }

    /**
     * Like {@link #nextRecord(int)}, but stops at a revision that the store has had.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag") // Error Prone does not know @hidden on methods.
    public boolean nextRecord(int writesMax, long lastRevision) {
        openCheck.run();
        boolean continues = reader.isWithinWrite();
        int left = continues ? 1 : writesMax;
        Found found = new Found();
        rows = List.of();
        try {
            boolean more = true;
            while (more && isNothing(found) && left > 0 && reader.revision() < lastRevision) {
                more = reader.nextRecord(frame -> show(frame, found));
                left -= reader.isWithinWrite() ? 0 : 1;
            }
        } catch (IOException e) {
            throw failure.apply(e);
        }
        events = found.list;
        return continues || !isNothing(found);
    }

    /**
     * Returns whether {@link #nextRecord} has reported only a part of the write that follows {@link #position}.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag") // Error Prone does not know @hidden on methods.
    public boolean isWithinWrite() {
        return reader.isWithinWrite();
    }

    /**
     * Like {@link #next()}, but waits for the next write.
     *
     * @return false if there was none within this time
     */
    public boolean next(Duration timeout) throws InterruptedException {
        long deadline = writes.nanos() + timeout.toNanos();
        while (!next()) {
            reader.pause();
            if (!writes.await(reader.revision(), deadline)) {
                return false;
            }
        }
        return true;
    }

    /**
     * Waits until there is a further write, whichever keys it changes. May return early, as when somebody calls
     * {@code LockSupport.unpark}.
     *
     * @return false if there is none
     */
    public boolean await(Duration timeout) throws InterruptedException {
        openCheck.run();
        if (position() >= writes.revision()) {
            writes.await(reader.revision(), writes.nanos() + timeout.toNanos());
        }
        return position() < writes.revision();
    }

    /**
     * Moves to the next write, and shows all its changes and messages to a visitor, whatever keys were asked for. For
     * the modules of the server. If reading fails, the next call may show a part of the write again.
     *
     * @return false if there is none yet
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag") // Error Prone does not know @hidden on methods.
    public boolean visitNext(WriteVisitor visitor) {
        openCheck.run();
        rows = List.of();
        try {
            return reader.next(frame -> show(frame, visitor));
        } catch (IOException e) {
            throw failure.apply(e);
        }
    }

    /**
     * Like {@link #visitNext}, but shows only the next record of a large write.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag") // Error Prone does not know @hidden on methods.
    public boolean visitRecord(WriteVisitor visitor) {
        openCheck.run();
        rows = List.of();
        try {
            return reader.nextRecord(frame -> show(frame, visitor));
        } catch (IOException e) {
            throw failure.apply(e);
        }
    }

    /**
     * Returns where the write continues while {@link #isWithinWrite}, and otherwise 0.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag") // Error Prone does not know @hidden on methods.
    public long nextPart() {
        return reader.nextPart();
    }

    /**
     * Moves into the next write, to the {@link #nextPart} of another reader. That may have read another replica.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag") // Error Prone does not know @hidden on methods.
    public void continueAt(long part) {
        var _ = visitRecord(WriteVisitor.NONE);
        try {
            reader.skipTo(part);
        } catch (IOException e) {
            throw failure.apply(e);
        }
    }

    /**
     * Returns the place of this reader, which must not be {@linkplain #isWithinWrite within a write}.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag") // Error Prone does not know @hidden on methods.
    public Place place() {
        return new Place(reader.revision(), reader.entry(), reader.commitRevision(), reader.settledRevision());
    }

    /**
     * Passes over all writes up to a later place, without reading them. This reader must not be within a write.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag") // Error Prone does not know @hidden on methods.
    public void skipTo(Place place) {
        openCheck.run();
        reader.moveTo(place.position, place.entry, place.commitRevision, place.settledRevision);
    }

    /**
     * Returns another reader at the {@link #place} of this one.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag") // Error Prone does not know @hidden on methods.
    public Changes fork() {
        Place place = place();
        openCheck.run();
        Changes other = new Changes(writes, place.position, keys, channels, withValues, openCheck, failure);
        other.reader.moveTo(place.position, place.entry, place.commitRevision, place.settledRevision);
        return other.expiring(expired);
    }

    private void show(FrameCursor frame, WriteVisitor visitor) {
        if (frame.kind() == FrameKind.MESSAGE && frame.keyspace() == Frames.EVENTS) {
            visitor.event(frame.key(), new Value(frame));
        } else if (frame.kind() == FrameKind.MESSAGE && frame.keyspace() == Frames.SCOPED_CHANNELS) {
            byte[] key = frame.key();
            visitor.message(
                    ScopedChannel.channel(key),
                    ScopedChannel.isSharded(key),
                    ScopedChannel.scope(key),
                    new Value(frame));
        } else if (frame.kind() == FrameKind.MESSAGE) {
            visitor.message(
                    frame.key(), frame.keyspace() == Frames.SHARDED_CHANNELS, ScopedChannel.UNSCOPED, new Value(frame));
        } else if (frame.keyspace() == Frames.USER) {
            switch (frame.kind()) {
                case FrameKind.PUT -> {
                    if (expired.test(frame)) {
                        visitor.delete(frame.key(), true);
                    } else {
                        visitor.put(frame.key(), frame.hasAttributes(), new Value(frame));
                    }
                }
                case FrameKind.DELETE -> {
                    if (frame.valueLength() == 0) {
                        visitor.delete(frame.key(), frame.deadlineMicros() != 0);
                    } else {
                        visitor.listedDelete(frame.key(), frame.deadlineMicros() != 0);
                    }
                }
                case FrameKind.RANGE_DELETE ->
                    visitor.deleteRange(new KeyRange(
                            frame.keyLength() == 0 ? null : frame.key(),
                            frame.valueLength() == 0 ? null : frame.value()));
                default -> {} // Other frames change no key.
            }
        } else if (rowKeys != null
                && frame.keyspace() == Frames.SYSTEM
                && frame.kind() == FrameKind.PUT
                && rowKeys.test(frame.key())) {
            rows = rows.isEmpty() ? new ArrayList<>() : rows;
            rows.add(new Row(frame.key(), frame.value()));
        }
    }

    /** The value of the current frame. */
    private record Value(FrameCursor frame) implements LazyBytes {

        @Override
        public int length() {
            return frame.valueLength();
        }

        @Override
        public byte[] get() {
            return frame.value();
        }
    }

    /** Collects the events of the accepted keys and channels. */
    private final class Found implements WriteVisitor {

        private final List<Event> list = new ArrayList<>(1);

        @Override
        public void put(byte[] key, boolean isHead, Supplier<byte[]> value) {
            if (keys.test(key)) {
                list.add(isHead ? new Event.Head(key, value.get()) : new Event.Plain(new Change.Put(key, value.get())));
            }
        }

        @Override
        public void delete(byte[] key, boolean expired) {
            if (keys.test(key)) {
                list.add(new Event.Plain(expired ? new Change.Expire(key) : new Change.Delete(key)));
            }
        }

        @Override
        public void deleteRange(KeyRange range) {
            list.add(new Event.Plain(new Change.DeleteRange(range)));
        }

        @Override
        public void message(byte[] channel, boolean sharded, int scope, Supplier<byte[]> message) {
            if (channels.test(channel)) {
                list.add(new Event.Message(channel, message.get(), sharded));
            }
        }
    }

    /**
     * The puts of strings and the deletes of the current write, in their order. {@link #collections} has its other
     * changes.
     *
     * @throws StoreException of the {@linkplain StoreException#isWrongType wrong type} if the write has changed a
     *     chunked string, and the store is no {@code EmbeddedStore}. The reader can go on with the next write
     */
    public List<Change> changes() {
        List<Change> changes = new ArrayList<>(events.size());
        for (Event event : events) {
            switch (event) {
                case Event.Plain plain -> changes.add(plain.change());
                case Event.Head head when Attributes.isChunked(head.value()) -> throw StoreReader.unreadableString();
                case Event.Head _, Event.Message _ -> {}
            }
        }
        return changes;
    }

    /**
     * A collection of a server's Redis clients that a write has created or changed. It may have replaced a string.
     *
     * @param type {@code hash}, {@code set}, {@code list}, {@code zset} or {@code stream}
     */
    public record ChangedCollection(byte[] key, String type) {}

    /** The collections that the current write has created or changed, after its other {@link #changes}. */
    public List<ChangedCollection> collections() {
        List<ChangedCollection> collections = new ArrayList<>(0);
        for (Event event : events) {
            if (event instanceof Event.Head(byte[] key, byte[] head) && !Attributes.isChunked(head)) {
                collections.add(new ChangedCollection(key, Attributes.typeName(head)));
            }
        }
        return collections;
    }

    /**
     * The changes and messages of the current write, in their order, for the modules of the server.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag") // Error Prone does not know @hidden on methods.
    public List<Event> events() {
        return events;
    }

    /**
     * The revision up to which everything was reported: that of the current write, or of a later one without changes.
     */
    public long position() {
        return reader.revision() - (unreported == null ? 0 : 1);
    }

    /**
     * The commit revision of the current write. It is below the write's own revision if the write is the share of this
     * shard in a write that another shard has committed.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag") // Error Prone does not know @hidden on methods.
    public long commitRevision() {
        return reader.commitRevision();
    }

    /**
     * A revision that the commit revisions of all writes after {@link #position} exceed. It never falls, and may be 0
     * at first.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag") // Error Prone does not know @hidden on methods.
    public long settledRevision() {
        return reader.settledRevision();
    }

    /**
     * Also reports the writes that put certain rows of the system keyspace, even if they change no accepted key.
     *
     * @param accepted accepts the keys of these rows
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag") // Error Prone does not know @hidden on methods.
    public void followRows(Predicate<byte[]> accepted) {
        rowKeys = accepted;
    }

    /**
     * The {@linkplain #followRows followed} rows that the current write or record has put, in their order.
     *
     * @hidden
     */
    @SuppressWarnings("InvalidBlockTag") // Error Prone does not know @hidden on methods.
    public List<Row> rows() {
        return rows;
    }

    /**
     * The bytes that {@link #next} would read into memory for the next write; 0 if it has them already, or if there is
     * none. A program with many readers can free memory first.
     */
    public int bytesAhead() {
        openCheck.run();
        try {
            return reader.bytesAhead();
        } catch (IOException e) {
            throw failure.apply(e);
        }
    }

    /** Releases the memory until the next call. */
    public void pause() {
        reader.pause();
        events = List.of();
        rows = List.of();
    }

    @Override
    public void close() {
        reader.close();
    }
}
