package dev.varve.storage.engine;

import dev.varve.storage.files.HeldFiles;
import dev.varve.storage.files.RestoreDirectory;
import dev.varve.storage.files.ShardDirectories;
import dev.varve.storage.files.StagedDirectories;
import dev.varve.storage.files.StateOptions;
import dev.varve.storage.files.StoreDirectory;
import dev.varve.storage.format.Codec;
import dev.varve.storage.io.Environment;
import dev.varve.storage.manifest.ManifestState;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import org.jspecify.annotations.Nullable;

/**
 * The future store of a shard that has lost all replicas: a copy of a {@linkplain StagedDirectories staged store}, or
 * an empty store. Its changes last only if it {@linkplain #enter enters} an epoch. Used by one thread.
 */
public final class StagedStore implements Closeable {

    private static final int MIB = 1 << 20;

    /** It gets only a few rows, and takes its memory beside the budgets of the node. */
    private static final StateOptions SIZES = new StateOptions(
            MIB, MIB, MIB, 1000, 256, Codec.LZ4, MIB, Duration.ofDays(1).toNanos(), 0);

    private final StagedDirectories directories;
    private final int id;
    private final StoreRestore store;
    private final @Nullable RestoreDirectory copy;

    private StagedStore(StagedDirectories directories, int id, StoreRestore store, @Nullable RestoreDirectory copy) {
        this.directories = directories;
        this.id = id;
        this.store = store;
        this.copy = copy;
    }

    /** Opens a copy of the staged store with this manifest. */
    public static StagedStore open(StagedDirectories directories, ManifestState staged) throws IOException {
        return open(directories, staged.shard(), directories.copy(staged));
    }

    /** Opens a copy of the last checkpoint of a replica. */
    public static StagedStore ofCheckpoint(StagedDirectories directories, StateMachine replica) throws IOException {
        // A crash may bring back the files of an earlier hold, so each has its own name.
        String name = "donor-" + Long.toHexString(replica.environment().random().nextLong());
        try (HeldFiles held = replica.hold(name, false)) {
            return open(directories, replica.shard(), directories.copy(held));
        }
    }

    private static StagedStore open(StagedDirectories directories, int shard, RestoreDirectory copy)
            throws IOException {
        try {
            return new StagedStore(directories, shard, StoreRestore.open(copy, SIZES), copy);
        } catch (IOException | RuntimeException | Error e) {
            copy.close();
            throw e;
        }
    }

    /** Creates an empty store. It begins at a cluster time, whatever the clock of this machine says. */
    public static StagedStore empty(StagedDirectories directories, int shard, Environment machine, long timeMicros)
            throws IOException {
        InstantSource clock = InstantSource.fixed(Instant.EPOCH.plus(timeMicros, ChronoUnit.MICROS));
        Environment environment = new Environment(
                        machine.files(), machine.ticker(), clock, machine.random(), machine.heapBytes())
                .with(machine.allocator())
                .with(machine.fileCache());
        StoreDirectory directory = StoreDirectory.open(environment, directories.newCopy(shard), null);
        return new StagedStore(directories, shard, StoreRestore.open(directory, SIZES), null);
    }

    /** Returns the store, for reads and writes. */
    public StoreRestore store() {
        return store;
    }

    /**
     * Makes the present state the replica of a shard, in place of a closed one. The replica appears as a whole, with an
     * empty log and an {@linkplain NewEpoch announced epoch}.
     *
     * @param member an id that no member has had
     */
    public void enter(ShardDirectories shards, int shard, long incarnation, int epoch, String member)
            throws IOException {
        store.share(checkpoint -> shards.replace(
                checkpoint,
                shard,
                incarnation,
                member,
                (files, directory) -> NewEpoch.announce(files, directory, epoch, member, member)));
    }

    /** Closes the store, and deletes the copy. */
    @Override
    public void close() throws IOException {
        try (var _ = copy) {
            store.close();
        }
        directories.removeCopy(id);
    }
}
