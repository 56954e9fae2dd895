package dev.varve.sharding.jobs;

import static dev.varve.commands.Sender.SYSTEM;
import static dev.varve.sharding.jobs.Scene.bytes;
import static dev.varve.sharding.jobs.SimulatedCluster.soon;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.commands.Command;
import dev.varve.commands.Outcome;
import dev.varve.commands.Sender;
import dev.varve.commands.Write;
import dev.varve.commands.operations.EncodedOperation;
import dev.varve.commands.operations.KeyView;
import dev.varve.commands.operations.Result;
import dev.varve.commands.shards.ShardReply;
import dev.varve.commands.shards.ShardRequest;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sharding.Shards;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.Frames;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Three nodes have the shards 1, 2 and 3 at level 8. The shards begin at the first key, at m and at t. */
@Tag("proof")
class ShardLevelTest {

    private static final int OLD = ClusterLevel.MORE_REDIS;
    private static final int NEW = ClusterLevel.VERSION_0_5;
    private static final byte[] LEVEL_ROW = {5};

    private final SimulatedCluster cluster = new SimulatedCluster(3);

    ShardLevelTest() throws IOException {}

    /** Needs the new level, and sets each key, which has one letter, to "new". */
    private record Newer(String letters) implements EncodedOperation {

        @Override
        public List<byte[]> keys() {
            return Stream.of(letters.split("", 0)).map(Scene::bytes).toList();
        }

        @Override
        public int level() {
            return NEW;
        }

        @Override
        public Result apply(KeyView view) {
            keys().forEach(key -> view.put(key, bytes("new"), 0));
            return Result.of(true);
        }

        @Override
        public byte[] encode() {
            return bytes(letters);
        }
    }

    @BeforeEach
    void enable() {
        cluster.decoder = encoded -> new Newer(new String(encoded, UTF_8));
        cluster.names.forEach(name -> cluster.maxLevels.put(name, OLD));
        cluster.begin().enable();
        for (String key : List.of("m", "t")) {
            cluster.run("a", admin -> admin.splitAt(bytes(key), SYSTEM, soon()));
        }
    }

    @AfterEach
    void close() {
        cluster.close();
    }

    private static Command newer(String letters) {
        return new Write().add(new Newer(letters)).command(Sender.ANONYMOUS);
    }

    private CompletableFuture<Outcome> submit(String node, Command command) {
        CompletableFuture<Outcome> outcome = new CompletableFuture<>();
        Shards.of(cluster.node(node)).router().submit(command, soon(), outcome::complete);
        return outcome.orTimeout(1, TimeUnit.MINUTES);
    }

    private void restartAll() {
        cluster.stop(cluster.names);
        cluster.start(cluster.names);
        cluster.putEverywhere("restarted");
        cluster.verify();
    }

    /** Returns the levels of the root and of the shards. */
    private List<Integer> levels() {
        return IntStream.rangeClosed(0, 3)
                .mapToObj(shard -> cluster.awaitLeader(shard).level())
                .toList();
    }

    private long revisionOfLevel(int shard) throws IOException {
        return Objects.requireNonNull(
                        cluster.awaitLeader(shard).store().state().get(Frames.SYSTEM, LEVEL_ROW, Long.MAX_VALUE, false))
                .revision();
    }

    /** The clocks alone would then give the rows of the shards lower revisions than that of the root. */
    private void putRootAnHourAhead() {
        long floor = cluster.awaitLeader(1).store().revision() + TimeUnit.HOURS.toMicros(1);
        cluster.until("the root is ahead", () -> {
            CompletableFuture<ShardReply> reply = new CompletableFuture<>();
            Objects.requireNonNull(cluster.awaitLeader(0).requests().shardLeader())
                    .handle(new ShardRequest.Raise(floor), reply::complete);
            return reply.join() instanceof ShardReply.Done;
        });
    }

    @Test
    void aCommandRaisesTheRootFirstAndThenOnlyItsShards() throws IOException {
        assertThat(submit("b", newer("an")).join())
                .isInstanceOfSatisfying(
                        Outcome.Failed.class,
                        failed -> assertThat(failed.failure()).hasMessageContaining("--max-level 8"));
        cluster.maxLevels.clear();
        restartAll();
        assertThat(levels()).containsOnly(OLD);
        putRootAnHourAhead();

        String follower = cluster.names.stream()
                .filter(name -> !name.equals(cluster.leader(1)))
                .findFirst()
                .orElseThrow();
        List<CompletableFuture<Outcome>> outcomes = List.of(
                submit(follower, newer("a")),
                submit(follower, new Write().put(bytes("a"), bytes("later")).command(Sender.ANONYMOUS)));

        assertThat(outcomes).map(CompletableFuture::join).hasOnlyElementsOfType(Outcome.Committed.class);
        cluster.verify();
        assertThat(cluster.awaitLeader(1).store().get(bytes("a"))).isEqualTo(bytes("later"));
        assertThat(levels()).containsExactly(NEW, NEW, OLD, OLD);
        assertThat(revisionOfLevel(1)).isGreaterThan(revisionOfLevel(0));

        assertThat(submit(follower, newer("an")).join()).isInstanceOf(Outcome.Committed.class);
        assertThat(levels()).as("after a write across shards").containsExactly(NEW, NEW, NEW, OLD);

        cluster.names.forEach(name -> cluster.maxLevels.put(name, OLD));
        restartAll();
        assertThat(submit(Objects.requireNonNull(cluster.leader(3)), newer("z")).join())
                .as("--max-level lowers no level")
                .isInstanceOf(Outcome.Committed.class);
        assertThat(levels()).containsOnly(NEW);
        int child = cluster.run("a", admin -> admin.splitAt(bytes("w"), SYSTEM, soon()))
                .child();
        assertThat(cluster.awaitLeader(child).level()).isEqualTo(NEW);
    }

    /** That is the state after a recovery of the root from a replica that lacked the row. */
    @Test
    void aRootBelowAShardTakesItsLevelAlthoughAMemberIsLost() {
        cluster.stop(List.of("c"));
        cluster.until("shard 2 has the level", () -> {
            ShardReplica leader = cluster.awaitLeader(2);
            return Tasks.future(
                            done -> leader.writeRows(leader.leadingTerm(), rows -> ClusterLevel.add(rows, NEW), done))
                    .handle((_, failure) -> failure == null)
                    .join();
        });

        cluster.until("the root has the level", () -> cluster.awaitLeader(0).level() == NEW);

        assertThat(levels()).containsExactly(NEW, OLD, NEW, OLD);
    }
}
