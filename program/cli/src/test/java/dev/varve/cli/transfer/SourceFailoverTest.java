package dev.varve.cli.transfer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.cli.ExitCode;
import dev.varve.testkit.network.FreePort;
import dev.varve.transfer.redis.RedisAddress;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** {@code varve import --follow} from a source whose master is replaced. */
@Tag("proof")
class SourceFailoverTest extends FollowFixture {

    /** A ping that the replica lacks would put the import ahead of it. */
    private static final String NO_PINGS = "repl-ping-replica-period 3600";

    private final List<Process> sentinels = new ArrayList<>();

    @AfterEach
    void stopSentinels() throws InterruptedException {
        for (Process sentinel : sentinels) {
            sentinel.destroyForcibly().waitFor();
        }
    }

    private RedisAddress startReplica(RedisAddress master) throws Exception {
        RedisAddress replica = startRedis(NO_DELAY, NO_PINGS, "replicaof 127.0.0.1 " + master.port());
        await(replica, "INFO replication", "master_link_status:up");
        return replica;
    }

    /** Starts a sentinel that calls its master {@code shop}. */
    private RedisAddress startSentinel(RedisAddress master, boolean hasPassword) throws Exception {
        int port = FreePort.find();
        Path settings = Files.writeString(directory.resolve("sentinel-" + port), """
                port %d
                bind 127.0.0.1
                sentinel monitor shop 127.0.0.1 %d 1
                sentinel auth-pass shop s3cret
                %s
                """.formatted(
                        port, master.port(), hasPassword ? "requirepass s3cret" : ""));
        sentinels.add(new ProcessBuilder("redis-server", settings.toString(), "--sentinel")
                .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                .start());
        RedisAddress sentinel = RedisAddress.parse("redis://127.0.0.1:" + port, hasPassword ? "s3cret" : null);
        connect(sentinel).close();
        return sentinel;
    }

    private static void kill(RedisAddress redis) {
        assertThatThrownBy(() -> call(redis, "SHUTDOWN NOSAVE NOW")).isInstanceOf(IOException.class);
    }

    /** Leaves a move unfinished, at a command that it can apply later. The runs must overwrite these writes. */
    private void stopAtNextPush(Import moving, RedisAddress master) throws Exception {
        send(varve(), "SET {n}list in-the-way");
        send(master, "MULTI", "INCR n", "RPUSH {n}list a", "INCR n", "EXEC");
        assertThat(moving.ends(ExitCode.FAILED)).contains("WRONGTYPE");
        send(varve(), "DEL {n}list");
    }

    @Test
    void continuesAtTheAddressOfAPromotedReplica() throws Exception {
        RedisAddress master = startRedis(NO_DELAY, NO_PINGS);
        RedisAddress replica = startReplica(master);
        send(master, "INCR n");
        Import moving = new Import(as("", master), "--overwrite").following();
        catchUp(master, "");
        stopAtNextPush(moving, master);
        await(replica, "GET n", "3");
        kill(master);
        send(replica, "REPLICAOF NO ONE", "INCR n");

        assertThat(new Import(as("", startRedis(NO_DELAY))).ends(ExitCode.FAILED))
                .contains("where this import writes");
        assertThat(new Import(as("", replica), "--overwrite").following().finish())
                .doesNotContain("Copied");
        assertThat(call(varve(), "GET n")).isEqualTo("4");
    }

    /** All databases of a server have one replication id. */
    @Test
    void doesNotContinueWithAnotherDatabaseOfTheSameServer() throws Exception {
        RedisAddress master = startRedis(NO_DELAY, NO_PINGS);
        send(master, "SELECT 3", "SET three 3");
        Import moving = new Import(as("", master) + "/0", "--overwrite").following();
        stopAtNextPush(moving, master);
        String other = as("", master) + "/3";

        assertThat(new Import(other, "--mirror", "--yes").following().finish()).contains("Copied");
        assertThat(stored()).containsOnlyKeys("three");
    }

    /** The position lies within a transaction that the replica has never got. */
    @Test
    void copiesAgainIfThePromotedReplicaLacksAnAppliedCommand() throws Exception {
        RedisAddress master = startRedis(NO_DELAY, NO_PINGS);
        RedisAddress replica = startReplica(master);
        Import moving = new Import(as("", master), "--overwrite").following();
        send(master, "SET kept 1", "WAIT 2 0");
        send(replica, "REPLICAOF NO ONE", "INCR other");
        stopAtNextPush(moving, master);

        assertThat(new Import(as("", replica), "--overwrite").following().finish())
                .contains("lacks the last commands", "Copied");
        assertThat(stored()).containsOnlyKeys("kept", "other");
    }

