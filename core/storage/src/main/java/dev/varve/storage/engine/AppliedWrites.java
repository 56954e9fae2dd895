package dev.varve.storage.engine;

import dev.varve.storage.format.CommitRevision;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.RevisionFrame;
import dev.varve.storage.format.WriteParts;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.log.EntryScanner;
import dev.varve.storage.log.Log;
import dev.varve.storage.versions.Applied;
import dev.varve.storage.versions.Applier;
import dev.varve.storage.versions.Version;
import dev.varve.storage.versions.VersionSet;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.function.LongSupplier;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The visible client writes that the log still has, in the order of their revisions. Thread-safe.
 *
 * <p>Readers find the writes in the log. So the thread that applies entries keeps nothing for them, and only checks
 * whether somebody waits.
 */
public final class AppliedWrites {

    private final Log log;
    private final VersionSet versions;
    private final Applier applier;
    private final VisibleState visible;
    private final UserChanges users;
    private final Ticker ticker;

    AppliedWrites(
            Log log, VersionSet versions, Applier applier, VisibleState visible, UserChanges users, Ticker ticker) {
        this.log = log;
        this.versions = versions;
        this.applier = applier;
        this.visible = visible;
        this.users = users;
        this.ticker = ticker;
    }

    /** The last visible revision. */
    public long revision() {
        return visible.revision();
    }

    /** The time, from an arbitrary origin, for {@link #await}. */
    public long nanos() {
        return ticker.nanos();
    }

    /**
     * Waits until a write that follows a revision is visible. May return early, as when the store closes.
     *
     * @return false if the time has passed
     */
    public boolean await(long after, long deadlineNanos) throws InterruptedException {
        long left = deadlineNanos - ticker.nanos();
        if (left > 0) {
            visible.await(after, left);
        }
        return left > 0;
    }

    /** Returns the lowest revision behind which the log has all client writes. */
    public long oldest() throws IOException {
        while (true) {
            long first = log.firstIndex();
            try {
                return first > applier.applied().index() ? visible.revision() : log.firstRevision(first) - 1;
            } catch (IllegalArgumentException e) {
                if (first == log.firstIndex()) {
                    throw e;
                } // Otherwise the start of the log has moved meanwhile.
            }
        }
    }

    /** Returns a reader of the writes that follow a revision. */
    public Reader reader(long after) {
        return new Reader(after);
    }

    /** Receives the changes of a write. */
    @FunctionalInterface
    public interface Sink {
        /** Receives the current frame of a cursor, which is verified. */
        void change(FrameCursor frame) throws IOException;
    }

    @FunctionalInterface
    private interface Step<T> {
        T run() throws IOException;
    }

    /**
     * Reads one write after the other. A single node keeps the log that follows. Not thread-safe.
     *
     * <p>It holds less than 256 KiB of any record. A larger value is loaded only if the sink asks for it.
     *
     * <p>The revisions of a shard have gaps. A raise counts as a write without changes, so a reader stops at each
     * revision that was visible. While a write is read, {@link #revision} is the one just below that of the write.
     */
    public final class Reader implements AutoCloseable {

        private final EntryScanner entries = log.scanner();
        private final LongSupplier next = this::nextIndex;
        private final UnaryOperator<FrameCursor.Source> keeping = this::keeping;

        /** Everything up to this revision was read. */
        private long revision;

        private long commitRevision;
        private long settledRevision;

        /** The limit for the settled revision in the entry of the next write. */
        private long settledLimit;

        /** The entry of the next write, or one before it; 0 if it was not searched yet. */
        private volatile long index;

        /** The frames of that entry, at the first one of the next write; null if they must be found. */
        private @Nullable FrameCursor frames;

        /** The commit of the large write whose parts are being read; 0 if there is none. */
        private long commitIndex;

        /** The first part that the search for the next write has passed, and may return to; or the largest number. */
        private volatile long passedIndex = Long.MAX_VALUE;

