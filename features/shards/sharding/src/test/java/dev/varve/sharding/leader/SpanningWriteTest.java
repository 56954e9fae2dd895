package dev.varve.sharding.leader;

import static dev.varve.sharding.leader.SimulatedShards.bytes;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.Answer;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Commands;
import dev.varve.sequencer.ExpiryTime;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.SequencerInternals;
import dev.varve.sequencer.SequencerLimits;
import dev.varve.sequencer.SequencerMemory;
import dev.varve.sequencer.SystemRows;
import dev.varve.sequencer.WaitObserver;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.WriteSequencer;
import dev.varve.sequencer.collections.HashRows;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.shards.DecisionRow;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.WrongShard;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sharding.protocol.LockMemory;
import dev.varve.sharding.protocol.LockSet;
import dev.varve.sharding.protocol.ReadLocks;
import dev.varve.sharding.protocol.RemoteKeys;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.DeadlineRow;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Single cases in three shards without faults: shard 1 has the keys below h, 2 those below p, and 3 the others. */
class SpanningWriteTest {

    private static final int REQUESTS = 1;
    private static final int DEADLINES = 4;

    private static final byte[] FIELD = {1, 'f'};
    private static final long SMALL_HEAP = 64L << 20;

    /** So many keys of six bytes fit the limit of that heap. */
    private static final int KEYS_MAX = 5698;

    private SimulatedShards cluster = new SimulatedShards(1, null).splitAt("h", "p");

    /** An operation that names only its home. */
    private record Script(String home, Consumer<KeyView> steps) implements Operation.OnKey {
        @Override
        public byte[] key() {
            return bytes(home);
        }

        @Override
        public Result apply(KeyView view) {
            steps.accept(view);
            return Result.of(true);
        }
    }

    @AfterEach
    void nothingIsLeft() {
        cluster.dropped = (shard, request) -> false;
        cluster.runFor(8000);
        assertThat(cluster.violations).isEmpty();
        for (int shard : cluster.groups.keySet()) {
            assertThat(leader(shard).sequencer.stats().commandsInFlight()).isZero();
            assertThat(leader(shard).sequencer.stats().bytesInFlight()).isZero();
            assertThat(leader(shard).reservedBytes).isZero();
        }
    }

    private SimulatedReplica leader(int shard) {
        return Objects.requireNonNull(cluster.group(shard).leader);
    }

    private List<String> keys(int shard) {
        return leader(shard).store.values.keySet().stream()
                .map(key -> new String(key, UTF_8))
                .toList();
    }

    private Answer send(Command command) {
        Answer answer = new Answer();
        cluster.submit(cluster.catalogue, command, answer);
        return answer;
    }

    /** Waits for the answer, and for the finishes. */
    private Answer await(Answer answer) {
        cluster.runUntil(() -> answer.given);
        cluster.runFor(20);
        return answer;
    }

    private Answer write(Write write) {
        return await(send(write.command(Sender.ANONYMOUS)));
    }

    private Answer run(String home, Consumer<KeyView> steps) {
        return write(new Write().add(new Script(home, steps)));
    }

    private static Write puts(String... keys) {
        Write write = new Write();
        List.of(keys).forEach(key -> write.put(bytes(key), bytes(key)));
        return write;
    }

    /** Creates a small collection, whose deadline has a row. */
    private static void fillExpiring(KeyView view, String key, Duration lifetime) {
        fill(view, key, 1, 1);
        view.setDeadline(bytes(key), view.times().clusterMicros() + lifetime.toNanos() / 1000);
    }

    private static StoreException failure(Answer answer) {
        return Objects.requireNonNull(answer.failure, answer::toString);
    }

    private LockSet lock(List<byte[]> keys, List<KeyRange> ranges) {
        CompletableFuture<LockSet> locked = new CompletableFuture<>();
        new ReadLocks(cluster.catalogue, cluster.stamp(), LockMemory.ofHeap(cluster.heapBytes))
                .lock(Tenant.ANONYMOUS, keys, ranges, Long.MAX_VALUE, (locks, failure) -> locked.complete(locks));
        return cluster.catalogue.await(locked);
    }

    private long revisionOf(int shard, String key) {
        return Objects.requireNonNull(leader(shard).store.values.get(bytes(key)))
                .revision();
    }

    @Test
    void eachKeyGetsTheRevisionOfTheAnswerAlsoFromTheNextLeader() {
        cluster.dropped = (_, request) -> request instanceof ShardRequest.Finish || request instanceof ShardRequest.Ask;
        long revision = write(puts("a", "h", "q")).committed;
        cluster.group(3).elect();
        cluster.dropped = (_, _) -> false;
        cluster.runFor(3000);

        assertThat(List.of(revisionOf(1, "a"), revisionOf(2, "h"), revisionOf(3, "q")))
                .containsOnly(revision);
    }

    @Test
    void belowLevelTenAFinishGivesItsKeysItsOwnRevision() {
        cluster.level = ClusterLevel.BASE;

        long revision = write(puts("a", "h")).committed;

        assertThat(revisionOf(2, "h")).isGreaterThan(revision);
    }

    private static void fill(KeyView view, String key, int count, int valueBytes) {
        Rows rows = view.create(bytes(key), KeyType.HASH);
        for (int i = 0; i < count; i++) {
            rows.add(bytes("r%04d".formatted(i)), new byte[valueBytes]);
        }
    }

    @Test
    void theSenderLearnsWhenItsWriteLocksAndPrepares() {
        List<String> waits = new ArrayList<>();
        WaitObserver observer = new WaitObserver() {
            @Override
            public void began(Wait wait) {
                waits.add("+" + wait);
            }

            @Override
            public void ended(Wait wait) {
                waits.add("-" + wait);
            }
        };
        write(puts("a", "b").observedBy(observer));
        assertThat(waits).isEmpty();

        LockSet held = lock(List.of(bytes("z")), List.of());
        Answer answer = send(puts("a", "z").observedBy(observer).command(Sender.ANONYMOUS));
        cluster.runFor(200);
        assertThat(waits).endsWith("+LOCK");
        held.close();
        await(answer);
        assertThat(waits).containsExactly("+LOCK", "-LOCK", "+PREPARE", "-PREPARE");
    }

    @Test
    void aCommandWithinOneShardSendsNoMessage() {
        cluster.dropped = (shard, request) -> {
            throw new AssertionError(request);
        };

        assertThat(write(puts("i", "j").increment(bytes("k"), 1)).committed).isPositive();
    }

    @Test
    void aShardRefusesACommandWhoseHomeIsAnother() {
        for (int shard : List.of(Descriptor.ROOT, 2)) {
            for (Command command :
                    List.of(Commands.put(bytes("a"), bytes("1")), Commands.transact(new Operation.DeleteAll()))) {
                Answer answer = new Answer();
                leader(shard).decide(command, WriteSequencer.NO_DEADLINE, answer);

                assertThat(WrongShard.of(failure(await(answer))))
                        .isEqualTo(leader(shard).store.descriptor());
            }
        }
    }

