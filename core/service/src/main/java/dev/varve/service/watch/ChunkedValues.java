package dev.varve.service.watch;

import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.service.ResultsReader;
import dev.varve.service.ServiceException;
import dev.varve.service.feeds.PastString;
import dev.varve.service.watch.MergedWatch.Part;
import dev.varve.service.watch.MergedWatch.Source;
import dev.varve.storage.Change;
import dev.varve.storage.Event;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * The values of the chunked strings that one write has changed. The log has only the changed chunks, so a value comes
 * from the first of these that has it:
 *
 * <ol>
 *   <li>the replica on this node, as of the write's revision;
 *   <li>another replica, as of that revision;
 *   <li>the key as a client would read it now, if it still has that revision.
 * </ol>
 *
 * <p>Strings that fit into the limit together are read before the line begins. Otherwise they are <em>streamed</em>:
 * each range first confirms that it has the revision, and each string is read when its turn in the line has come.
 *
 * <p>Thread safety: a {@link Backlog} notes the keys and takes the values. While {@link #isReading}, only the thread of
 * the watcher uses them.
 */
final class ChunkedValues {

    /** A read may ask for this much memory besides its value. */
    private static final int READ_BYTES = 64 << 10;

    /** Replicas that do not answer, as during a move or restart, are asked at most this often for one value. */
    private static final int ATTEMPTS_MAX = 40;

    private static final byte[] NO_KEY = {};

    private final Watch watch;
    private final long commitRevision;
    private final int bytesMax;

    /** The revision of the write in each range in which it has a chunked string. */
    private final Map<Source, Long> revisions = new HashMap<>();

    private final Deque<PastString> unread = new ArrayDeque<>();

    /** The results that were not taken yet. Null stands for a value that is not available. */
    private final Map<byte[], byte @Nullable []> values = new TreeMap<>(Arrays::compareUnsigned);

    private long bytes;
    private int longestBytes;
    private boolean started;
    private volatile boolean reading;
    private volatile @Nullable ServiceException failure;

    /** @param bytesMax the limit for one value, and for those that are in memory together */
    ChunkedValues(Watch watch, long commitRevision, int bytesMax) {
        this.watch = watch;
        this.commitRevision = commitRevision;
        this.bytesMax = bytesMax;
    }

    /** Returns whether some of these changes concern a chunked string. */
    static boolean areIn(List<Event> events) {
        for (int i = 0; i < events.size(); i++) {
            if (isChunked(events.get(i))) {
                return true;
            }
        }
        return false;
    }

    static boolean isChunked(Event event) {
        return event instanceof Event.Head head && length(head) >= 0;
    }

    /** Returns the length of a chunked string, or -1 for a collection. */
    private static int length(Event.Head event) {
        Head head = event.value().length <= Head.CHUNKED_BYTES_MAX ? Head.decode(event.value()) : null;
        return head != null && head.isChunked() ? (int) head.size() : -1;
    }

    /**
     * Notes the chunked strings among some changes of a part of the write.
     *
     * @throws ServiceException of kind {@code COMPACTED} if a string exceeds the limit
     */
    void note(List<Event> events, Part part) {
        for (Event event : events) {
            if (event instanceof Event.Head head && !watch.takesSizes()) {
                note(head.key(), length(head), part);
            }
        }
    }

    private void note(byte[] key, int length, Part part) {
        if (length > bytesMax && !watch.mayTakeSizes()) {
            throw missed();
        } else if (length >= 0 && length <= bytesMax) {
            revisions.put(part.source(), part.revision());
            bytes += length;
            longestBytes = Math.max(longestBytes, length);
            if (!isStreamed()) {
                unread.add(new PastString(part.source().range(), part.revision(), key, length));
            }
        }
    }

    private boolean isStreamed() {
        return bytes > bytesMax;
    }

    /** Returns the memory for the noted strings. A string is in memory twice while it is read as a client would. */
    long bytes() {
        return 2 * (isStreamed() ? longestBytes : bytes);
    }

    /** Returns whether the values take memory. */
    boolean hasStarted() {
        return started;
    }

    /** Returns whether a value is being read elsewhere. The end of that wakes the watch. */
    boolean isReading() {
        return reading;
    }

    /**
     * Reads what the next changes need, and returns whether that is at hand. May wait for the disk.
     *
     * @throws ServiceException of kind {@code COMPACTED} if a value is gone, or the failure of a read
     */
    boolean fetch() {
        if (!started && isStreamed()) {
            unread.clear();
            revisions.forEach((source, revision) -> unread.add(new PastString(source.range(), revision, NO_KEY, 0)));
        }
        started |= !unread.isEmpty();
        while (!reading) {
            ServiceException failed = failure;
            if (failed != null) {
                throw failed;
            }
            PastString next = unread.poll();
            if (next == null) {
                return true;
            }
            byte[] value = next.readHere(watch.logs());
            if (value == null) {
                reading = true;
                watch.later(new Read(next)::begin);
                return false;
            }
            values.put(next.key(), value);
        }
        return false;
    }

    /**
     * Removes the first changes from a queue, and returns them with a put of the value in place of each chunked string.
     * They have at most one streamed string. May wait for the disk.
     *
     * @return null if the first one must wait for its value
     */
    @Nullable
    List<Event> take(Deque<Event> changes) {
        List<Event> taken = new ArrayList<>(changes.size());
        while (!changes.isEmpty()) {
            if (!(changes.getFirst() instanceof Event.Head head) || length(head) < 0 || length(head) > bytesMax) {
                taken.add(changes.removeFirst());
                continue;
            }
            if (isStreamed() && !values.containsKey(head.key())) {
                if (!taken.isEmpty()) {
                    break;
                }
                unread.add(wanted(head));
                if (!fetch()) {
                    return null;
                }
            }
            changes.removeFirst();
            byte[] value = isStreamed() ? values.remove(head.key()) : values.get(head.key());
            taken.add(value == null ? head : new Event.Plain(new Change.Put(head.key(), value)));
        }
        return taken;
    }

    private PastString wanted(Event.Head head) {
        return revisions.entrySet().stream()
                .filter(each -> each.getKey().keys().contains(head.key()))
                .map(each -> new PastString(each.getKey().range(), each.getValue(), head.key(), length(head)))
                .findFirst()
                .orElseThrow();
    }

    private ServiceException missed() {
        watch.missValue();
        return ServiceException.compacted(
                "the value of a large string is no longer kept, or exceeds the value limit", commitRevision);
    }

    /** Reads a value that the replica on this node lacks, within the memory that the watch has reserved. */
    private final class Read implements ResultsReader {

        private final PastString wanted;
        private int attemptsLeft = ATTEMPTS_MAX;

        Read(PastString wanted) {
            this.wanted = wanted;
        }

        void begin() {
            if (watch.isClosed()) {
                return;
            } else if (attemptsLeft == 0) {
                readNow();
                return;
            }
            var _ = watch.logs()
                    .fetch(watch.tenant(), wanted)
                    .whenComplete((value, refusal) -> watch.later(() -> {
                        if (refusal == null && value.isPresent()) {
                            end(value.get());
                        } else {
                            attemptsLeft = refusal == null ? 0 : attemptsLeft - 1;
                            readNow();
                        }
                    }));
        }

        private void readNow() {
            if (wanted.key().length == 0) {
                tryAgain();
            } else {
                watch.read(List.of(new Operation.Revision(wanted.key()), new Operation.Get(wanted.key())), this);
            }
        }

        private void tryAgain() {
            if (attemptsLeft > 0) {
                watch.later(this::begin);
            } else {
                failure = watch.mayTakeSizes() ? null : missed();
                end(null);
            }
        }

        private void end(byte @Nullable [] value) {
            values.put(wanted.key(), value);
            reading = false;
            watch.later(watch::wake);
        }

        @Override
        public Executor suspend() {
            return watch::later;
        }

        @Override
        public long memoryFor(int valueBytes) {
            if (valueBytes > 2L * wanted.length() + READ_BYTES) {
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
            long revision = results.getFirst().number(); // Below level 10, a finish gives keys its own revision.
            if (value != null && (revision == commitRevision || revision == wanted.revision())) {
                end(value);
            } else {
                tryAgain();
            }
        }

        @Override
        public void failed(ServiceException cause) {
            switch (cause.kind()) {
                case TOO_LARGE, CORRUPTION, READ_FAILED -> tryAgain(); // Only a past revision can still help.
                default -> {
                    failure = cause;
                    end(null);
                }
            }
        }
    }
}