        private Reader(long after) {
            revision = after;
            Applied now = applier.applied();
            index = after >= now.revision() ? now.index() + 1 : 0;
            log.retention().add(next);
        }

        private long nextIndex() {
            long passed = passedIndex; // Read before and after, since the search sets one and then the other.
            long known = index;
            return known == 0 ? Long.MAX_VALUE : Math.min(known, Math.min(passed, passedIndex));
        }

        /** Returns the revision up to which everything was read. */
        public long revision() {
            return revision;
        }

        /** Returns the commit revision of the write that was read last, in whole or in part. */
        public long commitRevision() {
            return commitRevision;
        }

        /** Returns a revision that the commit revisions of all unread writes exceed. */
        public long settledRevision() {
            Applied now = applier.applied();
            if (now.revision() == revision) { // The entry that has settled it may be before the start of this reader.
                settledRevision = Math.max(settledRevision, now.settledRevision());
            }
            return settledRevision;
        }

        /**
         * Returns the unread size of the record with the next write, unless that write is in memory already; otherwise
         * 0. Returns 0 also if there is no further write.
         */
        public int bytesAhead() throws IOException {
            if (revision >= visible.revision()) {
                return 0;
            }
            return frames == null ? reading(() -> seek().length()) : frames.bytesAhead();
        }

        /**
         * Reads the next write.
         *
         * @return false if no further write is visible now
         * @throws LogCompactedException if the log no longer has it
         */
        public boolean next(Sink sink) throws IOException {
            boolean found = nextRecord(sink);
            while (found && isWithinWrite()) {
                found = nextRecord(sink);
            }
            return found;
        }

        /** Returns whether only some records of a large write were read. */
        public boolean isWithinWrite() {
            return commitIndex != 0;
        }

        /** Returns the entry with which the large write continues, or 0. It is the same in all replicas. */
        public long nextPart() {
            return isWithinWrite() ? index : 0;
        }

        /** Passes over the parts of the large write that precede an entry. */
        public void skipTo(long part) throws IOException {
            if (!isWithinWrite() || part < index || part > commitIndex) {
                throw new IOException("entry " + part + " does not continue the write behind revision " + revision);
            }
            index = part;
        }

        /** Returns the entry of the next write, or one before it; 0 if it was not searched yet. */
        public long entry() {
            return index;
        }

        /** Goes on from where another reader of this log has been between two writes. */
        public void moveTo(long otherRevision, long entry, long otherCommitRevision, long otherSettledRevision) {
            revision = otherRevision;
            commitRevision = otherCommitRevision;
            settledRevision = Math.max(settledRevision, otherSettledRevision);
            frames = null;
            index = entry;
        }

        /** Like {@link #next}, but reads only the next record of a large write. */
        public boolean nextRecord(Sink sink) throws IOException {
            if (revision >= visible.revision()) {
                return false;
            }
            // A follower makes a change of users visible together with later writes. A watch must check these writes
            // against the new rights.
            users.awaitReported();
            try {
                readRecord(sink);
            } catch (UncheckedIOException e) { // From the cursor of a large record.
                throw e.getCause();
            }
            return true;
        }

        private void readRecord(Sink sink) throws IOException {
            FrameCursor found = frames == null ? reading(this::find) : frames;
            frames = null; // If a frame is damaged, the next call finds it again.
            if (index < commitIndex) {
                while (found.next()) {
                    sink.change(found);
                }
                moveOn();
                return;
            }
            commitRevision = revision + 1;
            boolean more;
            do {
                commitRevision = CommitRevision.namedBy(found, commitRevision);
                sink.change(found);
                more = found.next();
            } while (more && !found.first());
            revision++;
            commitIndex = 0;
            if (more) {
                frames = found;
            } else {
                settledRevision = RevisionFrame.settledAfter(settledRevision, settledLimit, revision);
                moveOn();
            }
        }

