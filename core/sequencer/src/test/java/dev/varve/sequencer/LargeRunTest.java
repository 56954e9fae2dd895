package dev.varve.sequencer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.sharing.ThreadShare;
import dev.varve.sequencer.users.Users;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.PreparedWrite;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.WriteCallback;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.io.Environment;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Scripts that pass the limits of a request. */
@Timeout(300)
final class LargeRunTest implements Proposer {

    private static final int BATCH_BYTES = 16 << 10;
    private static final int RUN_BYTES = 1 << 20;

    /** More than get a queue, and than fit a batch. */
    private static final int KEYS = 3000;

    private static final byte[] QUEUE = bytes("queue");
    private static final ThreadShare SCRIPTS = new ThreadShare(4);

    private final ExecutorService committer = Executors.newSingleThreadExecutor();
    private final ExecutorService pool = Executors.newCachedThreadPool();
    private volatile Runnable beforeCommit = () -> {};

    private final BlockingQueue<Runnable> wakeUps = new LinkedBlockingQueue<>();

    /** Its sure part for work is 40 MiB, and that of all clients 72. */
    private final Allocator allocator = new Allocator(96 << 20, 0, wakeUps::add);

    private Store store;
    private WriteSequencer sequencer;

    private record Script(Consumer<KeyView> action, List<byte[]> keys, boolean isInPipeline)
            implements EncodedOperation {

        @Override
        public Result apply(KeyView view) {
            action.accept(view);
            return Result.of(true);
        }

        @Override
        public ThreadShare share() {
            return SCRIPTS;
        }

        @Override
        public byte[] encode() {
            throw new UnsupportedOperationException();
        }
    }

    @BeforeEach
    void open(@TempDir Path directory) {
        Environment system = Environment.system();
        long heapBytes = 12L * BATCH_BYTES + 3L * RUN_BYTES;
        store = Store.open(
                directory,
                StoreOptions.defaults().withMaxValueBytes(BATCH_BYTES).withMaxBatchBytes(BATCH_BYTES),
                new Environment(system.files(), system.ticker(), system.wallClock(), system.random(), heapBytes)
                        .with(allocator));
        StateReader state = new StoredState(store, new Users(store.state(), () -> 0, Runnable::run));
        sequencer = new WriteSequencer(state, this, pool, SequencerLimits.defaults());
        for (int i = 0; i < KEYS; i += 100) {
            WriteBatch batch = new WriteBatch();
            for (int j = i; j < i + 100; j++) {
                batch.put(job(j), bytes("1"));
            }
            store.write(batch, Durability.ACCEPTED);
        }
    }

    @AfterEach
    void close() {
        pool.close();
        committer.close();
        assertThat(sequencer.stats().bytesInFlight()).as("memory that is held").isZero();
        store.close();
    }

