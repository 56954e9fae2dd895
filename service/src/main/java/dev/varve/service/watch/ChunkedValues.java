package dev.varve.service.watch;

import dev.varve.commands.collections.Head;
import dev.varve.commands.operations.Operation;
import dev.varve.commands.operations.Result;
import dev.varve.service.ResultsReader;
import dev.varve.service.ServiceException;
import dev.varve.storage.Change;
import dev.varve.storage.Event;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * The values of the chunked strings that one write has changed. The log has only the changed chunks, so the keys are
 * read as a client would read them, wherever they are now. A value counts only if its key still has the revision of
 * the write.
 *
 * <p>Thread safety: a {@link Backlog} notes the keys and later takes the values. In between, the reads run on the
 * thread of the watcher.
 */
final class ChunkedValues {

    /** A read may ask for this much memory besides its value. */
    private static final int READ_BYTES = 64 << 10;

    private final Watch watch;
    private final long commitRevision;
    private final long bytesMax;
    private final Deque<Read> unread = new ArrayDeque<>();
    private final Map<byte[], byte[]> values = new TreeMap<>(Arrays::compareUnsigned);
    private long bytes;
    private boolean started;
    private volatile boolean reading;
    private volatile @Nullable ServiceException failure;

    /** @param bytesMax the limit for all values together */
    ChunkedValues(Watch watch, long commitRevision, long bytesMax) {
        this.watch = watch;
        this.commitRevision = commitRevision;
        this.bytesMax = bytesMax;
    }

    /** Returns whether some of these changes concern a chunked string. */
    static boolean areIn(List<Event> events) {
        for (int i = 0; i < events.size(); i++) {
            if (events.get(i) instanceof Event.Head head && isChunked(head)) {
                return true;
            }
        }
        return false;
    }

    private static boolean isChunked(Event.Head head) {
        return head.value().length <= Head.CHUNKED_BYTES_MAX
                && Head.decode(head.value()).isChunked();
    }

    /**
     * Notes the chunked strings among some changes of the write.
     *
     * @param revision the revision of the write in their shard
     * @throws ServiceException of kind {@code COMPACTED} if the strings exceed the limit
     */
    void note(List<Event> events, long revision) {
        for (Event event : events) {
            if (event instanceof Event.Head head && isChunked(head)) {
                long length = Head.decode(head.value()).size();
                bytes += length;
                if (bytes > bytesMax) {
                    throw missed();
                }
                unread.add(new Read(head.key(), length, revision));
            }
        }
    }

    /** Returns the length of all noted strings. */
    long bytes() {
        return bytes;
    }

    /** Returns whether the values take memory. */
    boolean hasStarted() {
        return started;
    }

    /** Returns whether the reads are under way. Their end wakes the watch. */
    boolean isReading() {
        return reading;
    }

    /**
     * Returns whether all values are at hand. The first call starts to read them.
     *
     * @throws ServiceException of kind {@code COMPACTED} if a value is gone, or the failure of a read
     */
    boolean fetch() {
        if (!started && !unread.isEmpty()) {
            started = true;
            reading = true;
            watch.later(this::readNext);
        }
        boolean ended = !reading;
        ServiceException failed = failure;
        if (failed != null) {
            throw failed;
        }
        return ended;
    }

    private void readNext() {
        Read read = failure == null ? unread.poll() : null;
        if (read == null) {
            reading = false;
            watch.wake();
        } else {
            watch.read(List.of(new Operation.Revision(read.key), new Operation.Get(read.key)), read);
        }
    }

    /** Returns the changes with a put of the value in place of each chunked string. */
    List<Event> insertInto(List<Event> events) {
        return values.isEmpty() ? events : events.stream().map(this::withValue).toList();
    }

    private Event withValue(Event event) {
        if (event instanceof Event.Head head) {
            byte[] value = values.get(head.key());
            return value == null ? event : new Event.Plain(new Change.Put(head.key(), value));
        }
        return event;
    }

    private ServiceException missed() {
        watch.missValue();
        return ServiceException.compacted(
                "a large string has changed again, or exceeds the value limit", commitRevision);
    }

    /** The read of one key, within the memory that the watch has reserved. */
    private final class Read implements ResultsReader {

        private final byte[] key;
        private final long length;
        private final long revision;

        Read(byte[] key, long length, long revision) {
            this.key = key;
            this.length = length;
            this.revision = revision;
        }

        @Override
        public Executor suspend() {
            return watch::later;
        }

        @Override
        public long memoryFor(int valueBytes) {
            if (valueBytes > 2 * length + READ_BYTES) {
                throw new ServiceException(ServiceException.Kind.TOO_LARGE, "the string has grown since the write");
            }
            return 0;
        }

        @Override
        public void withMemory(long reserved, Runnable then) {
            then.run();
        }

        @Override
        public void results(List<Result> results) {
            byte[] value = results.getLast().value();
            if (value != null && results.getFirst().number() == revision) {
                values.put(key, value);
            } else {
                failure = missed();
            }
            watch.later(ChunkedValues.this::readNext);
        }

        @Override
        public void failed(ServiceException cause) {
            failure = switch (cause.kind()) {
                case TOO_LARGE, CORRUPTION, READ_FAILED -> missed(); // Another attempt would fail as well.
                default -> cause;
            };
            readNext();
        }
    }
}
