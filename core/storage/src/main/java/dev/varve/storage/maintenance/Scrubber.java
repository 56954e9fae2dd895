package dev.varve.storage.maintenance;

import dev.varve.storage.files.ScrubFile;
import dev.varve.storage.files.ScrubPosition;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.UnsupportedVersionException;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.index.TableReader;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.io.OwnedThread;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.log.Segment;
import dev.varve.storage.log.SegmentSet;
import dev.varve.storage.log.SegmentVerifier;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.manifest.ManifestState;
import dev.varve.storage.versions.Damages;
import dev.varve.storage.versions.TimeLine;
import dev.varve.storage.versions.VersionEditor;
import dev.varve.storage.versions.VersionSet;
import java.io.Closeable;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import java.util.function.LongPredicate;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Reads all files of the store at regular intervals and verifies every checksum, so that damage is found while another
 * good copy exists. A pass starts an hour after the store was opened, a week after the last one, and on request. It
 * reads at most {@value #BYTES_PER_SECOND} bytes a second, and is slowed like a merge that is not urgent. Owns its
 * thread; thread-safe.
 *
 * <p>A pass over a terabyte takes nine hours. So it reads the files in the order of their ids, and saves its position
 * ({@link ScrubFile}). After a restart it continues at once. It first reads the files again that it has not found
 * intact, since the store forgets damage when it is closed.
 *
 * <p>The stores of a node take turns, file by file. A requested pass goes first.
 *
 * <p>Files are read through the page cache. So for cached pages the scrub verifies the copy in memory.
 */
public final class Scrubber implements Closeable {

    private static final Logger logger = LoggerFactory.getLogger(Scrubber.class);

    static final long BYTES_PER_SECOND = 32 << 20;

    /** Number of bytes that are read without a pause. */
    private static final long STEP_BYTES = 1 << 20;

    private static final long FIRST_NANOS = TimeUnit.HOURS.toNanos(1);
    private static final long PERIOD_NANOS = TimeUnit.DAYS.toNanos(7);
    private static final long SAVE_NANOS = TimeUnit.SECONDS.toNanos(10);

    private final Ticker ticker;
    private final Manifest manifest;
    private final VersionEditor editor;
    private final VersionSet versions;
    private final SegmentSet segments;
    private final Function<TableInfo, TableReader> readers;
    private final MergePacer pacer;
    private final Turns turns;
    private final TimeLine time;
    private final Damages damages;
    private final ScrubFile position;
    private final SegmentVerifier verifier;
    private final OwnedThread thread = OwnedThread.patient("varve-scrub", this::run);
    private final ReentrantLock lock = new ReentrantLock();

    /** Signalled when a pass has ended, and when the store is closed. */
    private final Condition ended = lock.newCondition();

    /** Bytes read since the last pause. Used by the thread alone. */
    private long unpaced;

    /** When the next pass is due. Guarded by lock, like the following fields. */
    private long dueNanos;

    private boolean running;
    private long passes;
    private long files;
    private long bytes;

    /** The number of passes at the end of the last requested one. */
    private long requestedPasses;

    /** True until that pass has ended. Written under the lock. */
    private volatile boolean requested;

    private final List<Part> others = new CopyOnWriteArrayList<>();

    /** Verifies a part of the store. */
    @FunctionalInterface
    public interface Step {
        /**
         * Reads and verifies the part.
         *
         * @throws CorruptionException if it is damaged
         */
        void verify() throws IOException;
    }

    private record Part(FileName name, Step step) {}

    /** Ends a pass when the store is closed. */
    private static final class Closing extends RuntimeException {
        private static final long serialVersionUID = 1L;
    }

    /**
     * The progress of the scrub.
     *
     * @param running true while a pass runs
     * @param passes number of passes that have ended since the store was opened
     * @param files number of files that the current or last pass has read
     * @param bytes number of bytes that the current or last pass has read
     */
    public record Progress(boolean running, long passes, long files, long bytes) {}

    /** @param readers creates a reader of a table that shares nothing with the readers for users */
    Scrubber(
            Ticker ticker,
            Manifest manifest,
            VersionEditor editor,
            VersionSet versions,
            SegmentSet segments,
            Function<TableInfo, TableReader> readers,
            SharedWork work,
            Damages damages,
            ScrubFile position) {
        this.ticker = ticker;
        this.manifest = manifest;
        this.editor = editor;
        this.versions = versions;
        this.segments = segments;
        this.readers = readers;
        this.pacer = work.pacer();
        this.turns = work.scrubs;
        this.time = new TimeLine(ticker);
        this.damages = damages;
        this.verifier = new SegmentVerifier(manifest.state().storeId(), segments, this::passed);
        this.position = position;
        this.dueNanos = ticker.nanos() + (position.isUnfinished() ? 0 : FIRST_NANOS);
    }

    /** Starts the thread, which waits until a pass is due. */
    void start() {
        thread.start();
    }

    /**
     * Adds a file of another owner, which each pass verifies.
     *
     * @param step verifies the file, and rewrites it if it is damaged and that is possible
     */
    public void add(FileName name, Step step) {
        others.add(new Part(name, step));
    }

    /**
     * Requests a pass, which starts now or when the current one ends. Returns the number of
     * {@linkplain Progress#passes passes} at its end.
     */
    public long begin() {
        lock.lock();
        try {
            dueNanos = ticker.nanos();
            thread.wake();
            requested = true;
            requestedPasses = passes + (running ? 2 : 1);
            return requestedPasses;
        } finally {
            lock.unlock();
        }
    }

    /** Waits until the given number of passes have ended, or the store is closed. */
    public void await(long number) {
        lock.lock();
        try {
            while (passes < number && !thread.isStopping()) {
                ended.awaitUninterruptibly();
            }
        } finally {
            lock.unlock();
        }
    }

    public Progress progress() {
        lock.lock();
        try {
            return new Progress(running || dueNanos <= ticker.nanos(), passes, files, bytes);
        } finally {
            lock.unlock();
        }
    }

    private void run() {
        while (!thread.isStopping()) {
            long left = untilDue();
            if (left > 0) {
                thread.await(left);
                continue;
            }
            try {
                pass();
            } catch (Closing e) {
                return;
            } catch (RuntimeException | Error e) {
                // The thread must survive, since callers of {@link #await} would wait for it forever.
                logger.error("unexpected error while scrubbing", e);
            }
            ended();
        }
    }

    /** Returns how long no pass is due, in nanoseconds. If one is due now, counts it as running, and returns 0. */
    private long untilDue() {
        lock.lock();
        try {
            long now = ticker.nanos();
            if (now < dueNanos) {
                return dueNanos - now;
            }
            running = true;
            dueNanos = now + PERIOD_NANOS;
            files = 0;
            bytes = 0;
            return 0;
        } finally {
            lock.unlock();
        }
    }

    private void ended() {
        lock.lock();
        try {
            running = false;
            passes++;
            requested = passes < requestedPasses;
            logger.info(
                    "scrubbed {} files with {} bytes; damaged places: {}",
                    files,
                    bytes,
                    damages.places().size());
            ended.signalAll();
        } finally {
            lock.unlock();
        }
    }

    private void pass() {
        ScrubPosition reached = requested ? new ScrubPosition() : position.read(); // A request reads everything.
        position.write(reached);
        List<Part> parts = parts(reached::isDue);
        verifyManifest();
        recount();
        for (Part part : others) {
            if (!verify(part.name(), part.step()) && isSound(part.step())) {
                damages.repaired(part.name().toString());
            }
        }
        long savedNanos = ticker.nanos();
        for (Part part : parts) {
            reached.pass(part.name().id(), verifyPart(part));
            if (ticker.nanos() - savedNanos >= SAVE_NANOS) {
                position.write(reached);
                savedNanos = ticker.nanos();
            }
        }
        position.delete();
    }

    private void recount() {
        try {
            editor.recount();
        } catch (IOException e) {
            logger.warn("cannot correct the count of live bytes now: {}", e.getMessage());
        }
    }

    /** The tables and segments with the chosen ids, in the order of their ids. */
    private List<Part> parts(LongPredicate chosen) {
        Stream<Part> tables = manifest.state().tables().stream()
                .map(table -> new Part(new FileName(FileKind.TABLE, table.id()), () -> verifyTable(table.id())));
        Stream<Part> ofSegments =
                segments.all().stream().map(segment -> new Part(segment.name(), () -> verifySegment(segment)));
        return Stream.concat(tables, ofSegments)
                .filter(part -> chosen.test(part.name().id()))
                .sorted((a, b) -> Long.compareUnsigned(a.name().id(), b.name().id()))
                .toList();
    }

    private boolean verifyPart(Part part) {
        boolean sound = verify(part.name(), part.step());
        if (sound) {
            damages.sound(part.name().toString());
        }
        return sound;
    }

    /** Verifies the manifest. If it is damaged, {@link Manifest#verify} rewrites it from memory, which repairs it. */
    private void verifyManifest() {
        FileName name = manifest.name();
        verify(name, manifest::verify);
        if (!manifest.name().equals(name)) {
            damages.repaired(name.toString());
        }
    }

    /** Verifies a file; true if it is intact. */
    private boolean verify(FileName name, Step step) {
        passed(0);
        if (!turns.take(() -> requested, thread::isStopping)) {
            throw new Closing();
        }
        boolean sound = false;
        try {
            step.verify();
            sound = true;
        } catch (CorruptionException e) {
            damages.met(e);
        } catch (UnsupportedVersionException | IoErrors.NotOpenedException e) {
            logger.warn("cannot verify {}: {}", name, e.getMessage()); // This is no damage.
        } catch (IOException e) {
            damages.met(new CorruptionException(name.toString(), 0, "it cannot be read: " + e.getMessage()));
        } finally {
            turns.giveBack();
        }
        lock.lock();
        try {
            files++;
        } finally {
            lock.unlock();
        }
        return sound;
    }

    private static boolean isSound(Step step) {
        try {
            step.verify();
            return true;
        } catch (IOException e) {
            return false; // The first verification reported it as damage.
        }
    }

    private void verifyTable(long id) throws IOException {
        try (VersionSet.Pin pin = versions.pin()) {
            for (TableReader serving : pin.tables().all()) {
                if (serving.info().id() == id) {
                    try (TableReader table = readers.apply(serving.info())) {
                        table.verify(this::passed);
                    }
                }
            }
        }
    }

    /** Pins no files, since a large segment takes minutes, during which the store could free no space. */
    private void verifySegment(Segment segment) throws IOException {
        try {
            if (isKnown(segment)) {
                verifier.verify(segment);
            }
        } catch (IOException e) {
            if (isKnown(segment)) { // Otherwise it was dropped and closed meanwhile.
                throw e;
            }
        }
    }

    /** True if the manifest lists the segment. Others are being written, or about to be deleted. */
    private boolean isKnown(Segment segment) {
        ManifestState state = manifest.state();
        return segment.isLog()
                ? state.segments().contains(segment.id())
                : state.values().stream().anyMatch(info -> info.id() == segment.id());
    }

    private void passed(long read) {
        if (thread.isStopping()) {
            throw new Closing();
        }
        lock.lock();
        try {
            bytes += read;
        } finally {
            lock.unlock();
        }
        unpaced += read;
        if (unpaced >= STEP_BYTES) {
            long nanos = Math.max(time.take(unpaced, BYTES_PER_SECOND), pacer.delayNanos(unpaced, 0));
            unpaced = 0;
            thread.pause(nanos);
        }
    }

    @Override
    public void close() {
        thread.stop();
        turns.wake();
        lock.lock();
        try {
            ended.signalAll();
        } finally {
            lock.unlock();
        }
        thread.join();
    }
}