    @Test
    void aRangeDeleteIsClippedToEachShard() {
        write(puts("a", "c", "i", "q", "z"));
        run("j", view -> fill(view, "j", 20, 1));

        write(new Write()
                .deleteRange(KeyRange.closedOpen(bytes("b"), bytes("r")))
                .put(bytes("k"), bytes("new")));

        assertThat(List.of(keys(1), keys(2), keys(3))).containsExactly(List.of("a"), List.of("k"), List.of("z"));
        assertThat(leader(2).store.rows).isEmpty();
        run("z", KeyView::deleteAll);
        assertThat(List.of(keys(1), keys(2), keys(3))).allMatch(List::isEmpty);
    }

    @Test
    void aConditionOnAForeignKeyDecides() {
        write(puts("q"));
        long revision =
                Objects.requireNonNull(leader(3).store.values.get(bytes("q"))).revision();

        Answer refused = write(puts("a").ifAbsent(bytes("a")).ifAbsent(bytes("q")));

        assertThat(refused.failedCondition).isEqualTo(1);
        assertThat(refused.currentRevision).isEqualTo(revision);
        assertThat(write(puts("a").ifAbsent(bytes("a")).ifRevision(bytes("q"), revision)).committed)
                .isGreaterThan(revision);
    }

    @Test
    void aMessageGoesToTheShardOfItsChannel() {
        run("a", view -> {
            view.publish(bytes("news"), bytes("1"), false, 0);
            view.publish(bytes("b"), bytes("2"), false, 0);
            view.publish(bytes("news"), bytes("3"), true, 0);
        });

        assertThat(leader(1).store.events).containsExactly("b=2");
        assertThat(leader(2).store.events).containsExactly("news=1", "news=3");
    }

    @Test
    void aMessageDoesNotOvertakeAnAnsweredOneThatAwaitsItsFinish() {
        cluster.dropped = (_, request) -> request instanceof ShardRequest.Finish || request instanceof ShardRequest.Ask;
        run("a", view -> view.publish(bytes("news"), bytes("1"), false, 0));
        Script next = new Script("m", view -> view.publish(bytes("news"), bytes("2"), false, 0));
        send(new Write().add(next).command(Sender.ANONYMOUS));
        cluster.runFor(20);
        cluster.dropped = (_, _) -> false;
        cluster.runFor(3000);

        assertThat(leader(2).store.events).containsExactly("news=1", "news=2");
    }

    @Test
    void aDeadlineRowGoesWithItsKeyAndTheKeyExpiresBeforeItIsReplaced() {
        run("a", view -> {
            view.put(bytes("a"), bytes("a"), 0);
            fillExpiring(view, "q", Duration.ofSeconds(1));
        });
        assertThat(List.of(leader(1).store.count(DEADLINES), leader(3).store.count(DEADLINES)))
                .containsExactly(0, 1);
        cluster.runFor(1100);

        assertThat(write(puts("a").increment(bytes("q"), 5)).counters).containsExactly(5);
        assertThat(leader(3).store.events).containsExactly("expired=q");
        assertThat(leader(3).store.count(DEADLINES)).isZero();
    }

    @Test
    void aCollectionMovesWithItsRowsAndHasItsRanks() {
        run(
                "a",
                view -> { // Within one shard these rows would go ahead in pieces.
                    fill(view, "q", 300, 20);
                    Objects.requireNonNull(view.rows(bytes("q"))).put(bytes("r0007"), new byte[5000]);
                });
        List<Object> seen = new ArrayList<>();

        run("a", view -> {
            Rows rows = Objects.requireNonNull(view.rows(bytes("q")));
            seen.clear();
            seen.add(rows.count(bytes("r0010"), bytes("r0250"), Long.MAX_VALUE));
            seen.add(new String(Objects.requireNonNull(rows.suffixAt(bytes("r"), bytes("r9"), true, 99)), UTF_8));
            view.copyKey(bytes("q"), bytes("i"));
            view.delete(bytes("q"));
        });

        assertThat(seen).containsExactly(240L, "r0200");
        assertThat(leader(3).store.rows).isEmpty();
        assertThat(leader(2).store.rows.values().stream()
                        .mapToInt(row -> row.length())
                        .sum())
                .isEqualTo(299 * 20 + 5000);
    }

    @Test
    void aSpanningWriteKeepsTheLimitOfOneBatch() {
        Operation small = new Script("a", view -> view.put(bytes("q"), bytes("1"), 0));
        Operation large = new Script("a", view -> {
            for (int i = 0; i < 100; i++) {
                view.put(bytes("b" + i), new byte[1000], 0);
            }
        });
        Write batch = puts("a");
        for (int i = 0; i < 100; i++) {
            batch.put(bytes("q" + i), new byte[1000]);
        }

        for (Command command : List.of(Commands.transact(small, large), batch.command(Sender.ANONYMOUS))) {
            StoreException failure = failure(await(send(command)));
            assertThat(failure.kind()).isEqualTo(StoreException.Kind.TOO_LARGE);
            assertThat(failure).hasMessageContaining("`varve shards keep`");
        }
        assertThat(List.of(keys(1), keys(3))).allMatch(List::isEmpty);
    }

    @Test
    void theLargestWriteFitsIntoTheMemoryOfANodeThatLeadsAllItsShards() {
        cluster = new SimulatedShards(1, null);
        cluster.memory = SequencerInternals.leastMemory(leader(0).store);
        cluster.splitAt("h", "p");
        int bytes = SimulatedStore.BATCH_BYTES_MAX / 2 - 100;

        Answer written = run("a", view -> List.of("i", "q").forEach(key -> view.put(bytes(key), new byte[bytes], 0)));
        Answer copied = run("a", view -> view.copyKey(bytes("q"), bytes("j")));

        assertThat(written.failure).isNull();
        assertThat(copied.failure).isNull();
        assertThat(List.of(keys(2), keys(3))).containsExactly(List.of("i", "j"), List.of("q"));
    }

    @Test
    void aWriteThatFillsTheBudgetForCommandsGetsItsLocksOnTheSameNode() {
        int budget = SimulatedStore.BATCH_BYTES_MAX;
        cluster = new SimulatedShards(1, null);
        cluster.memory = new SequencerMemory(leader(0).store, new SequencerLimits(100, budget, 100, 1000));
        cluster.splitAt("h", "p");
        Write batch = new Write();
        for (String letter : List.of("a", "i", "q", "r")) {
            batch.put(bytes(letter.repeat(100)), new byte[budget / 4 - 100 - StoreOptions.CHANGE_BYTES]);
        }

        assertThat(write(batch).failure).isNull();
        assertThat(List.of(keys(1).size(), keys(2).size(), keys(3).size())).containsExactly(1, 1, 2);
    }

    private final Queue<Runnable> wakeUps = new ArrayDeque<>();

    /** Starts a cluster whose shards lie on one node with this heap. */
    private void onOneNode(long heapBytes) {
        cluster = new SimulatedShards(1, null);
        cluster.heapBytes = heapBytes;
        cluster.allocator = new Allocator(heapBytes, 0, wakeUps::add);
        cluster.memory = new SequencerMemory(leader(0).store, SequencerLimits.defaults());
        cluster.splitAt("h", "p");
    }

