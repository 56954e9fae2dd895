package dev.varve.sequencer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.SequencerModel.Issued;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.sequencer.users.Right;
import dev.varve.storage.Durability;
import dev.varve.storage.Entry;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Lookup;
import dev.varve.storage.Mutation;
import dev.varve.storage.Order;
import dev.varve.storage.PreparedWrite;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.WriteCallback;
import dev.varve.testkit.Seeds;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/**
 * Tests with real threads what the stepped model cannot show, above all that no work is left over when threads hand
 * over the lock.
 */
final class WriteSequencerStressTest {

    private static final int THREADS = 4;
    private static final int COMMANDS = Seeds.count(20_000);
    private static final int KEYS = 8;
    private static final int IN_FLIGHT = 40;
    private static final ValueLimits LIMITS = ValueLimits.of(StoreOptions.defaults());
    private final StoreException full = new StoreException(StoreException.Kind.DISK_FULL, "no space");

    /** Commits the gathered writes as a group, on its own thread. Sometimes it fails a group and all later ones. */
    private final class ThreadedLog implements StateReader, StoredKeys, Proposer, AutoCloseable {
        private record Accepted(WriteBatch batch, WriteCallback callback) {}

        private final ConcurrentSkipListMap<byte[], Entry> state = new ConcurrentSkipListMap<>(Arrays::compareUnsigned);
        private final List<SequencerModel.State> states =
                new ArrayList<>(List.of(new SequencerModel.State(Map.of(), 0, "")));
        private final ReentrantLock lock = new ReentrantLock();
        private List<Accepted> accepted = new ArrayList<>();
        private boolean failing;
        private boolean closed;
        private volatile long revision;
        private final Random random = new Random(1);
        private final Thread thread = Thread.ofPlatform().start(this::commit);

        @Override
        public PreparedWrite prepare(
                WriteBatch batch, @Nullable SystemRows rows, Durability durability, WriteCallback callback) {
            return () -> submit(batch, callback);
        }

        @Override
        public Lookup lookupNote(byte[] key, boolean resident) {
            return Lookup.ABSENT;
        }

        @Override
        public List<byte[]> noteKeys(byte[] from, byte[] to, int limit) {
            return List.of();
        }

        @Override
        public void forEachNote(byte[] from, byte[] to, Consumer<Entry> rows) {}

        @Override
        public long timeMicros() {
            return 0;
        }

        private void submit(WriteBatch batch, WriteCallback callback) {
            lock.lock();
            try {
                if (!failing) {
                    accepted.add(new Accepted(batch, callback));
                    return;
                }
            } finally {
                lock.unlock();
            }
            callback.completed(-1, full);
        }

        private void commit() {
            boolean more = true;
            while (more) {
                List<Accepted> group;
                boolean fails;
                lock.lock();
                try {
                    group = accepted;
                    accepted = new ArrayList<>();
                    fails = !group.isEmpty() && random.nextInt(200) == 0;
                    failing = fails;
                    more = !closed || !group.isEmpty();
                } finally {
                    lock.unlock();
                }
                if (fails) {
                    group.forEach(write -> write.callback.completed(-1, full));
                    endFailure();
                } else {
                    group.forEach(this::commit);
                }
                Thread.onSpinWait();
            }
        }

        private void endFailure() {
            lock.lock();
            try {
                failing = false;
            } finally {
                lock.unlock();
            }
        }

        private void commit(Accepted write) {
            long next = revision + 1;
            for (Mutation mutation : write.batch.mutations()) {
                switch (mutation) {
                    case Mutation.OfValue put -> state.put(put.key(), new Entry(put.key(), put.value(), next));
                    case Mutation.Delete delete -> state.remove(delete.key());
                    case Mutation.DeleteRange delete -> state.keySet().removeIf(delete.range()::contains);
                }
            }
            Map<Byte, SequencerModel.Stored> keys =
                    new HashMap<>(states.getLast().keys());
            keys.keySet().removeIf(key -> !state.containsKey(new byte[] {key}));
            state.values().stream()
                    .filter(entry -> entry.revision() == next)
                    .forEach(entry -> keys.put(
                            entry.key()[0], new SequencerModel.Stored(SequencerModel.text(entry.value()), next, 0)));
            states.add(new SequencerModel.State(Map.copyOf(keys), 0, ""));
            revision = next;
            write.callback.completed(next, null);
        }

        @Override
        public long revision() {
            return revision;
        }

        @Override
        public StoredKeys keys() {
            return this;
        }

        @Override
        public @Nullable Stored key(byte[] key, int lengthMax, boolean resident) {
            Entry entry = state.get(key);
            if (resident && key[0] % 2 == 0) {
                return Stored.COLD;
            }
            return entry == null ? null : new Stored(entry.revision(), 0, false, entry.value().length, entry.value());
        }

