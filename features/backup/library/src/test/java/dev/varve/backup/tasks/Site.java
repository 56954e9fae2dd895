package dev.varve.backup.tasks;

import dev.varve.backup.format.BackupFile;
import dev.varve.backup.format.Times;
import dev.varve.backup.source.BackupSource;
import dev.varve.backup.source.Hold;
import dev.varve.backup.source.LogAnswer;
import dev.varve.backup.source.LogGoneException;
import dev.varve.backup.source.UnavailableException;
import dev.varve.storage.manifest.ManifestState;
import dev.varve.testkit.SimulatedClock;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/** A store of the model test, with a clock of its own that may be wrong. Not thread-safe. */
final class Site implements BackupSource {

    final Server server;
    final SimulatedClock clock;
    final long incarnation;

    /** When the store began to replace its predecessor, by the right clock. */
    final Instant founded;

    /** The revision at each time that the store has told a command. */
    final Map<Instant, Long> told = new HashMap<>();

    /** When each revision was followed by the next one, by the right clock. */
    final List<Instant> superseded = new ArrayList<>();

    boolean down;
    boolean logIsGone;

    private final InstantSource rightClock;
    private Duration error = Duration.ZERO;
    private long compacted;

    Site(InstantSource rightClock, long seed) {
        this.rightClock = rightClock;
        this.founded = rightClock.instant();
        this.clock = new SimulatedClock(founded);
        this.server = new Server(clock, seed);
        this.incarnation = server.store.incarnation();
    }

    /** Writes a batch, and returns the time by which that has advanced the clock of the site. */
    Duration write() {
        server.write(1);
        superseded.add(rightClock.instant());
        return Duration.ofMillis(400);
    }

    void setClockError(Duration next) {
        clock.setForward(next.minus(error));
        error = next;
    }

    private void reach() throws UnavailableException {
        if (down) {
            throw new UnavailableException(address() + " is down.", null);
        }
    }

    @Override
    public String address() {
        return "http://site";
    }

    /** Compacts first, and copies the files at once. So no background thread decides what a command sees. */
    @Override
    public Hold hold() throws IOException {
        reach();
        if (compacted != server.model.revision()) {
            server.store.compact();
            compacted = server.model.revision();
        }
        try (Hold hold = server.hold()) {
            told.put(Times.ofMicros(hold.wallMicros()), server.model.revision());
            Map<BackupFile, byte[]> contents = new HashMap<>();
            for (BackupFile file : hold.files()) {
                contents.put(file, hold.read(file, 0).readAllBytes());
            }
            return new Copy(hold.state(), hold.files(), hold.wallMicros(), hold.clusterMicros(), contents);
        }
    }

    private record Copy(
            ManifestState state,
            List<BackupFile> files,
            long wallMicros,
            long clusterMicros,
            Map<BackupFile, byte[]> contents)
            implements Hold {

        @Override
        public InputStream read(BackupFile file, long offset) {
            byte[] bytes = Objects.requireNonNull(contents.get(file));
            return new ByteArrayInputStream(bytes, (int) offset, bytes.length);
        }

        @Override
        public void close() {}
    }

    @Override
    public LogAnswer log(long afterIndex) throws IOException {
        reach();
        LogAnswer answer = server.log(afterIndex);
        if (logIsGone && !answer.entries().isEmpty()) {
            logIsGone = false;
            throw new LogGoneException("The entries are gone.");
        }
        told.put(Times.ofMicros(answer.wallMicros()), server.model.revision());
        return answer;
    }

    @Override
    public void close() {
        server.close();
    }
}