    /** Returns distinct keys of six bytes. */
    private static List<byte[]> manyKeys(String letter, int count) {
        return IntStream.range(0, count)
                .mapToObj(i -> bytes(letter + (10_000 + i)))
                .toList();
    }

    /** Puts a key in shard 1, and locks further ones. */
    private static Command putIfAbsent(String home, List<byte[]> absent) {
        Write write = puts(home).ifAbsent(bytes(home));
        absent.forEach(write::ifAbsent);
        return write.command(Sender.ANONYMOUS);
    }

    private static void assertNamesMemory(StoreException failure) {
        assertThat(failure.kind()).isEqualTo(StoreException.Kind.TOO_LARGE);
        assertThat(failure).hasMessageContainingAll("the limit is", "--memory", "`varve shards keep`");
    }

    @Test
    void theLimitForKeysFollowsTheHeap() {
        List<byte[]> keys = List.of(new byte[16]);

        assertThat(List.of(96L << 20, 512L << 20, 1L << 30, Long.MAX_VALUE))
                .map(LockMemory::ofHeap)
                .map(limit -> limit.bytesMax() / limit.bytesOf(keys, List.of()))
                .containsExactly(10_538L, 101_871L, 214_281L, 337_230L);
    }

    @Test
    void aCommandWithTooManyKeysIsRefusedBeforeItSendsAMessage() {
        onOneNode(SMALL_HEAP);
        List<ShardRequest> sent = new ArrayList<>();
        cluster.dropped = (shard, request) -> !sent.add(request);
        List<byte[]> keys = manyKeys("q", KEYS_MAX + 1);
        List<StoreException> reads = new ArrayList<>();

        assertNamesMemory(failure(await(send(putIfAbsent("a", keys)))));
        new ReadLocks(cluster.catalogue, 1, LockMemory.ofHeap(SMALL_HEAP))
                .lock(Tenant.ANONYMOUS, keys, List.of(), Long.MAX_VALUE, (_, failure) -> reads.add(failure));

        assertNamesMemory(reads.getFirst());
        assertThat(sent).isEmpty();
        assertThat(keys(1)).isEmpty();
        assertThat(await(send(putIfAbsent("a", keys.subList(1, KEYS_MAX)))).failure)
                .isNull();
        assertThat(await(send(putIfAbsent("b", Collections.nCopies(2 * KEYS_MAX, bytes("q"))))).failure)
                .isNull();
    }

    @Test
    void aScriptCannotLockTooManyKeysThatItDoesNotName() {
        onOneNode(SMALL_HEAP);
        String tail = "k".repeat(4000);

        Answer answer = run("a", view -> {
            for (int i = 0; i < 200; i++) {
                view.find(bytes((i % 2 == 0 ? "i" : "q") + i + tail));
            }
        });

        assertNamesMemory(failure(answer));
    }

    @Test
    void aParticipantWithLessMemoryThanTheHomeRefusesTooManyKeys() {
        cluster = new SimulatedShards(1, null).splitAt();
        cluster.heapBytes = SMALL_HEAP;
        cluster.split(bytes("p"), () -> {});
        cluster.runFor(2000);

        assertNamesMemory(failure(await(send(putIfAbsent("a", manyKeys("q", KEYS_MAX + 1))))));
        assertThat(keys(1)).isEmpty();
    }

    @Test
    void manyKeysWaitWhileOtherWorkFillsTheHeap() {
        onOneNode(SMALL_HEAP);
        Account other = cluster.allocator.open(Purpose.WORK);
        other.charge(cluster.allocator.clientBytes());
        Command large = putIfAbsent("a", manyKeys("q", KEYS_MAX - 10));

        var waiting = send(large);
        assertThat(await(send(putIfAbsent("b", manyKeys("r", 10)))).committed).isPositive();
        assertThat(cluster.allocator.waiting()).isOne();

        // The home has room now, but not the participant beside it.
        other.release(6 << 20);
        wakeUps.remove().run();
        assertThat(failure(await(waiting))).hasMessageContaining("lacks memory");

        other.close();
        assertThat(await(send(large)).committed).isPositive();
    }

    @Test
    void commandsWhoseKeysDoNotFitTogetherTakeTurns() {
        onOneNode(SMALL_HEAP);
        SequencerMemory memory = Objects.requireNonNull(cluster.memory);
        long oneCommand = (KEYS_MAX - 10) * LockMemory.bytesOf(new byte[6]);
        List<Long> used = new ArrayList<>();
        cluster.dropped = (shard, request) ->
                request instanceof ShardRequest.Prepare && !used.add(memory.usedBytes() / oneCommand);

        List<Answer> answers = List.of("i", "q", "r").stream()
                .map(letter -> send(putIfAbsent("a" + letter, manyKeys(letter, KEYS_MAX - 10))))
                .toList();

        assertThat(answers).allMatch(answer -> await(answer).committed > 0);
        assertThat(used).as("the keys count in the home and in the participant").containsOnly(2L);
    }

    @Test
    void aParticipantRefusesLocksWhileItsMemoryIsTaken() {
        onOneNode(SMALL_HEAP);
        LockSet locks = lock(manyKeys("i", KEYS_MAX), List.of());
        Answer waiting = send(putIfAbsent("a", manyKeys("q", KEYS_MAX / 4)));
        cluster.runFor(100);
        assertThat(waiting.given).isFalse();

        locks.close();

        assertThat(await(waiting).committed).isPositive();
    }

    /** On nodes that each have a home and commands that wait for it, no write would end otherwise. */
    @Test
    void aParticipantTakesItsChangesWhileACommandWaitsForMemory() {
        onOneNode(1L << 30);
        FairBudget values = SequencerInternals.values(Objects.requireNonNull(cluster.memory));
        List<FairBudget.Waiter> waiters = new ArrayList<>();
        cluster.dropped = (_, request) -> request instanceof ShardRequest.Prepare
                && waiters.isEmpty()
                && !waiters.add(values.await(Tenant.ANONYMOUS, values.capacity() + 1, () -> {}));

        assertThat(write(puts("a").put(bytes("q"), new byte[4000])).failure).isNull();

        assertThat(values.cancel(waiters.getFirst())).isTrue();
    }

    /** Otherwise a command that needs the whole budget would wait until no write across shards is under way. */
    @Test
    void aParticipantLeavesTheMemoryForValuesToOtherCommands() {
        onOneNode(1L << 30);
        SequencerMemory memory = Objects.requireNonNull(cluster.memory);
        List<Long> ofParticipants = new ArrayList<>();
        List<Long> ofOthers = new ArrayList<>();
        cluster.dropped = (_, request) -> (request instanceof ShardRequest.Prepare
                        || request instanceof ShardRequest.Finish)
                && !(ofParticipants.add(SequencerInternals.participants(memory).used())
                        && ofOthers.add(SequencerInternals.values(memory).used()));

        assertThat(write(puts("a").put(bytes("q"), new byte[40_000])).failure).isNull();
        cluster.runFor(100);

        assertThat(ofParticipants.getLast()).isGreaterThan(40_000);
        assertThat(ofOthers.getLast()).isLessThanOrEqualTo(ofOthers.getFirst());
    }