    @Override
    public PreparedWrite prepare(
            WriteBatch batch, @Nullable SystemRows rows, Durability durability, WriteCallback callback) {
        FrameEncoder frames = store.writer().encode(batch);
        PreparedWrite write =
                store.writer().prepare(batch, rows == null ? frames : rows.addTo(frames), durability, callback);
        return () -> committer.execute(() -> {
            beforeCommit.run();
            write.submit();
        });
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static byte[] job(int number) {
        return bytes("job:" + (10_000 + number));
    }

    private static void deleteJobs(KeyView view, int from, int to) {
        for (int i = from; i < to; i++) {
            view.delete(job(i));
        }
    }

    private CompletableFuture<Outcome> submit(Command command) {
        CompletableFuture<Outcome> outcome = new CompletableFuture<>();
        sequencer.submit(command, Durability.ACCEPTED, outcome::complete);
        return outcome;
    }

    private CompletableFuture<Outcome> script(Consumer<KeyView> action) {
        return submit(Commands.transact(new Script(action, List.of(QUEUE), false)));
    }

    @Test
    void aLargeScriptWaitsWhileOtherWorkFillsTheHeap() throws InterruptedException {
        Account other = allocator.open(Purpose.WORK);
        other.charge(allocator.clientBytes());

        assertThat(script(view -> deleteJobs(view, 0, 1)).join()).isInstanceOf(Outcome.Committed.class);
        CompletableFuture<Outcome> large = script(view -> deleteJobs(view, 1, KEYS));
        while (allocator.waiting() == 0 && !large.isDone()) {
            LockSupport.parkNanos(1_000_000);
        }
        assertThat(large).isNotDone();
        assertThat(store.get(job(1))).isNotNull();

        other.close();
        wakeUps.take().run();
        assertThat(large.join()).isInstanceOf(Outcome.Committed.class);
    }

    @Test
    void aRunKeepsItsMemoryUntilItEndsAlthoughItsLeaderHasSteppedDown() throws InterruptedException {
        Semaphore running = new Semaphore(0);
        Semaphore resumed = new Semaphore(0);
        CompletableFuture<Outcome> outcome = script(view -> {
            deleteJobs(view, 0, KEYS); // So many keys move the run to the pool.
            view.holdScratch(8 << 20);
            running.release();
            resumed.acquireUninterruptibly();
        });
        running.acquire();
        try {
            sequencer.suspend(new StoreException(StoreException.Kind.NO_LEADER, "stepped down"));
            assertThat(outcome.join()).isInstanceOf(Outcome.Failed.class);
            assertThat(allocator.usedBytes(Purpose.WORK)).isGreaterThanOrEqualTo(7 << 20);
        } finally {
            resumed.release();
        }
        pool.close();
        assertThat(allocator.usedBytes(Purpose.WORK)).isZero();
    }

    /** The answer frees the memory of the request, but the run still has the arguments. */
    @ParameterizedTest
    @EnumSource(names = {"REQUEST", "PEER"})
    void theArgumentsOfARunStayCountedAfterItsAnswer(Purpose origin) throws InterruptedException {
        int argumentBytes = 1 << 20;
        Semaphore running = new Semaphore(0);
        Semaphore resumed = new Semaphore(0);
        EncodedOperation slow = withArguments(
                argumentBytes,
                _ -> { // So large a command runs on the pool.
                    running.release();
                    resumed.acquireUninterruptibly();
                });
        WaitObserver sender = new WaitObserver() {
            @Override
            public boolean isOfPeer() {
                return origin == Purpose.PEER;
            }
        };
        Command command = Commands.transact(slow);
        CompletableFuture<Outcome> outcome = submit(command.by(command.sender(), sender));
        running.acquire();
        try {
            assertThat(allocator.usedBytes(origin)).isZero();
            sequencer.suspend(new StoreException(StoreException.Kind.NO_LEADER, "stepped down"));
            assertThat(outcome.join()).isInstanceOf(Outcome.Failed.class);
            assertThat(allocator.usedBytes(origin)).isGreaterThanOrEqualTo(argumentBytes);
        } finally {
            resumed.release();
        }
        pool.close();
        assertThat(allocator.usedBytes(origin)).isZero();
    }

    @Test
    void aCommandHasTheMemoryToCopyItsLargeArgumentsBeforeItRuns() {
        int argumentBytes = 1 << 20;
        long[] charged = new long[1];
        EncodedOperation copying = withArguments(argumentBytes, _ -> charged[0] = allocator.usedBytes(Purpose.WORK));

        assertThat(submit(Commands.transact(copying)).join()).isInstanceOf(Outcome.Committed.class);
        assertThat(charged[0]).isGreaterThanOrEqualTo(3L * argumentBytes);
    }

    private static EncodedOperation withArguments(int argumentBytes, Consumer<KeyView> action) {
        return new EncodedOperation() {
            @Override
            public Result apply(KeyView view) {
                action.accept(view);
                return new Result(null, 0, null);
            }

            @Override
            public List<byte[]> keys() {
                return List.of(QUEUE);
            }

            @Override
            public long sizeBytes() {
                return argumentBytes;
            }

            @Override
            public byte[] encode() {
                throw new UnsupportedOperationException();
            }
        };
    }

    @Test
    void aScriptMayUseTheMemoryInWhichItsChangesAreEncodedLater() {
        long[] charged = new long[2];
        Outcome outcome = script(view -> {
                    deleteJobs(view, 0, KEYS);
                    for (int i = 0; i < 10; i++) {
                        view.put(job(i), new byte[BATCH_BYTES / 2], 0);
                    }
                    charged[0] = allocator.usedBytes(Purpose.WORK);
                    view.holdScratch(5L * BATCH_BYTES);
                    charged[1] = allocator.usedBytes(Purpose.WORK);
                })
                .join();

        assertThat(outcome).isInstanceOf(Outcome.Committed.class);
        assertThat(charged[1]).isPositive().isEqualTo(charged[0]);
    }

    @Test
    void aScriptBeyondTheSurePartFailsAtOnceAndLearnsWhetherItCanEverRun() {
        Consumer<KeyView> fits = view -> view.holdScratch(60 << 20);
        try (Account request = allocator.open(Purpose.REQUEST)) {
            request.charge(20 << 20);
            assertThat(((Outcome.Failed) script(fits).join()).failure().kind())
                    .isEqualTo(StoreException.Kind.OVERLOADED);
        }
        assertThat(script(fits).join()).isInstanceOf(Outcome.Committed.class);
        assertThat(refusal(script(view -> view.holdScratch(73 << 20)))).contains("--memory");
    }

    private CompletableFuture<Outcome> put(byte[]... keys) {
        Write write = new Write();
        for (byte[] key : keys) {
            write.put(key, bytes("2"));
        }
        return submit(write.command(Sender.SYSTEM));
    }

    private static long revision(CompletableFuture<Outcome> outcome) {
        assertThat(outcome.join()).isInstanceOf(Outcome.Committed.class);
        return ((Outcome.Committed) outcome.join()).revision();
    }

    private String refusal(CompletableFuture<Outcome> outcome) {
        StoreException failure = ((Outcome.Failed) outcome.join()).failure();
        assertThat(failure.kind()).isEqualTo(StoreException.Kind.TOO_LARGE);
        assertThat(store.revision()).as("nothing is written").isEqualTo(KEYS / 100);
        return Objects.requireNonNull(failure.getMessage());
    }

    private boolean exists(byte[] key) {
        return store.reader().newest().find(key, false) != null;
    }

    /** A point at which a thread waits until the test lets it go on. */
    private static final class Gate implements Runnable {
        final Semaphore reached = new Semaphore(0);
        final CompletableFuture<Boolean> opened = new CompletableFuture<>();

        @Override
        public void run() {
            reached.release();
            opened.join();
        }

        void await() {
            reached.acquireUninterruptibly();
        }

        void open() {
            opened.complete(true);
        }
    }

    @Test
    void aScriptDeletesMoreThanOneBatchUnderOneRevision() {
        long before = store.revision();

        assertThat(revision(script(view -> deleteJobs(view, 0, KEYS)))).isEqualTo(before + 1);

        assertThat(exists(job(0)) || exists(job(KEYS - 1))).isFalse();
        assertThat(store.state().partSteps()).isPositive();
    }

    @Test
    void theLastChangeOfEachKeyCountsAlsoAroundARangeDelete() {
        KeyRange range = KeyRange.closed(job(0), job(9));
        revision(script(view -> {
            view.put(job(0), bytes("removed with the range"), 0);
            view.deleteKeys(range);
            view.put(job(1), bytes("kept"), 0);
            view.put(job(10), bytes("deleted"), 0);
            deleteJobs(view, 10, KEYS);
            view.put(job(11), bytes("set again"), 0);
        }));

        assertThat(store.state().partSteps()).isPositive();
        assertThat(IntStream.range(0, KEYS).filter(i -> exists(job(i)))).containsExactly(1, 11);
    }

    @Test
    void anAbsentKeyCostsLessThanItsName() {
        int keys = RUN_BYTES / 50;

        revision(script(view -> {
            for (int i = 0; i < keys; i++) {
                assertThat(view.find(bytes("a key that is longer than fifty bytes, and absent: " + i)))
                        .isNull();
            }
            view.delete(job(0));
        }));

        assertThat(store.state().partSteps()).isZero();
    }

    @Test
    void aCollectionThatIsReadAndDeletedLeavesTheMemory() {
        for (int from = 0; from < KEYS; from += 500) {
            int first = from;
            revision(script(view -> {
                for (int i = first; i < first + 500; i++) {
                    view.create(job(i), KeyType.HASH).add(bytes("data"), new byte[100]);
                }
            }));
        }
        Consumer<KeyView> read = view -> {
            for (int i = 0; i < KEYS; i++) {
                assertThat(view.rows(job(i))).isNotNull();
            }
        };
        assertThat(script(read).join()).isInstanceOf(Outcome.Failed.class);

        revision(script(view -> {
            for (int i = 0; i < KEYS; i++) {
                assertThat(view.rows(job(i))).isNotNull();
                view.delete(job(i));
            }
        }));
    }

    @Test
    void eachWayToUseMemoryEndsWithAnErrorThatNamesTheOption() {
        List<Consumer<KeyView>> greedy = List.of(
                view -> view.find(bytes("absent" + view.random().nextLong())),
                view -> view.put(bytes("new" + view.random().nextLong()), new byte[0], 0),
                view -> view.put(bytes("new" + view.random().nextLong()), new byte[1000], 0),
                view -> view.create(bytes("new" + view.random().nextLong()), KeyType.SET),
                view -> view.hold(1000),
                view -> view.hold(Long.MAX_VALUE));
        for (Consumer<KeyView> step : greedy) {
            assertThat(refusal(script(view -> {
                        for (int i = 0; i < RUN_BYTES; i++) {
                            step.accept(view);
                        }
                    })))
                    .contains("limit of " + RUN_BYTES + " bytes", "--memory")
                    .doesNotContain("parts");
        }
    }

    private record Reply(int length, boolean isInPipeline) implements EncodedOperation {

        @Override
        public List<byte[]> keys() {
            return List.of(job(0));
        }

        @Override
        public Result apply(KeyView view) {
            view.delete(job(0));
            view.hold(length);
            return new Result(null, 0, new byte[length]);
        }

        @Override
        public ThreadShare share() {
            return SCRIPTS;
        }

        @Override
        public byte[] encode() {
            throw new UnsupportedOperationException();
        }
    }

    @Test
    void aReplyMayExceedABatchIfItsCopiesFitTheMemory() {
        assertThat(refusal(submit(Commands.transact(new Reply(BATCH_BYTES + 1, true)))))
                .contains("--max-batch-bytes");
        assertThat(refusal(submit(Commands.transact(new Reply(RUN_BYTES / 2, false)))))
                .contains("--memory");

        CompletableFuture<Outcome> outcome = submit(Commands.transact(new Reply(RUN_BYTES / 4, false)));

        revision(outcome);
        assertThat(((Outcome.Committed) outcome.join()).results().getFirst().value())
                .hasSize(RUN_BYTES / 4);
        assertThat(exists(job(0))).isFalse();
        assertThat(store.state().partSteps()).isZero();
    }

    @Test
    void inAPipelineTheLimitOfABatchHolds() {
        Consumer<KeyView> drain = view -> deleteJobs(view, 0, KEYS);
        assertThat(refusal(submit(Commands.transact(new Script(drain, List.of(QUEUE), true)))))
                .contains("--max-batch-bytes");
        assertThat(exists(job(0))).isTrue();
    }

    @Test
    void claimedKeysWaitUntilTheWriteHasEndedAndOthersDoNot() {
        Gate computing = new Gate();
        CompletableFuture<Outcome> drain = script(view -> {
            deleteJobs(view, 0, KEYS);
            computing.run();
        });
        computing.await();
        CompletableFuture<Outcome> early = put(job(KEYS - 1));
        CompletableFuture<Outcome> range = submit(
                new Write().deleteRange(KeyRange.closed(job(2000), job(2001))).command(Sender.SYSTEM));
        long other = revision(put(bytes("other")));
        revision(submit(new Write().deleteRange(KeyRange.prefix(bytes("z"))).command(Sender.SYSTEM)));
        Gate committing = new Gate();
        beforeCommit = committing;
        computing.open();
        committing.await();

        CompletableFuture<Outcome> late = submit(Commands.increment(job(KEYS - 2), 5));
        assertThat(sequencer.stats().heldKeys()).isLessThan(KEYS / 2);
        committing.open();

        assertThat(revision(drain)).isEqualTo(other + 2);
        assertThat(List.of(revision(early), revision(range), revision(late))).allMatch(each -> each > other + 2);
        assertThat(((Outcome.Committed) late.join()).results().getFirst().number())
                .isEqualTo(5);
        assertThat(exists(job(KEYS - 1))).isTrue();
    }

    @Test
    void aScriptPassesTheCommandsThatWaitForItAnyway() {
        Gate halfway = new Gate();
        AtomicInteger runs = new AtomicInteger();
        CompletableFuture<Outcome> drain = script(view -> {
            deleteJobs(view, 0, KEYS / 2);
            runs.incrementAndGet();
            halfway.run();
            deleteJobs(view, KEYS / 2, KEYS);
        });
        halfway.await();
        CompletableFuture<Outcome> behindName = put(QUEUE, job(KEYS - 1));
        CompletableFuture<Outcome> behindClaim = put(job(KEYS / 2 - 1), job(KEYS - 2));
        halfway.open();

        assertThat(revision(drain)).isLessThan(revision(behindName)).isLessThan(revision(behindClaim));
        assertThat(runs).hasValue(1);
        assertThat(exists(job(KEYS - 1)) && exists(job(KEYS - 2))).isTrue();
    }

    @Test
    void twoScriptsThatMeetBothEnd() {
        Gate first = new Gate();
        Gate second = new Gate();
        CompletableFuture<Outcome> upwards = script(view -> {
            for (int i = 0; i < KEYS; i++) {
                assertThat(view.find(job(i))).isNotNull();
                if (i == 1100) {
                    first.run();
                }
            }
            view.put(job(1500), bytes("up"), 0);
        });
        first.await();
        Consumer<KeyView> down = view -> {
            for (int i = KEYS - 1; i >= 0; i--) {
                assertThat(view.find(job(i))).isNotNull();
                if (i == KEYS - 1100) {
                    second.run();
                }
            }
            view.put(job(1500), bytes("down"), 0);
        };
        CompletableFuture<Outcome> downwards = submit(Commands.transact(new Script(down, List.of(), false)));
        second.await();
        first.open();
        second.open();

        assertThat(revision(upwards)).isNotEqualTo(revision(downwards));
    }

    @Test
    void largeRunsTakeTurnsAndKeepNoOrdinaryWriteWaiting() {
        Gate holding = new Gate();
        CompletableFuture<Outcome> first = script(view -> {
            view.hold(RUN_BYTES * 2 / 3);
            holding.run();
            view.hold(RUN_BYTES / 4);
            view.delete(job(0));
        });
        holding.await();
        assertThat(sequencer.stats().bytesInFlight()).isGreaterThan(RUN_BYTES / 2);
        Gate asked = new Gate();
        asked.open();
        Consumer<KeyView> large = view -> {
            try {
                view.hold(RUN_BYTES / 2);
            } finally {
                asked.run();
            }
            view.delete(job(1));
        };
        CompletableFuture<Outcome> second = submit(Commands.transact(new Script(large, List.of(), false)));
        asked.reached.acquireUninterruptibly(2); // A quick run, and a slow one.

        Consumer<KeyView> ordinary = view -> view.put(job(2), new byte[BATCH_BYTES / 2], 0);
        revision(submit(Commands.transact(new Script(ordinary, List.of(), false))));
        assertThat(second).isNotDone();
        holding.open();

        revision(first);
        revision(second);
    }

    @Test
    void aProposedWriteWithClaimsGetsTheOutcomeOfItsLogWhenTheEpochEnds() {
        Gate committing = new Gate();
        beforeCommit = committing;
        CompletableFuture<Outcome> drain = script(view -> deleteJobs(view, 0, KEYS));
        committing.await();
        CompletableFuture<Outcome> blocked = put(job(KEYS - 1));

        sequencer.suspend(new StoreException(StoreException.Kind.NO_LEADER, "another node leads"));

        assertThat(blocked.join()).isInstanceOf(Outcome.Failed.class);
        assertThat(drain).isNotDone();
        committing.open();
        revision(drain);
    }
}
