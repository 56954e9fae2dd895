package dev.varve.backup.tasks;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.format.Times;
import dev.varve.backup.source.BackupSource;
import dev.varve.backup.source.Hold;
import dev.varve.backup.source.LogAnswer;
import dev.varve.backup.source.StoreSource;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.engine.ClusterTime;
import dev.varve.storage.io.StoreFile;
import dev.varve.testkit.CrashMode;
import dev.varve.testkit.ModelStore;
import dev.varve.testkit.SimulatedClock;
import dev.varve.testkit.SimulatedDisk;
import dev.varve.testkit.SimulatedEnvironment;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.NavigableMap;
import java.util.Random;
import java.util.TreeMap;
import java.util.random.RandomGenerator;

/** A store on a simulated disk, with a model of its writes and their times. It is a source of backups. */
final class Server implements BackupSource {

    static final Path DATA = Path.of("/data");
    static final StoreOptions OPTIONS = StoreOptions.defaults()
            .withSegmentBytes(256 << 10)
            .withMemtableBytes(64 << 10)
            .withCacheBytes(1 << 20)
            .withLogRetentionBytes(1 << 20);
    private static final int KEYS = 200;

    private final RandomGenerator random;

    /** The revision at each time of the wall clock. */
    private final NavigableMap<Instant, Long> revisions = new TreeMap<>();

    SimulatedEnvironment machine;
    Store store;
    ModelStore model = new ModelStore();

    Server(SimulatedClock clock, long seed) {
        random = new Random(seed);
        machine = new SimulatedEnvironment(new SimulatedFileSystem(), clock, seed);
        store = Store.open(DATA, OPTIONS, machine.environment());
        revisions.put(Instant.MIN, 0L);
    }

    static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    /** Returns puts of short and long values, deletes and range deletes. */
    static WriteBatch batch(RandomGenerator random) {
        WriteBatch batch = new WriteBatch();
        for (int left = 1 + random.nextInt(3); left > 0; left--) {
            int number = random.nextInt(KEYS);
            byte[] key = bytes("key/%03d".formatted(number));
            byte[] value = new byte[random.nextInt(random.nextBoolean() ? 40 : 600)];
            random.nextBytes(value);
            switch (random.nextInt(20)) {
                case 0 -> batch.deleteRange(KeyRange.closedOpen(key, bytes("key/%03d".formatted(number + 3))));
                case 1, 2 -> batch.delete(key);
                default -> batch.put(key, value);
            }
        }
        return batch;
    }

    /** Writes with 200 ms before and after. Background threads advance the clock a little whenever they read it. */
    void write(WriteBatch batch) {
        machine.clock().advance(Duration.ofMillis(200));
        assertThat(store.write(batch, Durability.MAJORITY)).isEqualTo(model.write(batch));
        revisions.put(machine.clock().instant(), model.revision());
        machine.clock().advance(Duration.ofMillis(200));
    }

    void write(int batches) {
        for (int i = 0; i < batches; i++) {
            write(batch(random));
        }
    }

    /** Returns when a revision was last written. */
    Instant timeOf(long revision) {
        return revisions.reversed().entrySet().stream()
                .filter(each -> each.getValue() == revision)
                .findFirst()
                .orElseThrow()
                .getKey();
    }

    long revisionAt(Instant time) {
        return revisions.floorEntry(time).getValue();
    }

    /** Stops the store, and returns a copy of its disk. Starts it again. */
    SimulatedDisk copyDisk() {
        store.close();
        SimulatedDisk copy = machine.files().disk().copy();
        start(machine.files());
        return copy;
    }

    /** Continues with an old copy of the disk. */
    void resetTo(SimulatedDisk disk) {
        store.close();
        start(new SimulatedFileSystem(disk));
        model = model.copy();
        model.truncate(store.revision());
        revisions.put(machine.clock().instant(), model.revision());
    }

    /** Cuts the power, and starts again after a while. */
    void kill(Duration down) {
        SimulatedDisk disk = machine.files().disk().afterPowerCut(random, CrashMode.HALF_LOST);
        store.close();
        machine.clock().advance(down);
        start(new SimulatedFileSystem(disk));
    }

    /** Moves to a new disk, on which no file has its old time. So the repository has none of the files. */
    void replace() throws IOException {
        store.close();
        SimulatedFileSystem old = machine.files();
        SimulatedFileSystem next = new SimulatedFileSystem();
        next.setClock(machine.clock());
        next.createDirectories(DATA);
        for (String name : old.list(DATA)) {
            if (!old.isDirectory(DATA.resolve(name))) {
                try (StoreFile file = next.create(DATA.resolve(name))) {
                    file.write(ByteBuffer.wrap(old.disk().bytes(DATA.resolve(name))), 0);
                    file.sync();
                }
            }
        }
        next.syncDirectory(DATA);
        start(next);
    }

    /** Lets cluster time jump to the wall clock, as a server does at its start from level 1 on. */
    void jump() {
        var _ = ClusterTime.jumpFirst(
                store.state(), Times.micros(machine.clock().instant()));
    }

    private void start(SimulatedFileSystem files) {
        machine = machine.with(files);
        store = Store.open(DATA, OPTIONS, machine.environment());
    }

    @Override
    public String address() {
        return "http://server";
    }

    @Override
    public Hold hold() throws IOException {
        return new StoreSource(store).hold();
    }

    @Override
    public LogAnswer log(long afterIndex) throws IOException {
        return new StoreSource(store).log(afterIndex);
    }

    @Override
    public void close() {
        store.close();
    }
}