    /** Nothing is charged for a write that has ended. */
    @Test
    void aCallToASilentShardKeepsNoValueOfAWriteThatHasEnded() {
        List<WeakReference<byte[]>> values = new ArrayList<>();
        Script script = new Script("a", view -> {
            byte[] value = new byte[1000];
            values.add(new WeakReference<>(value));
            view.put(bytes("a"), value, 0);
            view.put(bytes("q"), bytes("1"), 0);
        });
        cluster.dropped = (_, request) -> request instanceof ShardRequest.Prepare;
        Answer answer = new Answer();
        leader(1).decide(new Write().add(script).command(Sender.ANONYMOUS), WriteSequencer.NO_DEADLINE, answer);
        cluster.runFor(200);

        cluster.group(1).elect();

        assertThat(await(answer).failure).isNotNull();
        System.gc();
        assertThat(values).isNotEmpty().allMatch(value -> value.refersTo(null));
    }

    @Test
    void theNextLeaderCountsTheKeysOfAPreparedRow() {
        cluster.dropped =
                (shard, request) -> request instanceof ShardRequest.Finish || request instanceof ShardRequest.Ask;
        assertThat(await(send(putIfAbsent("a", manyKeys("q", 1000)))).committed).isPositive();

        cluster.group(3).elect();
        cluster.runUntil(() -> cluster.group(3).leader != null);

        assertThat(leader(3).sequencer.stats().bytesInFlight()).isGreaterThan(1000 * LockMemory.bytesOf(new byte[6]));
    }

    @Test
    void changesAcrossShardsMustFitIntoTheHeap() {
        int bytes = SimulatedStore.BATCH_BYTES_MAX / 2;
        onOneNode(20L * bytes);

        assertNamesMemory(failure(write(puts("a").put(bytes("q"), new byte[bytes]))));
        assertThat(List.of(keys(1), keys(3))).allMatch(List::isEmpty);
        assertThat(write(puts("a").put(bytes("q"), new byte[bytes - 100])).failure)
                .isNull();
    }

    @Test
    void aLockLastsWhileItsLeaderReadsItsKeys() {
        cluster.replyMillis = request -> request instanceof ShardRequest.Lock ? 2700 : 0;

        assertThat(write(puts("a", "q")).committed).isPositive();
    }

    @Test
    void aClientLearnsOfTheProgressOfTheLeaderThatReadsItsKeys() {
        leader(3).store.diskMillis = 50;
        long begin = cluster.nanos;
        List<Long> reports = new ArrayList<>();
        WaitObserver observer = new WaitObserver() {
            @Override
            public void advanced(long nanos) {
                reports.add(cluster.nanos - begin);
            }
        };

        Answer answer = await(send(putIfAbsent("a", manyKeys("q", 400)).by(Sender.ANONYMOUS, observer)));

        assertThat(answer.committed).isPositive();
        assertThat(cluster.nanos - begin).isGreaterThan(1_000_000_000L);
        assertThat(reports.getFirst()).isLessThan(1_000_000_000L);
    }

    @Test
    void eachStepOverManyKeysIsProgress() {
        cluster.replyMillis = _ -> 1500;
        long begin = cluster.nanos;
        List<Long> seconds = new ArrayList<>();
        WaitObserver observer = new WaitObserver() {
            @Override
            public void advanced(long nanos) {
                seconds.add((nanos - begin) / 1_000_000_000L);
            }
        };
        Write write = puts("a");
        manyKeys("q", 1000).forEach(write::delete);

        assertThat(await(send(write.observedBy(observer).command(Sender.ANONYMOUS))).committed)
                .isPositive();

        assertThat(seconds).as("keys sent, locked and prepared").contains(0L, 1L, 3L);
    }

    @Test
    void theValuesOfManyKeysNeedFewMessages() {
        List<byte[]> keys = manyKeys("q", 3000).reversed();
        for (int from = 0; from < keys.size(); from += 100) {
            Write batch = new Write();
            keys.subList(from, from + 100).forEach(key -> batch.put(key, Arrays.copyOf(key, 100)));
            write(batch);
        }
        LockSet locks = lock(keys, List.of());
        RemoteKeys remote = new RemoteKeys(locks);
        List<ShardRequest> sent = new ArrayList<>();
        cluster.dropped = (shard, request) -> !sent.add(request);

        for (byte[] key : keys) {
            assertThat(Objects.requireNonNull(remote.key(key, Integer.MAX_VALUE, false))
                            .value())
                    .isEqualTo(Arrays.copyOf(key, 100));
        }
        assertThat(sent).hasSizeLessThan(20);
        for (byte[] key : keys.subList(1000, 1010).reversed()) {
            assertThat(Objects.requireNonNull(remote.key(key, Integer.MAX_VALUE, false))
                            .value())
                    .isEqualTo(Arrays.copyOf(key, 100));
        }
        locks.close();
        assertThat(locks.keys()).as("the next attempt keeps the order").isEqualTo(keys);
    }

    /** Returns the scans that are sent from now on. */
    private List<ShardRequest> scans() {
        List<ShardRequest> sent = new ArrayList<>();
        cluster.dropped = (shard, request) -> request instanceof ShardRequest.Scan && !sent.add(request);
        return sent;
    }

    private static List<String> scan(KeyView view, KeyRange range, int keysMax) {
        List<String> found = new ArrayList<>();
        view.scanKeys(List.of(range), (key, type) -> found.add(new String(key, UTF_8)) && found.size() < keysMax);
        return found;
    }

    /** Stores keys in the last shard, and returns them in their order. */
    private List<String> plant(int count, int padding) {
        List<String> keys = IntStream.range(0, count)
                .mapToObj(i -> "q%05d".formatted(i) + "x".repeat(padding))
                .toList();
        for (int from = 0; from < count; from += 10) {
            Write batch = new Write();
            keys.subList(from, from + 10).forEach(key -> batch.put(bytes(key), bytes("1")));
            assertThat(write(batch).failure).isNull();
        }
        return keys;
    }

    @Test
    void buyersInAllShardsSellOneSeat() {
        List<Answer> answers = Stream.of("a", "i", "q", "b", "j", "r")
                .map(seat -> send(Commands.transact(new Script(seat, view -> {
                    if (scan(view, KeyRange.all(), 1).isEmpty()) {
                        view.put(bytes(seat), bytes("sold"), 0);
                    }
                }))))
                .toList();

        assertThat(answers).allMatch(answer -> await(answer).failure == null);
        assertThat(Stream.of(1, 2, 3).flatMap(shard -> keys(shard).stream())).hasSize(1);
    }

    /** Creates a hash whose only field expires in a second, and returns that deadline. */
    private long plantField(String key) {
        long[] micros = new long[1];
        run(key, view -> {
            micros[0] = view.times().clusterMicros() + 1_000_000;
            HashRows hash = HashRows.of(view.create(bytes(key), KeyType.HASH), view.times());
            hash.put(FIELD, bytes("1"));
            hash.setDeadline(FIELD, new HashRows.Deadline(micros[0], 1));
        });
        return micros[0];
    }