        /** Returns the frames of the next write, or of its next part. */
        private FrameCursor find() throws IOException {
            while (true) {
                RecordHeader header = seek();
                FrameCursor found = header.type() == RecordType.WRITES ? findIn(header) : null;
                if (found == null) {
                    moveOn();
                } else if (found.kind() == FrameKind.COMMIT && commitIndex == 0) {
                    commitRevision = revision + 1;
                    while (found.next()) {
                        commitRevision = CommitRevision.namedBy(found, commitRevision);
                    }
                    rewind(WriteParts.committedBy(found.payload()));
                } else {
                    if (passedIndex != Long.MAX_VALUE) {
                        passedIndex = Long.MAX_VALUE;
                    }
                    return found;
                }
            }
        }

        private @Nullable FrameCursor findIn(RecordHeader header) throws IOException {
            FrameCursor found = entries.frames(keeping);
            long at = header.firstRevision() - 1;
            settledLimit = RevisionFrame.SETTLES_ALL;
            while (found.next()) {
                if (found.kind() == FrameKind.PART) {
                    passedIndex = Math.min(passedIndex, index);
                    return index < commitIndex ? found : null; // Only its commit proves that a part is not void.
                }
                if (found.kind() == FrameKind.REVISION) {
                    settledLimit = RevisionFrame.settledLimit(found);
                }
                at = found.revisionAfter(at);
                if (at > revision && (found.first() || found.isRaise())) {
                    revision = at - 1;
                    return found;
                }
            }
            return null;
        }

        /** Moves from a commit to its first part. Configurations may stand between the parts. */
        private void rewind(int parts) throws IOException {
            long first = index - parts;
            while (!isFirstPart(first)) {
                first--;
            }
            commitIndex = index;
            index = first;
        }

        private boolean isFirstPart(long candidate) throws IOException {
            requireKept(candidate);
            entries.move(candidate, applier.applied().index());
            FrameCursor first = entries.frames(keeping);
            return first.next() && WriteParts.numberOf(first.payload()) == 0;
        }

        /** The log may begin within a large write, which {@link #oldest} does not notice. */
        private void requireKept(long part) throws IOException {
            if (part < log.firstIndex()) {
                throw new LogCompactedException(revision, Math.max(revision + 1, oldest()));
            }
        }

        private void moveOn() {
            long read = index;
            index = read + 1;
        }

        /** Moves to the entry of the next write, or to one before it. */
        private RecordHeader seek() throws IOException {
            long applied = applier.applied().index();
            if (index == 0) {
                if (log.firstIndex() > applied || log.firstRevision(log.firstIndex()) > revision + 1) {
                    throw new IllegalArgumentException("the log begins behind revision " + revision);
                }
                index = log.entryOfRevision(revision + 1, applied);
            }
            if (isWithinWrite()) {
                requireKept(index);
            }
            if (index < log.firstIndex()) {
                throw new IllegalArgumentException("the log no longer has entry " + index);
            }
            return entries.move(index, applied);
        }

        /** The cursor of a large record reads the file later, when the log may no longer have the entry. */
        private FrameCursor.Source keeping(FrameCursor.Source file) {
            long entry = entries.index();
            return (target, offset) -> {
                Version held = versions.acquire();
                try {
                    requireKept(entry);
                    file.read(target, offset);
                } finally {
                    versions.release(held);
                }
            };
        }

        /** Reads from the log, whose segments stay meanwhile. */
        private <T> T reading(Step<T> step) throws IOException {
            while (true) {
                long first = log.firstIndex();
                Version held = versions.acquire();
                try {
                    return step.run();
                } catch (IllegalArgumentException e) {
                    long oldest = oldest();
                    if (oldest > revision) {
                        throw new LogCompactedException(revision, oldest);
                    }
                    if (first == log.firstIndex()) {
                        throw new IOException("the log cannot be read behind revision " + revision, e);
                    } // Otherwise the start of the log has moved during the search.
                } finally {
                    versions.release(held);
                }
            }
        }

        /** Releases the memory until the next call. */
        public void pause() {
            entries.release();
            frames = null;
        }

        @Override
        public void close() {
            log.retention().remove(next);
            pause();
        }
    }
}
