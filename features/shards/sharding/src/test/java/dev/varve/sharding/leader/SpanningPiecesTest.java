package dev.varve.sharding.leader;

import static dev.varve.sharding.leader.SimulatedShards.bytes;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.Answer;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.collections.Generation;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.Slice;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Large writes in two shards. The key "k:a" lies in shard 1, and "k:q" in shard 2. */
class SpanningPiecesTest {

    /** So many rows exceed a batch. */
    private static final int ROWS = 200;

    private final SimulatedShards cluster = new SimulatedShards(1, null).splitAt("k:h");
    private final List<ShardRequest.Piece> sent = new ArrayList<>();

    /** Sees each piece before it is sent, and says whether it is lost. */
    private Predicate<ShardRequest.Piece> loses = _ -> false;

    /** An operation whose home is shard 1. */
    private record Script(Consumer<KeyView> steps) implements Operation.OnKey {
        @Override
        public byte[] key() {
            return bytes("k:a");
        }

        @Override
        public Result apply(KeyView view) {
            steps.accept(view);
            return Result.of(true);
        }
    }

    @BeforeEach
    void watchPieces() {
        cluster.dropped =
                (_, request) -> request instanceof ShardRequest.Piece piece && sent.add(piece) && loses.test(piece);
    }

    @AfterEach
    void abandonedPiecesAreSweptWithoutAPass() {
        cluster.runFor(8000);
        SimulatedPieces.replicas(cluster).forEach(SimulatedPieces::sweepEnded);
        cluster.runFor(1000);
        assertThat(cluster.violations).isEmpty();
        for (int shard = 1; shard <= 2; shard++) {
            assertThat(SimulatedPieces.unowned(cluster.group(shard))).isZero();
            assertThat(leader(shard).sequencer.stats().commandsInFlight()).isZero();
            assertThat(leader(shard).sequencer.stats().bytesInFlight()).isZero();
            assertThat(leader(shard).reservedBytes).isZero();
        }
    }

    private SimulatedReplica leader(int shard) {
        return Objects.requireNonNull(cluster.group(shard).leader);
    }

    private Answer run(Consumer<KeyView> steps) {
        Answer answer = new Answer();
        cluster.submit(cluster.catalogue, new Write().add(new Script(steps)).command(Sender.ANONYMOUS), answer);
        cluster.runUntil(() -> answer.given);
        cluster.runFor(20);
        return answer;
    }

    private static void fill(Rows rows, int count) {
        for (int i = 0; i < count; i++) {
            rows.add(bytes("r" + (1000 + i)), new byte[500]);
        }
    }

    private Answer create(String key) {
        return run(view -> {
            view.get(bytes("k:z"));
            fill(view.create(bytes(key), KeyType.HASH), ROWS);
        });
    }

    private static StoreException failure(Answer answer) {
        return Objects.requireNonNull(answer.failure, answer::toString);
    }

    private long attempts() {
        return sent.stream().map(ShardRequest.Piece::attempt).distinct().count();
    }

    private ShardReply call(ShardRequest request) {
        CompletableFuture<ShardReply> reply = new CompletableFuture<>();
        leader(2).leader.handle(request, reply::complete);
        return cluster.catalogue.await(reply);
    }

    @Test
    void onlyPiecesForAnotherShardAreSent() {
        assertThat(create("k:b").failure).isNull();
        assertThat(leader(1).store.rows).hasSize(ROWS);
        assertThat(sent).isEmpty();

        assertThat(create("k:q").failure).isNull();
        assertThat(leader(2).store.rows).hasSize(ROWS);
        assertThat(sent).map(ShardRequest.Piece::number).doesNotHaveDuplicates();
    }

    @Test
    void aSmallHeapTakesPiecesBelowTheSizeOfABatch() {
        cluster.heapBytes = 20 * 3000;

        assertThat(run(view -> fill(view.create(bytes("k:q"), KeyType.HASH), 7)).failure)
                .isNull();
    }

    @Test
    void aLostPieceIsSentAgainInTheSameAttempt() {
        loses = _ -> sent.size() == 5;

        assertThat(create("k:q").failure).isNull();
        assertThat(attempts()).isOne();
        assertThat(leader(2).store.rows).hasSize(ROWS);
    }

    @Test
    void eachAttemptHasItsGenerationAndTheThirdLossFailsTheCommand() {
        loses = piece -> {
            if (piece.number() == 5) {
                leader(2).leader.handle(new ShardRequest.Unlock(piece.attempt(), null), _ -> {});
            }
            return false;
        };

        assertThat(failure(create("k:q"))).hasMessageContainingAll("started 3 times", "nothing was written");
        assertThat(attempts()).isEqualTo(3);
        assertThat(leader(2).store.values).isEmpty();
        assertThat(leader(2).store.rows.keySet().stream()
                        .map(row -> Generation.ofRow(row).number())
                        .distinct())
                .hasSize(3);
    }

