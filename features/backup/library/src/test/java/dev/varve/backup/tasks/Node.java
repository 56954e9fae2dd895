package dev.varve.backup.tasks;

import dev.varve.backup.format.BackupFile;
import dev.varve.backup.source.Attempt;
import dev.varve.backup.source.BackupSource;
import dev.varve.backup.source.BackupStatus;
import dev.varve.backup.source.Hold;
import dev.varve.backup.source.LogAnswer;
import dev.varve.backup.source.UnavailableException;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.manifest.ManifestState;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** One address of a server. It can be down, follow, or send broken files. */
final class Node implements BackupSource {

    /** Changes the stream of a file. */
    @FunctionalInterface
    interface Network {
        InputStream open(Hold hold, BackupFile file, long offset) throws IOException;
    }

    private final String address;
    private final Server server;
    volatile boolean down;
    volatile boolean leads = true;
    volatile @Nullable IOException refusal;
    volatile @Nullable BackupStatus status;
    volatile List<Attempt> attempts = List.of();
    Network network = Hold::read;
    int openHolds;

    /** The entries from this revision on get the next term, for one answer. */
    long newTermFrom = Long.MAX_VALUE;

    Node(String address, Server server) {
        this.address = address;
        this.server = server;
    }

    private void reach() throws IOException {
        IOException failure = down ? new UnavailableException(address + " is down.", null) : refusal;
        if (failure != null) {
            throw failure;
        }
    }

    @Override
    public String address() {
        return address;
    }

    @Override
    public Hold hold() throws IOException {
        reach();
        Hold hold = server.hold();
        openHolds++;
        return new Hold() {
            @Override
            public ManifestState state() {
                return hold.state();
            }

            @Override
            public List<BackupFile> files() {
                return hold.files();
            }

            @Override
            public long wallMicros() {
                return hold.wallMicros();
            }

            @Override
            public long clusterMicros() {
                return hold.clusterMicros();
            }

            @Override
            public InputStream read(BackupFile file, long offset) throws IOException {
                reach();
                return network.open(hold, file, offset);
            }

            @Override
            public void close() throws IOException {
                openHolds--;
                hold.close();
            }
        };
    }

    @Override
    public LogAnswer log(long afterIndex) throws IOException {
        reach();
        if (!leads) {
            throw new UnavailableException(address + " is not the leader.", null);
        }
        LogAnswer answer = server.log(afterIndex);
        List<LogEntry> entries = answer.entries().stream()
                .map(entry -> entry.firstRevision() < newTermFrom
                        ? entry
                        : new LogEntry(
                                entry.type(),
                                entry.index(),
                                entry.term() + 1,
                                entry.timeMicros(),
                                entry.firstRevision(),
                                entry.payload()))
                .toList();
        return new LogAnswer(
                answer.incarnation(),
                answer.previous(),
                entries,
                answer.complete(),
                answer.wallMicros(),
                answer.clusterMicros());
    }

    @Override
    public void report(BackupStatus next) throws IOException {
        reach();
        status = next;
    }

    @Override
    public void reportAttempts(List<Attempt> next) throws IOException {
        reach();
        attempts = next;
    }
}
