package dev.varve.cli.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.transfer.redis.RedisAddress;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The advice of {@code --follow} works. */
@Tag("proof")
@Timeout(600)
class FollowAdviceTest extends AdviceFixture {

    @Test
    @Follows({
        "With --restart it copies everything again ... With --finish it keeps what is there.",
        "Varve does not have the command SWAPDB. Stop the program that sends it.",
        "An import with --follow has not ended.",
        "The target has no unfinished move with this --prefix and --all-databases.",
        "\"varve import redis://HOST --finish"
    })
    void aMoveThatHasStoppedIsRestartedOrFinished() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        String[] options = {"--all-databases", "--prefix", "a b/"};
        Import moving = new Import(as("", redis), options).following();
        send(redis, "SET a 1 EX 9000", "SWAPDB 0 1");
        moving.ends(ExitCode.FAILED);
        moving = new Import(as("", redis), words("--all-databases --prefix 'a b/' --restart")).following();
        send(redis, "SWAPDB 8 9");
        moving.ends(ExitCode.FAILED);

        String verify = "import " + as("", redis) + " --all-databases --prefix 'a b/' --verify --tolerance 5m";
        fails(verify);
        fails("import " + as("", redis) + " --finish");
        works(advised("\"varve (import [^\"]*)\""));
        works(verify);
    }

    @Test
    @Follows("If Redis is lost, do that, and repeat the command with --finish.")
    void aMoveWhoseRedisIsLostIsKilledAndFinished() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        send(redis, "SET a 1 EX 9000");
        String line = "import " + as("", redis) + " --follow --wait 10m --url " + url(server);
        Process moving = launch(line);
        awaitOutput(moving, "Following: ");
        execute("", "redis-cli -p " + redis.port() + " SHUTDOWN NOSAVE");
        moving.destroy();
        awaitOutput(moving, "kill -KILL " + moving.pid());
        moving.destroyForcibly().waitFor();
        works(line + " --finish");
        assertThat(Long.parseLong(call(varve(), "TTL a"))).isBetween(1L, 9600L);
    }

    @Test
    @Follows({
        "such as INCR need an exact copy, so nothing was imported. Add ... or choose an unused --prefix.",
        "such as INCR need an exact copy. Remove it with 'varve quota remove'",
        "Allow that with 'varve user grant NAME --write"
    })
    void theTargetIsPreparedAsTheRefusalsSay() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        String source = as("", redis);
        send(redis, "SET a 1");
        send(varve(), "SET app:stale 1");
        works("quota set app: --max 1MiB --when-full evict");
        fails("import " + source + " --follow --prefix app:");
        works("quota remove " + advised("The quota of ('[^']*')"));
        fails("import " + source + " --follow --prefix app:");
        new Import(source, words("--prefix app: " + advised("Add (--.*?) to delete")))
                .following()
                .finish();

        works("user add root --admin");
        String admin = shell.out().strip();
        shell.environment.put("VARVE_SECRET", admin);
        works("user add app --write unused:");
        String app = shell.out().strip();
        shell.environment.put("VARVE_SECRET", app);
        fails("import " + source + " --follow --prefix unused:");
        String grant = advised("'varve (user grant [^']*)'").replace("NAME", "app");
        shell.environment.put("VARVE_SECRET", admin);
        works(grant);
        shell.environment.put("VARVE_SECRET", app);
        new Import(source, "--prefix", "unused:", "--overwrite").following().finish();
        works("get unused:a");
    }

    @Test
    @Follows("needs a right to store the replicas of Redis: 'varve user grant NAME --write")
    void anImportThatCouldForgetAReplicaNeedsTheRightOrTheOption() throws Exception {
        RedisAddress master = startRedis(NO_DELAY);
        send(master, "SET a 1");
        startReplicaOf(master);
        String admin = becomeUserOf("app:");
        String line = "import " + as("", master) + " --prefix app:";

        fails(line);
        String grant = advised("'varve (user grant [^']*)'").replace("NAME", "app");
        String option = advised("add (--leave-out replicas)");
        run(ExitCode.NOT_FOUND, "get", "app:a");

        works(line + " " + option);
        assertThat(shell.err()).contains("would not notice");
        works("get app:a");

        String app = shell.environment.put("VARVE_SECRET", admin);
        works(grant);
        shell.environment.put("VARVE_SECRET", app);
        works(line);
        assertThat(shell.err()).doesNotContain("would not notice");
    }

    @Test
    @Follows({
        "its snapshot broke off. ... raise client-output-buffer-limit",
        "raise its repl-backlog-size and its client-output-buffer-limit for replicas.",
        "gives up. ... raise client-output-buffer-limit for replicas and repl-backlog-size."
    })
    void largerBuffersKeepTheReplicaConnected() throws Exception {
        RedisAddress redis = startRedis(
                NO_DELAY,
                "repl-diskless-sync yes",
                "rdbcompression no",
                "rdb-key-save-delay 200000",
                "client-output-buffer-limit replica 100kb 0 0",
                "repl-backlog-size 16kb");
        eval(redis, "for i = 1, 300 do redis.call('SETRANGE', i, 70000, 'x') end");
        String burst = "SET page " + "x".repeat(200_000);
        Import moving = new Import(as("", redis));
        while (stored().isEmpty()) { // The first key is the position, which follows the beginning of the snapshot.
            Thread.sleep(20);
        }
        send(redis, "CONFIG SET rdb-key-save-delay 0", burst);
        for (int copy = 2; copy <= 3; copy++) {
            await(redis, "INFO stats", "sync_full:" + copy + "\r");
            catchUp(redis, "");
            send(redis, burst);
        }
        moving.ends(ExitCode.FAILED);

        tell(redis, "CONFIG SET client-output-buffer-limit 'replica 64mb 0 0' repl-backlog-size 8mb");
        moving = new Import(as("", redis)).following();
        send(redis, "CONFIG RESETSTAT", burst, "CLIENT KILL TYPE replica", burst);
        catchUp(redis, "");
        moving.finish();
        assertThat(call(redis, "INFO stats")).contains("sync_full:0\r");
    }

    /** The replica joins while the move runs, and is promoted without taking a write. */
    @Test
    @Follows({"with the password of the source, add --ask-replica", "--ask-replica takes HOST:PORT"})
    void aReplicaThatHasLeftGetsThePasswordOnlyWhenItIsNamed() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        Import moving = new Import(as("", redis)).following();
        RedisAddress replica = startReplicaOf(redis);
        String place = "127.0.0.1:" + replica.port();
        do {
            works("range --prefix @redis-db/move/ -o json");
        } while (!said().contains(place));
        send(replica, "REPLICAOF NO ONE", "CONFIG RESETSTAT");
        awaitDeparture(replica, redis);
        moving.stop();
        assertThat(moving.ends(ExitCode.FAILED)).contains("add --ask-replica " + place + ". ");
        assertThat(call(replica, "INFO stats")).contains("total_connections_received:1\r");

        fails("import " + as("", redis) + " --follow --ask-replica redis://" + place);
        assertThat(new Import(as("", redis), "--ask-replica", place).following().finish())
                .contains("was promoted. Varve will not get its writes.");
    }

    @Test
    @Follows("which this import does not read. Use --all-databases.")
    void aKeyFromAnotherDatabaseLeadsToAMoveOfAll() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        Import moving = new Import(as("", redis)).following();
        send(redis, "SET a 1", "SELECT 3", "SET b 1", "MOVE b 0");
        moving.ends(ExitCode.FAILED);

        String line = "import " + as("", redis) + " --follow --all-databases";
        fails(line);
        works(advised("\"varve (import [^\"]*)\""));
        fails(line);
        new Import(as("", redis), words("--all-databases " + advised("add (--.*?)\\. ")))
                .following()
                .finish();
        assertThat(stored()).containsOnlyKeys("a", "b");
    }
}