    @Test
    void aFullDiskOfTheParticipantFailsTheCommandAtOnce() {
        loses = piece -> {
            cluster.group(2).isFull = piece.number() >= 5;
            return false;
        };

        assertThat(failure(create("k:q")).kind()).isEqualTo(StoreException.Kind.DISK_FULL);
        assertThat(sent).hasSize(5);
        assertThat(leader(2).store.values).isEmpty();
        assertThat(leader(2).store.rows).isNotEmpty();
    }

    @Test
    void aKeyThatTheUserMayNotWriteGetsNoPiece() {
        assertThat(failure(create("k:q" + SimulatedStore.FORBIDDEN)).kind()).isEqualTo(StoreException.Kind.NOT_ALLOWED);
        assertThat(sent).isEmpty();
    }

    @Test
    void thePiecesOfALostHomeEndWithTheirLock() {
        loses = piece -> {
            if (piece.number() == 5 && attempts() == 1) {
                cluster.soon(cluster.group(1)::elect);
            }
            return false;
        };

        assertThat(create("k:q").failure).isNull();
        assertThat(attempts()).isEqualTo(2);
    }

    @Test
    void aParticipantWritesOnlyTheNextPieceOfALockedKey() {
        AttemptId attempt = new AttemptId(1, 1, 1);
        ShardRequest lock = new ShardRequest.Lock(attempt, Tenant.ANONYMOUS, List.of(bytes("k:q")), List.of(), false);
        ShardReply.Locked locked = (ShardReply.Locked) call(lock);
        byte[] row = new Generation(bytes("k:q"), 7).rowKey(bytes("r"));
        byte[] unlocked = new Generation(bytes("k:r"), 7).rowKey(bytes("r"));

        assertThat(Stream.of(
                        put(Frames.ROWS, unlocked),
                        put(Frames.USER, bytes("k:q")),
                        put(Frames.ROWS, row).add(FrameKind.RANGE_DELETE, false, Frames.ROWS, row, unlocked),
                        new FrameEncoder(0)))
                .map(frames -> call(new ShardRequest.Piece(attempt, locked.lock(), 1, Slice.of(frames, false))))
                .allMatch(ShardReply.Failed.class::isInstance);
        Slice rows = Slice.of(put(Frames.ROWS, row), false);
        assertThat(call(new ShardRequest.Piece(attempt, locked.lock(), 2, rows)))
                .isInstanceOf(ShardReply.Lost.class);
        assertThat(leader(2).store.rows).isEmpty();
        assertThat(call(new ShardRequest.Piece(attempt, locked.lock(), 1, rows)))
                .isInstanceOf(ShardReply.Done.class);
        assertThat(leader(2).store.rows).hasSize(1);
    }

    private static FrameEncoder put(int keyspace, byte[] key) {
        return new FrameEncoder(0).add(FrameKind.PUT, true, keyspace, key, bytes("v"));
    }

    @Test
    void aPatchAndManyStringsAreRefusedWithTheirCommonPrefix() {
        run(view -> view.create(bytes("k:q"), KeyType.HASH).add(bytes("first"), bytes("1")));

        Answer patch = run(view -> fill(Objects.requireNonNull(view.rows(bytes("k:q"))), ROWS));
        Answer strings = run(view -> {
            for (int i = 0; i < ROWS; i++) {
                view.put(bytes("k:q" + i), new byte[500], 0);
            }
        });

        assertThat(List.of(failure(patch), failure(strings)))
                .allSatisfy(failure -> assertThat(failure).hasMessageEndingWith("`varve shards keep k:`"));
        assertThat(sent).isEmpty();
    }

    private static String advice(String... keys) {
        return KeepAdvice.of(Stream.of(keys).map(SimulatedShards::bytes).toList());
    }

    @Test
    void theAdviceCanBeTypedIntoAShell() {
        assertThat(advice("@redis-db/1/a", "@redis-db/1/b")).endsWith("keep @redis-db/1/`");
        assertThat(advice("{a b}$1", "{a b}$2")).endsWith("keep '{a b}$'`");
        assertThat(advice("\u001b[1", "\u001b[2")).endsWith("keep --key-encoding base64 G1s=`");
        assertThat(advice("-a1", "-a2")).endsWith("keep --key-encoding base64 LWE=`");
        assertThat(advice("x".repeat(500))).endsWith("keep " + "x".repeat(100) + "`");
        assertThat(List.of(advice("a", "b"), advice("@redis-db/1/a", "@redis-db/12/a")))
                .containsOnly(KeepAdvice.GENERAL);
    }
}
