package dev.varve.sharding.jobs;

import static dev.varve.sequencer.Sender.SYSTEM;
import static dev.varve.sharding.jobs.Scene.bytes;
import static dev.varve.sharding.jobs.SimulatedCluster.soon;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.sharding.replicas.ShardParts;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.Frames;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Three nodes have the shards 1, 2 and 3 at level 9. The shards begin at the first key, at m and at t. */
@Tag("proof")
class ShardLevelTest {

    private static final int OLD = ClusterLevel.BASE;
    private static final int NEW = ClusterLevel.HIGHEST;
    private static final byte[] LEVEL_ROW = {5};

    private final SimulatedCluster cluster = new SimulatedCluster(3);

    ShardLevelTest() throws IOException {}

    @BeforeEach
    void enable() {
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
            Objects.requireNonNull(ShardParts.leader(cluster.awaitLeader(0)))
                    .handle(new ShardRequest.Raise(floor), reply::complete);
            return reply.join() instanceof ShardReply.Done;
        });
    }

    @Test
    void eachShardCopiesTheLevelOfTheRootWithAHigherRevision() throws IOException {
        putRootAnHourAhead();
        for (String name : cluster.names) {
            assertThat(levels()).containsOnly(OLD);
            cluster.stop(List.of(name));
            cluster.maxLevels.remove(name);
            cluster.start(List.of(name));
        }

        cluster.until("all groups have risen", () -> levels().stream().allMatch(level -> level == NEW));

        for (int shard = 1; shard <= 3; shard++) {
            assertThat(revisionOfLevel(shard)).isGreaterThan(revisionOfLevel(0));
        }
        cluster.putEverywhere("risen");
        int child = cluster.run("a", admin -> admin.splitAt(bytes("w"), SYSTEM, soon()))
                .child();
        assertThat(cluster.awaitLeader(child).level()).isEqualTo(NEW);
        cluster.verify();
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

        cluster.until("all groups have the level", () -> levels().stream().allMatch(level -> level == NEW));
    }
}