        @Override
        public @Nullable Stored find(byte[] key, boolean resident) {
            return key(key, -1, resident);
        }

        @Override
        public @Nullable Stored row(byte[] rowKey, int lengthMax, boolean resident) {
            throw new UnsupportedOperationException();
        }

        @Override
        public StoredCursor keys(KeyRange range, Order order, boolean readAhead) {
            throw new UnsupportedOperationException();
        }

        @Override
        public StoredCursor rows(byte[] from, byte[] to, Order order, boolean readAhead) {
            throw new UnsupportedOperationException();
        }

        @Override
        public long nanos() {
            return 0;
        }

        @Override
        public RandomGenerator random() {
            throw new UnsupportedOperationException();
        }

        @Override
        public long wallMicros() {
            return 0;
        }

        @Override
        public ValueLimits limits() {
            return LIMITS;
        }

        @Override
        public long usersRevision() {
            return 0;
        }

        @Override
        public @Nullable StoreException refusal(Command command) {
            return null;
        }

        @Override
        public @Nullable StoreException refusal(Sender sender, Right.Kind right, byte[] key) {
            return null;
        }

        @Override
        public long clusterMicros() {
            return 0;
        }

        @Override
        public void advanceClock(long micros) {
            throw new UnsupportedOperationException();
        }

        @Override
        public void close() {
            lock.lock();
            try {
                closed = true;
            } finally {
                lock.unlock();
            }
            try {
                thread.join();
            } catch (InterruptedException e) {
                throw new AssertionError(e);
            }
        }
    }

    /**
     * Each thread has keys of its own, so its commands have one order of arrival. One more key is shared by all
     * threads.
     */
    @Test
    void everyThreadGetsTheAnswersOfASequentialExecution() throws Exception {
        List<List<Issued>> histories = new ArrayList<>();
        CountDownLatch answers = new CountDownLatch(THREADS * COMMANDS);
        ThreadedLog log = new ThreadedLog();
        try (log;
                ExecutorService coldReads = Executors.newFixedThreadPool(2);
                ExecutorService clients = Executors.newFixedThreadPool(THREADS)) {
            WriteSequencer sequencer = new WriteSequencer(
                    log, log, coldReads, new SequencerLimits(THREADS * IN_FLIGHT, Long.MAX_VALUE, 1, 1000));
            for (int thread = 0; thread < THREADS; thread++) {
                List<Issued> history = new ArrayList<>();
                histories.add(history);
                int client = thread;
                clients.execute(() -> issue(client, sequencer, history, log, answers));
            }
            assertThat(answers.await(240, TimeUnit.SECONDS))
                    .as("%s commands have no answer: %s", answers.getCount(), sequencer.stats())
                    .isTrue();
            SequencerStats stats = sequencer.stats();
            assertThat(stats).isEqualTo(new SequencerStats(0, 0, 0, 0, stats.coldReads(), stats.expiry(), 0));
            assertThat(stats.coldReads()).isPositive();
        }
        new SequencerModel(log.states, List.of()).check(histories);
        assertThat(histories.stream().flatMap(List::stream).filter(i -> i.answer.committed > 0))
                .as("commits")
                .hasSizeGreaterThan(COMMANDS / 10);
    }

    private static void issue(
            int client, WriteSequencer sequencer, List<Issued> history, ThreadedLog log, CountDownLatch answers) {
        Random random = new Random(client);
        Semaphore inFlight = new Semaphore(IN_FLIGHT);
        for (int i = 0; i < COMMANDS; i++) {
            inFlight.acquireUninterruptibly();
            Issued issued = new Issued(command(random, client), log);
            issued.answer.then = () -> {
                issued.visibleAtAnswer = log.revision;
                inFlight.release();
                answers.countDown();
            };
            history.add(issued);
            sequencer.submit(issued.command, Durability.MAJORITY, issued.answer);
        }
    }

    private static Command command(Random random, int client) {
        byte[] key = {(byte) (client * KEYS + random.nextInt(KEYS))};
        byte[] other = {(byte) (client * KEYS + random.nextInt(KEYS))};
        byte[] value = {'1'};
        return switch (random.nextInt(9)) {
            case 7, 8 -> Commands.increment(key, 1 + random.nextInt(5));
            case 0 -> Commands.put(key, value);
            case 1 -> Commands.put(new byte[] {127}, value);
            case 2 -> Commands.delete(key);
            case 3 -> Commands.putIfAbsent(key, value);
            case 4 -> Commands.deleteExisting(key);
            case 5 -> Commands.putIfRevision(key, value, 1 + random.nextInt(1000));
            default ->
                Commands.writeIf(
                        List.of(new Condition.Exists(key), new Condition.Absent(other)),
                        new WriteBatch().put(other, value).delete(key));
        };
    }
}