    @Test
    void continuesAtAnotherNodeOfAClusterWhoseMasterHasDied() throws Exception {
        int bus = FreePort.find();
        RedisAddress master = startRedis(NO_DELAY, NO_PINGS, "cluster-enabled yes", "cluster-port " + bus);
        RedisAddress replica = startRedis(NO_DELAY, "cluster-enabled yes", "cluster-port " + FreePort.find());
        String id = call(master, "CLUSTER MYID");
        call(master, "CLUSTER ADDSLOTSRANGE 0 16383");
        call(replica, "CLUSTER MEET 127.0.0.1 " + master.port() + " " + bus);
        await(replica, "CLUSTER NODES", id);
        call(replica, "CLUSTER REPLICATE " + id);
        await(replica, "INFO replication", "master_link_status:up");
        await(master, "CLUSTER INFO", "cluster_state:ok");
        Import moving = new Import(as("", master), "--overwrite").following();
        catchUp(master, "");
        stopAtNextPush(moving, master);
        send(master, "INCR n", "WAIT 1 0");
        kill(master);
        call(replica, "CLUSTER FAILOVER TAKEOVER");
        await(replica, "CLUSTER INFO", "cluster_state:ok");
        await(replica, "INFO replication", "role:master");
        call(replica, "INCR n");

        assertThat(new Import(as("", replica), "--overwrite").following().finish())
                .doesNotContain("Copied");
        assertThat(call(varve(), "GET n")).isEqualTo("4");
        assertThat(call(varve(), "LLEN {n}list")).isEqualTo("1");
    }

    /** The former master lives on, and keeps its connections until the sentinel makes it a replica. */
    @Test
    void followsTheMasterThatTheSentinelsName() throws Exception {
        RedisAddress master = startRedis(NO_DELAY, NO_PINGS);
        RedisAddress replica = startReplica(master);
        RedisAddress sentinel = startSentinel(master, true);
        String source =
                "redis+sentinel://:s3cret@127.0.0.1:" + FreePort.find() + ",127.0.0.1:" + sentinel.port() + "/shop/2";
        send(master, "SELECT 2", "INCR n");
        Import moving = new Import(source).following();
        send(master, "SELECT 2", "INCR n", "WAIT 2 0");
        try (var redis = connect(sentinel)) {
            while (!"OK".equals(redis.ask("SENTINEL", "FAILOVER", "shop"))) { // It must know the replica first.
                Thread.sleep(50);
            }
            while (!reply(redis, "SENTINEL get-master-addr-by-name shop").contains("" + replica.port())) {
                Thread.sleep(20);
            }
        }
        send(replica, "SELECT 2", "INCR n");
        moving.finish();
        assertThat(call(varve(), "GET n")).isEqualTo("3");

        run(ExitCode.OK, "import", source, "--verify");
        assertThat(shell.out()).contains("1 key: no difference");
        run(ExitCode.OK, "export", source.replace("/shop/2", "/shop/3"));
        assertThat(call(replica.withDatabase(3), "GET n")).isEqualTo("3");
    }

    @Test
    void saysWhySentinelsNameNoMaster() throws Exception {
        RedisAddress master = startRedis();
        send(master, "SET a 1");
        int open = startSentinel(master, false).port();
        int closed = startSentinel(master, true).port();
        run(ExitCode.OK, "import", "redis+sentinel://:s3cret@127.0.0.1:" + open + "/shop");
        assertThat(stored()).containsOnlyKeys("a");

        run(ExitCode.FAILED, "import", "redis+sentinel://:s3cret@127.0.0.1:" + open + "/other");
        assertThat(shell.err()).contains("knows no master with this name").doesNotContain("s3cret");
        run(ExitCode.FAILED, "import", "redis+sentinel://:wrong@127.0.0.1:" + closed + "/shop");
        assertThat(shell.err()).contains("needs a password");
        run(ExitCode.FAILED, "import", "redis+sentinel://:s3cret@127.0.0.1:" + master.port() + "/shop");
        assertThat(shell.err()).contains("is no sentinel");
        run(ExitCode.FAILED, "import", "redis://127.0.0.1:" + open);
        assertThat(shell.err()).contains("redis+sentinel://127.0.0.1:" + open + "/NAME");
    }
}