    private static HashRows fields(KeyView view, String key) {
        return HashRows.of(bytes(key), Objects.requireNonNull(view.rows(bytes(key))), view);
    }

    private long loggedMicros(int shard) {
        return ExpiryTime.of(
                leader(shard).store.lookupNote(ExpiryTime.KEY, false).entry());
    }

    @ParameterizedTest
    @CsvSource({"1,false", "2,true", "3,false"})
    void aFieldExpiresByTheLatestShardOfItsCommandAndItsOwnShardLogsThat(int fastShard, boolean isPresent) {
        long deadlineMicros = plantField("q");
        cluster.group(fastShard).clockSkewMicros += 5_000_000;
        List<Boolean> found = new ArrayList<>();

        Answer answer = run("a", view -> found.add(fields(view, "q").get(FIELD) != null));

        assertThat(answer.failure).isNull();
        assertThat(found).containsOnly(isPresent);
        assertThat(loggedMicros(3) < deadlineMicros).isEqualTo(isPresent);
    }

    @ParameterizedTest
    @ValueSource(strings = {"b", "q"})
    void aSpanningWriteRenewsNoFieldThatAReaderHasFoundExpired(String key) {
        plantField(key);
        SimulatedGroup group = cluster.groupWith(bytes(key));
        List<Boolean> found = new ArrayList<>();

        Answer answer = run("a", view -> {
            view.put(bytes("z"), bytes("1"), 0);
            HashRows hash = fields(view, key);
            boolean isPresent = hash.get(FIELD) != null;
            if (isPresent) {
                hash.setDeadline(FIELD, null);
            }
            if (found.isEmpty()) {
                passDeadlines(group.id);
            }
            found.add(isPresent);
        });

        assertThat(answer.failure).isNull();
        assertThat(found).startsWith(true).endsWith(false);
    }

    private void passDeadlines(int shard) {
        cluster.group(shard).clockSkewMicros += 5_000_000;
        leader(shard).decide(Command.logTime(Long.MAX_VALUE), WriteSequencer.NO_DEADLINE, _ -> {});
    }

