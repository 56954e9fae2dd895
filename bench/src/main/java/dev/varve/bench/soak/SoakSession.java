package dev.varve.bench.soak;

import dev.varve.bench.harness.Records;
import dev.varve.storage.Order;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.StoreStats;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import org.HdrHistogram.Recorder;

/**
 * The store from its opening to its closing. After the opening it is read completely, before any client writes. Not
 * thread-safe.
 */
final class SoakSession implements AutoCloseable {

    private static final int CLIENTS = 2;
    private static final int RANGES_PERCENT = 10;

    private final Store store;
    private final Records records;
    private final Model model;
    private final Consumer<String> errors;
    private final List<Client> writers = new ArrayList<>();
    private final List<Client> readers = new ArrayList<>();
    private StoreStats lastStats;

    /**
     * Opens the store. Writes the blocks again whose writes were in flight when a process was killed.
     *
     * @param errors receives the errors
     */
    SoakSession(Path directory, Records records, Model model, Consumer<String> errors, SplittableRandom random) {
        this.records = records;
        this.model = model;
        this.errors = errors;
        this.store = Store.open(directory, StoreOptions.defaults());
        Writer writer = new Writer(store, records, model, random);
        new Checker(store, records, model, errors).all().forEach(writer::settle);
        this.lastStats = store.stats();
    }

    /**
     * Starts the clients that write and read, each with the given total rate.
     *
     * @param behindNanos the backlog of the writers at the end of the previous session
     * @param reads records the latencies of reads
     * @param writes records the latencies of writes
     */
    void start(double perSecond, long behindNanos, Recorder reads, Recorder writes, SplittableRandom random) {
        for (int number = 0; number < CLIENTS; number++) {
            Runnable writing = writing(number, random.split());
            writers.add(new Client(writing, perSecond / CLIENTS, behindNanos, writes, errors));
            readers.add(new Client(reading(random.split()), perSecond / CLIENTS, 0, reads, errors));
        }
    }

    /** Starts clients that write as fast as they can. Each reads once after each write, so the mix is the usual one. */
    void startUnpaced(Recorder writes, SplittableRandom random) {
        for (int number = 0; number < CLIENTS; number++) {
            Runnable writing = writing(number, random.split());
            Runnable reading = reading(random.split());
            Runnable both = () -> {
                writing.run();
                reading.run();
            };
            writers.add(new Client(both, Double.POSITIVE_INFINITY, 0, writes, errors));
        }
    }

    /** Returns the backlog of the writer that is furthest behind. */
    long behindNanos() {
        return writers.stream().mapToLong(Client::behindNanos).max().orElse(0);
    }

    /** Returns the work of a writer. Each block belongs to one writer. */
    private Runnable writing(int number, SplittableRandom random) {
        Writer writer = new Writer(store, records, model, random.split());
        long blocks = model.keyCount() / Blocks.KEYS / CLIENTS;
        return () -> writer.write(random.nextLong(blocks) * CLIENTS + number);
    }

    private Runnable reading(SplittableRandom random) {
        Checker checker = new Checker(store, records, model, errors);
        long blocks = model.keyCount() / Blocks.KEYS;
        return () -> {
            if (random.nextInt(100) < RANGES_PERCENT) {
                checker.range(random.nextLong(blocks), random.nextBoolean() ? Order.ASCENDING : Order.DESCENDING);
            } else {
                checker.get(random.nextLong(blocks * Blocks.KEYS));
            }
        };
    }

    /** Returns how long the store has delayed writers since the last call, in total and by reason. For one thread. */
    Map<String, Double> delays() {
        StoreStats before = lastStats;
        StoreStats now = store.stats();
        lastStats = now;
        return Map.of(
                SoakFigures.FLUSH_DELAY_MILLIS, (now.flushDelayNanos() - before.flushDelayNanos()) / 1e6,
                SoakFigures.MERGE_DELAY_MILLIS, (now.mergeDelayNanos() - before.mergeDelayNanos()) / 1e6,
                SoakFigures.SPACE_DELAY_MILLIS, (now.spaceDelayNanos() - before.spaceDelayNanos()) / 1e6);
    }

    private void stop() {
        for (List<Client> clients : List.of(writers, readers)) {
            clients.forEach(Client::stop);
            clients.clear();
        }
    }

    /** Stops the clients, compacts the store, and reads it completely. */
    void finish() {
        stop();
        store.compact();
        if (!new Checker(store, records, model, errors).all().isEmpty()) {
            errors.accept("a write began but was neither acknowledged nor refused");
        }
    }

    @Override
    public void close() {
        stop();
        store.close();
    }
}