    @Test
    void aCommandThatWritesNothingShowsNoFieldBesideAWriteThatFollowedItsExpiry() {
        plantField("q");
        List<String> found = new ArrayList<>();
        boolean[] hasExpired = {false};

        Answer answer = run("a", view -> {
            boolean hasField = fields(view, "q").get(FIELD) != null;
            if (!hasExpired[0]) {
                hasExpired[0] = true;
                passDeadlines(3);
                leader(2).decide(puts("i").command(Sender.ANONYMOUS), WriteSequencer.NO_DEADLINE, _ -> {});
            }
            found.add((hasField ? "field" : "no field") + (view.get(bytes("i")) == null ? "" : ", write"));
        });

        assertThat(answer.failure).isNull();
        assertThat(found).endsWith("no field, write");
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void onlyAShardWithAnEarlierDeadlineIsToldTheTimeOfARead(boolean namesKeys) {
        long deadlineMicros = plantField("b");
        leader(1).sequencer.expiry().close(); // So it knows of deadlines, but its thread never runs.
        leader(1).sequencer.expiry().start();
        LockSet locks =
                namesKeys ? lock(List.of(bytes("b"), bytes("q")), List.of()) : lock(List.of(), List.of(KeyRange.all()));
        assertThat(locks.lockedMicros(bytes("b"))).isLessThan(deadlineMicros);
        List<Integer> asked = new ArrayList<>();
        cluster.dropped = (shard, request) -> request instanceof ShardRequest.Extend && !asked.add(shard);
        CompletableFuture<Boolean> refreshed = new CompletableFuture<>();

        locks.passTime(deadlineMicros + 1, setback -> refreshed.complete(setback == null));

        assertThat(cluster.catalogue.await(refreshed)).isTrue();
        assertThat(locks.lockedMicros(bytes("b"))).isGreaterThan(deadlineMicros);
        assertThat(loggedMicros(1)).isGreaterThan(deadlineMicros);
        assertThat(asked).containsExactly(1);
        locks.close();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void fieldsThatExpireAllTheTimeDoNotStarveACommandThatCountsThem(boolean writes) {
        run("q", view -> {
            HashRows hash = HashRows.of(view.create(bytes("q"), KeyType.HASH), view.times());
            for (int i = 1; i <= 1000; i++) {
                byte[] field = {1, (byte) (i >> 8), (byte) i};
                hash.put(field, bytes("1"));
                hash.setDeadline(field, new HashRows.Deadline(view.times().clusterMicros() + 1000L * i, 1));
            }
        });
        for (int i = 1; i <= 1000; i++) {
            cluster.after(
                    i, () -> leader(3).decide(Command.logTime(Long.MAX_VALUE), WriteSequencer.NO_DEADLINE, _ -> {}));
        }
        cluster.replyMillis = _ -> 3;
        List<Long> counts = new ArrayList<>();

        Answer answer = run("a", view -> {
            counts.add(fields(view, "q").count());
            if (writes) {
                view.put(bytes("a"), bytes("1"), 0);
            }
        });

        assertThat(answer.failure).isNull();
        assertThat(counts).hasSizeLessThan(4);
        assertThat(counts.getLast()).isGreaterThan(500);
    }

    /** Lets a key with a prefix expire in each of the next milliseconds, and a reader meet it. */
    private void expireSteadily(int shard, String prefix, int millis) {
        Write write = new Write();
        for (int i = 1; i <= millis; i++) {
            write.put(bytes(prefix + i), bytes("1"), Duration.ofMillis(30 + i));
            cluster.after(
                    30 + i,
                    () -> leader(shard).decide(Command.logTime(Long.MAX_VALUE), WriteSequencer.NO_DEADLINE, _ -> {}));
        }
        assertThat(write(write).failure).isNull();
        cluster.runFor(20);
    }

    @ParameterizedTest
    @CsvSource({"1,b", "3,q"})
    void keysThatExpireAllTheTimeNeitherStarveAScanNorExpireUnderIt(int shard, String prefix) {
        expireSteadily(shard, prefix, 400);
        cluster.replyMillis = _ -> 3;
        List<Integer> counts = new ArrayList<>();
        List<ShardRequest> prepares = new ArrayList<>();
        cluster.dropped = (_, request) -> request instanceof ShardRequest.Prepare && !prepares.add(request);
        long firstMicros = Objects.requireNonNull(leader(shard).store.find(bytes(prefix + 400), false))
                        .deadlineMicros()
                - 399_000;

        Answer answer = send(Commands.transact(new Script("a", view -> {
            counts.add(scan(view, KeyRange.all(), Integer.MAX_VALUE).size());
            view.put(bytes("a"), bytes("1"), 0);
        })));
        cluster.runUntil(() -> answer.given || (shard == 1 ? keys(1).contains("a") : !prepares.isEmpty()));
        long loggedMicros = ExpiryTime.of(
                leader(shard).store.lookupNote(ExpiryTime.KEY, false).entry());

        assertThat(await(answer).failure).isNull();
        assertThat(counts).hasSizeLessThan(4);
        assertThat(counts.getLast()).isGreaterThan(200).isEqualTo(399 - (loggedMicros - firstMicros) / 1000);
    }

    @Test
    void allScansFailSoonBehindAPreparedRowWithoutAnOutcome() {
        cluster.dropped = (_, request) -> request instanceof ShardRequest.Finish || request instanceof ShardRequest.Ask;
        write(puts("a", "q"));
        List<Answer> answers = IntStream.range(0, 50)
                .mapToObj(i -> send(Commands.transact(
                        new Script("r" + i, view -> scan(view, KeyRange.atLeast(bytes("p")), 1)))))
                .toList();

        cluster.runFor(2600);

        assertThat(answers).allMatch(answer -> failure(answer).kind() == StoreException.Kind.BLOCKED);
    }

    @Test
    void aScanWithoutALockWaitsForPreparedRows() {
        cluster.dropped = (_, request) -> request instanceof ShardRequest.Finish || request instanceof ShardRequest.Ask;
        write(puts("a", "q"));
        CompletableFuture<ShardReply> page = new CompletableFuture<>();
        cluster.catalogue.call(
                3, new ShardRequest.Scan(Tenant.ANONYMOUS, KeyRange.atLeast(bytes("p")), false, 10), page::complete);
        cluster.runFor(100);
        assertThat(page).isNotDone();

        cluster.dropped = (_, _) -> false;

        assertThat(cluster.catalogue.await(page))
                .isInstanceOfSatisfying(
                        ShardReply.Entries.class,
                        entries -> assertThat(entries.items()).hasSize(1));
    }

    @Test
    void scansThatRepeatAskEachShardOnceAndSeeTheirOwnWrites() {
        write(puts("b", "i", "j", "q"));
        List<ShardRequest> sent = scans();
        List<List<String>> found = new ArrayList<>();

        Answer answer = run("a", view -> {
            found.clear();
            for (int i = 0; i < 2000; i++) {
                found.add(scan(view, KeyRange.all(), 10));
            }
            view.delete(bytes("i"));
            view.put(bytes("r"), bytes("1"), 0);
            found.add(scan(view, KeyRange.all(), 10));
        });

        assertThat(answer.failure).isNull();
        assertThat(sent.size()).isEqualTo(2);
        assertThat(found.subList(0, 2000)).containsOnly(List.of("b", "i", "j", "q"));
        assertThat(found.getLast()).containsExactly("b", "j", "q", "r");
    }

    @Test
    void scansOfOverlappingRangesFindExactlyTheirKeys() {
        List<String> keys = plant(300, 0);
        for (int seed = 0; seed < 20; seed++) {
            int[] numbers = new Random(seed).ints(150, 0, keys.size()).toArray();
            List<List<String>> found = new ArrayList<>();
            List<List<String>> expected = new ArrayList<>();

            Answer answer = run("a", view -> {
                found.clear();
                expected.clear();
                for (int i = 0; i < numbers.length; i += 3) {
                    int from = Math.min(numbers[i], numbers[i + 1]);
                    int to = Math.max(numbers[i], numbers[i + 1]);
                    int keysMax = 1 + numbers[i + 2] / 5;
                    found.add(scan(view, new KeyRange(bytes(keys.get(from)), bytes(keys.get(to))), keysMax));
                    expected.add(keys.subList(from, Math.min(to, from + keysMax)));
                }
            });

            assertThat(answer.failure).isNull();
            assertThat(found).isEqualTo(expected);
        }
    }

    @Test
    void scansInSmallStepsPassMoreKeysThanARunKeepsWithFewMessages() {
        List<String> keys = plant(1500, 2000);
        List<ShardRequest> sent = scans();
        List<String> found = new ArrayList<>();

        Answer answer = run("a", view -> {
            found.clear();
            for (List<String> step = scan(view, KeyRange.all(), 1); !step.isEmpty(); ) {
                found.addAll(step);
                step = scan(view, KeyRange.all().after(bytes(step.getLast())), 1);
            }
        });

        assertThat(answer.failure).isNull();
        assertThat(found.equals(keys)).isTrue();
        assertThat(sent.size()).isLessThan(200);
    }

    @Test
    void scansOfTooManyDistinctRangesAreRefused() {
        List<ShardRequest> sent = scans();

        Answer answer = run("a", view -> {
            for (int i = 0; i < 2000; i++) {
                scan(view, KeyRange.prefix(bytes("q%05d".formatted(i))), 1);
            }
        });

        assertThat(sent.size()).isBetween(1000, 1010);
        assertThat(failure(answer).kind()).isEqualTo(StoreException.Kind.TOO_LARGE);
        assertThat(failure(answer)).hasMessageContaining("at most 1000");
    }

    @Test
    void onlyARunThatMayWaitForOtherShardsLeavesTheReadPool() {
        assertThat(run("a", view -> fill(view, "b", 100, 10)).failure).isNull();
        assertThat(cluster.waitingTasks).isZero();

        assertThat(run("a", view -> view.get(bytes("q"))).failure).isNull();
        assertThat(cluster.waitingTasks).isPositive();
    }

    @Test
    void aScriptMayUseManyKeysThatItDoesNotName() {
        Answer answer = run("a", view -> {
            for (int i = 0; i < 1200; i++) {
                view.put(bytes((i % 8 == 0 ? "q" : "b") + i), bytes("1"), 0);
            }
        });

        assertThat(answer.failure).isNull();
        assertThat(List.of(keys(1).size(), keys(3).size())).containsExactly(1050, 150);
    }

    @Test
    void rightsHoldForForeignKeys() {
        Answer answer = run("a", view -> {
            view.put(bytes("q"), bytes("1"), 0);
            view.get(bytes("q" + SimulatedStore.FORBIDDEN));
        });

        assertThat(failure(answer).kind()).isEqualTo(StoreException.Kind.NOT_ALLOWED);
        assertThat(keys(3)).isEmpty();
    }

    @Test
    void noDecisionFollowsTheRemovalOfItsUser() {
        SimulatedReplica home = leader(1);
        cluster.dropped = (shard, request) -> {
            if (request instanceof ShardRequest.Prepare && home.store.usersRevision == 0) {
                home.store.usersRevision = 1;
                home.store.removedUser = "ann";
                SystemRows row = frames -> frames.add(FrameKind.PUT, true, Frames.SYSTEM, new byte[] {3}, new byte[8]);
                home.decide(Command.changeUsers(row, Sender.SYSTEM), WriteSequencer.NO_DEADLINE, _ -> {});
            }
            return false;
        };

        Answer answer = await(send(puts("a", "q").command(new Sender("ann", 0, 0))));

        assertThat(failure(answer).kind()).isEqualTo(StoreException.Kind.UNAUTHENTICATED);
        assertThat(List.of(keys(1), keys(3))).allMatch(List::isEmpty);
    }

    @Test
    void aFullDiskRefusesPutsButNoDeletes() {
        write(puts("a", "q"));
        for (int full : List.of(1, 3)) {
            cluster.group(full).isFull = true;
            assertThat(failure(write(puts("b", "r"))).kind()).isEqualTo(StoreException.Kind.DISK_FULL);
            cluster.group(full).isFull = false;
        }
        cluster.group(3).isFull = true;

        write(puts("b").delete(bytes("q")));

        assertThat(List.of(keys(1), keys(3))).containsExactly(List.of("a", "b"), List.of());
    }

    @Test
    void aRepeatedRequestTakesEffectOnce() {
        Command command =
                new Write().increment(bytes("i"), 1).increment(bytes("a"), 2).command(Sender.ANONYMOUS);
        Command named = command.named(RequestId.ofClient(bytes("key"), command));

        Answer first = send(named);
        Answer second = await(send(named));

        assertThat(await(first).counters).containsExactly(1, 2).isEqualTo(second.counters);
        assertThat(List.of(leader(1).store.count(REQUESTS), leader(2).store.count(REQUESTS)))
                .containsExactly(0, 1);
    }

    @Test
    void aLateDecisionStaysUntilTheHeirsOfItsParticipantHaveConfirmedIt() {
        cluster.dropped = (shard, request) -> request instanceof ShardRequest.Finish;
        write(puts("a", "k"));
        cluster.heirs = Map.of(2, List.of(3));
        cluster.dropped = (shard, request) -> shard == 3;
        cluster.runFor(5000);
        assertThat(keys(2)).containsExactly("k");
        assertThat(leader(1).store.count(DecisionRow.KIND)).isOne();

        cluster.dropped = (shard, request) -> false;
        cluster.runFor(5000);
        assertThat(leader(1).store.count(DecisionRow.KIND)).isZero();
    }

    @Test
    void commandsDoNotWaitForAHomeThatIsSilent() {
        cluster.dropped =
                (shard, request) -> request instanceof ShardRequest.Finish || request instanceof ShardRequest.Ask;
        assertThat(write(puts("a", "q")).committed).isPositive();
        Answer waiting = send(Commands.put(bytes("q"), bytes("2")));
        assertThat(write(puts("r")).committed).isPositive();
        assertThat(waiting.given).isFalse();

        assertThat(failure(await(waiting))).hasMessageContaining("whose outcome shard 1 has not reported");
        assertThat(failure(write(puts("i", "q"))).kind()).isEqualTo(StoreException.Kind.BLOCKED);

        cluster.dropped = (shard, request) -> false;
        cluster.runFor(1500);
        assertThat(keys(3)).containsExactly("q", "r");
    }

    @Test
    void aLockLastsWhileItIsRenewed() {
        LockSet locks = lock(List.of(bytes("q")), List.of());
        Answer waiting = send(puts("a", "q").command(Sender.ANONYMOUS));
        cluster.runFor(4000);
        assertThat(waiting.given).isFalse();

        locks.abandon();

        assertThat(await(waiting).committed).isPositive();
    }

    @Test
    void aClientLearnsOfTheProgressOfTheRunThatHoldsItsForeignKey() {
        long begin = cluster.nanos;
        long[] advanced = {0};
        Answer waiting = new Answer();
        WaitObserver observer = new WaitObserver() {
            @Override
            public void advanced(long nanos) {
                advanced[0] = waiting.given || cluster.nanos - begin > 2_900_000_000L ? advanced[0] : nanos;
            }
        };
        boolean[] sent = {false};

        run("a", view -> {
            view.put(bytes("q"), bytes("1"), 0);
            if (!sent[0]) {
                sent[0] = true;
                cluster.submit(
                        cluster.catalogue, puts("i", "q").observedBy(observer).command(Sender.ANONYMOUS), waiting);
            }
            for (int i = 0; i < 30; i++) {
                cluster.runFor(100);
                view.spend(20_000);
            }
        });

        assertThat(await(waiting).committed).isPositive();
        assertThat(advanced[0] - begin).isGreaterThan(1_500_000_000L);
    }

    @Test
    void raisesToOneFloorShareAnEntry() {
        long floor = cluster.group(2).revision() + 1;
        List<ShardReply> replies = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            leader(2).leader.handle(new ShardRequest.Raise(floor), replies::add);
        }
        cluster.runUntil(() -> replies.size() == 3);

        assertThat(replies).containsOnly(new ShardReply.Done(cluster.group(2).revision()));
    }

    @Test
    void aReadThatWaitsForALongScriptLetsTheWritersOfItsOtherKeysPass() {
        CompletableFuture<LockSet> locked = new CompletableFuture<>();
        Answer writer = new Answer();
        boolean[] begun = {false};
        boolean[] passed = {false};

        run("i", view -> {
            view.put(bytes("q"), bytes("1"), 0);
            for (int i = 0; i < 30 && !passed[0]; i++) {
                if (!begun[0]) {
                    new ReadLocks(cluster.catalogue, cluster.stamp(), LockMemory.ofHeap(cluster.heapBytes))
                            .lock(
                                    Tenant.ANONYMOUS,
                                    List.of(bytes("a"), bytes("q")),
                                    List.of(),
                                    Long.MAX_VALUE,
                                    (locks, _) -> locked.complete(locks));
                    cluster.runFor(100);
                    cluster.submit(cluster.catalogue, puts("a").command(Sender.ANONYMOUS), writer);
                    begun[0] = true;
                }
                cluster.runFor(100);
                view.spend(20_000);
                passed[0] = writer.committed > 0;
            }
        });

        assertThat(passed).containsExactly(true);
        cluster.catalogue.await(locked).close();
    }

    @ParameterizedTest
    @ValueSource(ints = {5, 30})
    void longScriptsThatFollowEachOtherDoNotStarveARead(int timeoutSeconds) {
        CompletableFuture<Boolean> locked = new CompletableFuture<>();
        long deadlineNanos = cluster.nanos + timeoutSeconds * 1_000_000_000L;
        sendScriptsUntil(locked);
        cluster.catalogue.later(
                () -> new ReadLocks(cluster.catalogue, cluster.stamp(), LockMemory.ofHeap(cluster.heapBytes))
                        .lock(
                                Tenant.ANONYMOUS,
                                List.of(bytes("a"), bytes("q")),
                                List.of(),
                                deadlineNanos,
                                (locks, _) -> {
                                    locked.complete(locks != null);
                                    Optional.ofNullable(locks).ifPresent(LockSet::close);
                                }),
                100);

        cluster.runUntil(locked::isDone);

        assertThat(locked).isCompletedWithValue(true);
    }

    @Test
    void theWritersBehindAReadThatKeepsItsPlaceLearnOfTheProgressOfTheScript() {
        long begin = cluster.nanos;
        long[] advanced = {0};
        WaitObserver observer = new WaitObserver() {
            @Override
            public void advanced(long nanos) {
                advanced[0] = nanos;
            }
        };
        Answer writer = new Answer();

        run("q", view -> {
            view.spend(20_000);
            for (int i = 0; i < 18; i++) {
                if (i == 0) {
                    new ReadLocks(cluster.catalogue, cluster.stamp(), LockMemory.ofHeap(cluster.heapBytes))
                            .lock(
                                    Tenant.ANONYMOUS,
                                    List.of(bytes("a"), bytes("q")),
                                    List.of(),
                                    begin + 2_500_000_000L,
                                    (locks, _) -> Optional.ofNullable(locks).ifPresent(LockSet::close));
                } else if (i == 1) {
                    cluster.submit(
                            cluster.catalogue, puts("a").observedBy(observer).command(Sender.ANONYMOUS), writer);
                }
                cluster.runFor(100);
                view.spend(20_000);
            }
        });

        assertThat(await(writer).committed).isPositive();
        assertThat(advanced[0] - begin).isGreaterThan(1_000_000_000L);
    }

    /** Each script takes a second, and the next one already waits. */
    private void sendScriptsUntil(CompletableFuture<Boolean> end) {
        var _ = send(new Write()
                .add(new Script("q", view -> {
                    view.put(bytes("q"), bytes("1"), 0);
                    view.spend(20_000);
                    if (!end.isDone()) {
                        sendScriptsUntil(end);
                    }
                    for (int i = 0; i < 10; i++) {
                        cluster.runFor(100);
                        view.spend(20_000);
                    }
                }))
                .command(Sender.ANONYMOUS));
    }

    @Test
    void aRangeReadRaisesTheLowerShards() {
        LockSet locks = lock(List.of(), List.of(KeyRange.atLeast(bytes("b"))));
        long highest = locks.shards().stream()
                .mapToLong(ShardReply.Locked::revision)
                .max()
                .orElseThrow();
        CompletableFuture<Boolean> confirmed = new CompletableFuture<>();

        locks.raise(highest, _ -> locks.confirm(setback -> confirmed.complete(setback == null)));

        assertThat(cluster.catalogue.await(confirmed)).isTrue();
        assertThat(locks.shards()).extracting(shard -> shard.descriptor().id()).containsExactly(1, 2, 3);
        assertThat(List.of(1, 2, 3)).allMatch(shard -> cluster.group(shard).revision() >= highest);
    }

    @Test
    void aLeaderThatCannotReadItsRowsHandsOver() {
        SimulatedGroup group = cluster.group(2);
        SimulatedReplica healthy = leader(2);
        group.replicas.stream()
                .filter(replica -> replica != healthy)
                .forEach(
                        replica -> replica.store.damage = new StoreException(StoreException.Kind.CORRUPTION, "damage"));

        group.elect();
        cluster.runFor(60_000);

        assertThat(group.leader).isSameAs(healthy);
        assertThat(write(puts("i")).committed).isPositive();
    }

    @Test
    void aSplitGivesWayToALongCommandAndCanBeRepeated() {
        LockSet locks = lock(List.of(bytes("q")), List.of());
        Answer impatient = new Answer();
        leader(3).leader.split(1, bytes("t"), 4, List.of(), impatient);
        Answer behind = send(Commands.put(bytes("z"), bytes("1")));

        assertThat(failure(await(impatient))).hasMessageContaining("a long command");
        assertThat(await(behind).committed).isPositive();

        locks.close();
        for (int i = 0; i < 2; i++) {
            Answer split = new Answer();
            leader(3).leader.split(1, bytes("t"), 4, List.of(), split);
            assertThat(await(split).failure).isNull();
        }
        Answer stale = new Answer();
        leader(3).leader.split(1, bytes("r"), 5, List.of(), stale);
        assertThat(WrongShard.of(failure(await(stale))))
                .isEqualTo(leader(3).store.descriptor());
    }

    @Test
    void aSplitDropsTheRunsThatOwnNoKey() {
        boolean[] splits = {true};
        Operation publishing = new Operation() {
            @Override
            public List<byte[]> keys() {
                return List.of();
            }

            @Override
            public Result apply(KeyView view) {
                view.spend(20_000);
                if (splits[0]) {
                    splits[0] = false;
                    cluster.split(bytes("d"), () -> {});
                    cluster.runFor(200);
                }
                view.publish(bytes("e"), bytes("1"), false, 0);
                return Result.of(true);
            }
        };

        await(send(Commands.transact(publishing)));

        assertThat(leader(1).store.events).isEmpty();
        assertThat(leader(4).store.events).containsExactly("e=1");
    }

    @Test
    void upkeepTakesForeignKeysAsAbsent() {
        run("z", view -> fillExpiring(view, "z", Duration.ofMillis(1)));
        Answer split = new Answer();
        leader(3).leader.split(1, bytes("t"), 4, List.of(), split);
        await(split);
        SimulatedReplica parent = leader(3);
        List<byte[]> rows = parent.store.noteKeys(DeadlineRow.of(0), DeadlineRow.end(), 10);
        Answer ended = new Answer();

        parent.decide(
                new Write().add(SequencerInternals.endKeys(rows, true)).command(Sender.SYSTEM),
                WriteSequencer.NO_DEADLINE,
                ended);

        assertThat(await(ended).committed).isPositive();
        assertThat(parent.store.count(DEADLINES)).isZero();
        assertThat(parent.store.events).isEmpty();
    }

    @Test
    void theTrimLeavesEachShardItsOwn() {
        cluster = new SimulatedShards(1, null);
        Command put = puts("z").command(Sender.ANONYMOUS);
        run("a", view -> fillExpiring(view, "a", Duration.ofHours(1)));
        await(send(put.named(RequestId.ofNode(1, 0, 1))));
        run("y", view -> fill(view, "y", 20, 1));
        SystemRows rows = frames -> {
            for (byte[] key : new byte[][] {{2, 'a'}, {3}, {3, 'a'}, {5}, {6}, {7}, {12, 1}}) {
                frames.add(FrameKind.PUT, frames.frames() == 0, Frames.SYSTEM, key, new byte[0]);
            }
            return frames;
        };
        await(send(Command.changeUsers(rows, Sender.SYSTEM)));

        cluster.splitAt("m");

        assertThat(List.of(keys(0), keys(1), keys(2))).containsExactly(List.of(), List.of("a"), List.of("y", "z"));
        assertThat(List.of(0, 1, 2).stream()
                        .map(shard -> leader(shard).store.rows.size()))
                .containsExactly(0, 0, 20);
        assertThat(kinds(0)).containsExactly(2, 3, 3, 5, 6, 7, 9, 9, 12);
        assertThat(kinds(1)).containsExactly(1, 3, 4, 5, 6, 9, 9, 9);
    }

    @Test
    void theTrimDeletesTheDescriptorsOfDistantAncestors() {
        cluster = new SimulatedShards(1, null);
        cluster.splitAt("g");
        cluster.nextShard = 1002;
        cluster.awaitSplit(bytes("m"));
        cluster.awaitSplit(bytes("t"));

        assertThat(leader(1003).store.notes.keySet())
                .filteredOn(key -> key[0] == Descriptor.KIND)
                .containsExactly(Descriptor.key(0), Descriptor.key(2), Descriptor.key(1002), Descriptor.key(1003));
    }

    private List<Integer> kinds(int shard) {
        return leader(shard).store.notes.keySet().stream()
                .map(key -> (int) key[0])
                .toList();
    }
}
