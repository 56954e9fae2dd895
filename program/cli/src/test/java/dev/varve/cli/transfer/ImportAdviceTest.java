package dev.varve.cli.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.network.FreePort;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;

/** The advice of an import from a running Redis works, also that of {@code --mirror} and {@code --verify}. */
@Tag("proof")
@Timeout(600)
class ImportAdviceTest extends AdviceFixture {

    @Test
    @Follows({
        "after an earlier import, --mirror deletes them.",
        "To delete them, repeat the command with --yes.",
        "; -o raw lists all.",
        "stop them and repeat this. Before the switch, --mirror makes Varve equal to Redis."
    })
    void surplusKeysAreListedAndDeleted() throws Exception {
        RedisAddress redis = startRedis();
        String line = "import " + as("", redis);
        send(redis, "SET a 1");
        eval(varve(), "for i = 1, 30 do redis.call('SET', 'stale' .. i, 1) end");
        works(line);
        fails(line + " --verify");
        fails(line + " --verify -o raw");
        assertThat(shell.out().lines()).hasSize(30);
        worksOnlyWith(line + " --mirror", "--yes");
        works(line + " --verify");
    }

    @Test
    @Follows("After --follow from a Redis before 7.0 ... To accept that, use --tolerance")
    void lateDeadlinesAreNotBlamedOnWriters() throws Exception {
        RedisAddress redis = startRedis();
        String line = "import " + as("", redis) + " --verify";
        send(redis, "SET a 1 EX 9000", "SET b 1 EX 9000");
        send(varve(), "SET a 1 EX 9400", "SET b 1 EX 9900");
        fails(line);
        assertThat(said()).doesNotContain("If programs were writing");
        works(line + " " + advised("(--tolerance \\d+s)"));

        send(varve(), "PERSIST a");
        fails(line);
        assertThat(said()).contains("If programs were writing").doesNotContain("--tolerance");
    }

    @Test
    @Follows({
        "Use another user, or select the user's own keys with --match.",
        "Left out, because this user may not read them: ... with --match.",
        "counts as missing. Use --match, or another user."
    })
    void usersSelectTheirOwnKeys() throws Exception {
        RedisAddress redis = startRedis("user app on >s3cret ~app:* +@all");
        send(redis, "MSET app:a 1 other 2");
        worksOnlyWith("import " + as("app", redis) + " --check", "--match app:*");
        worksOnlyWith("import " + as("app", redis), "--match app:*");
        works("import " + as("", redis));
        becomeUserOf("app:");
        worksOnlyWith("import " + as("", redis) + " --verify", "--match app:*");
    }

    @Test
    @Follows({
        "Without --all-databases, they are left out.",
        "To accept that, add --leave-out",
        "If you use functions, allow FUNCTION LIST."
    })
    void nothingIsLeftOutWithTheNamedOptionAndRight() throws Exception {
        RedisAddress redis = startRedis("user app on >s3cret ~* +@all -function");
        String line = "import " + as("app", redis);
        send(redis, "SELECT 3", "SET a 1");
        fails(line);
        works(line + " " + advised("(--leave-out \\w+)"));
        works(line + " --all-databases");

        loadLibrary(redis, LIBRARY);
        assertThat(check(as("app", redis) + " --all-databases")).anyMatch(finding -> finding.endsWith("unchecked"));
        send(redis, "ACL SETUSER app +function|list");
        assertThat(check(as("app", redis) + " --all-databases")).noneMatch(finding -> finding.endsWith("unchecked"));
        works(line + " --all-databases");
        assertThat(call(varve(), "FCALL seven 0")).isEqualTo("7");
    }

    /** The Redis of the other tests has no fields that expire. */
    @Test
    @Follows({
        "Allow HPEXPIRETIME.",
        "Redis refused HPEXPIRETIME ... Allow that command, and import them again with --overwrite."
    })
    void fieldsGetTheirDeadlinesWithTheNamedRight() throws Exception {
        Map<String, String> replies = new HashMap<>(withInfo("db0:keys=1,subexpiry=1"));
        replies.put("TYPE a", "+hash");
        replies.put("HSCAN a", "*2\r\n$1\r\n0\r\n*2\r\n$1\r\nf\r\n$1\r\nv");
        replies.put("HPEXPIRETIME a", "-NOPERM User app has no permissions to run the 'hpexpiretime' command");
        String refusing = mock(Map.copyOf(replies));
        replies.put("HPEXPIRETIME a", "*1\r\n:4000000000000");
        String allowing = mock(replies);
        corrected("import " + refusing + " --check", refusing, allowing);
        corrected("import " + refusing, refusing, allowing + " --overwrite");
        assertThat(call(varve(), "HTTL a FIELDS 1 f")).matches("\\[[0-9]+]");
    }

    @Test
    @Follows({
        "Allow INFO, or import from the master.",
        "Wait until INFO shows master_link_status:up ... send the replica REPLICAOF NO ONE."
    })
    void aReplicaIsReadWhenItHasTheData() throws Exception {
        RedisAddress master = startRedis(NO_DELAY);
        send(master, "SET a 1");
        RedisAddress replica = startRedis("replicaof 127.0.0.1 " + master.port(), "user app on >s3cret ~* +@all -info");
        String line = "import " + as("app", replica);
        await(replica, "INFO replication", "master_link_status:up");
        fails(line);
        send(replica, "ACL SETUSER app +info");
        works(line);

        send(replica, "REPLICAOF 127.0.0.1 " + FreePort.find());
        fails(line + " --prefix again/");
        send(replica, advised("the replica (REPLICAOF NO ONE)"));
        works(line + " --prefix again/");
        assertThat(stored()).containsOnlyKeys("a", "again/a");
    }

    @Test
    @Follows("Check it with 'redis-cli --cluster check'.")
    void theCheckOfAClusterShowsItsMissingSlots() throws Exception {
        RedisAddress node = startRedis("cluster-enabled yes", "cluster-port " + FreePort.find());
        send(node, "CLUSTER ADDSLOTSRANGE 0 8000");
        fails("import " + as("", node));
        assertThat(execute("", advised("'(redis-cli [^']*)'") + " 127.0.0.1:" + node.port()))
                .contains("Not all 16384 slots are covered");
    }

    /** Runs an import during which a program writes, and checks that it fails. */
    private void failsBeside(String line, Executable program) throws Exception {
        try (Tripwire wire = new Tripwire(server.httpAddress().getPort(), "Turku", program)) {
            fails(line + " --url " + wire.url());
        }
    }

    @Test
    @Follows({
        "Stop the writers, and repeat the import with --overwrite, or use --follow.",
        "With +client|list, import would name the clients.",
        "MONITOR shows their next commands.",
        "CLIENT LIST on its master shows the clients."
    })
    void aWriterIsFoundInTheNamedWays() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY, "user app on >s3cret ~* +@all -client");
        RedisAddress replica = startRedis("replicaof 127.0.0.1 " + redis.port());
        eval(redis, "for i = 1, 3000 do redis.call('SET', 'k' .. i, string.rep('Turku', 2000)) end");
        await(replica, "DBSIZE", "3000");
        await(replica, "INFO replication", "master_link_status:up");
        String line = "import " + as("app", redis) + " --parallel 1";
        try (RedisConnection program = connect(redis)) {
            program.call("CLIENT", "SETNAME", "billing");
            failsBeside(line, () -> program.call("INCR", "n"));
            send(redis, "ACL SETUSER app " + advised("With (\\S+),"));
            failsBeside(line, () -> program.call("INCR", "n"));
            assertThat(said()).contains("name=billing");

            failsBeside("import " + as("", replica) + " --parallel 1", () -> {
                program.call("INCR", "n");
                await(replica, "GET n", "3");
            });
            assertThat(call(redis, "CLIENT LIST")).contains("name=billing");
        }
        failsBeside(line, () -> {
            send(redis, "INCR n", "CLIENT KILL USER default SKIPME no");
        });
        try (RedisConnection monitor = connect(redis)) {
            monitor.call("MONITOR");
            send(redis, "INCR n");
            while (!String.valueOf(monitor.receive()).contains("INCR")) {
                // The login comes first.
            }
        }
        works(line + " --overwrite");
        new Import(as("", redis), "--prefix", "followed/").following().finish();
    }

    @Test
    @Follows({
        "has taken writes meanwhile ... from INFO. Give the user +info.",
        "other databases have keys. Give the user +info"
    })
    void aUserWithoutInfoGetsItOrAcceptsTheDoubt() throws Exception {
        RedisAddress redis = startRedis("databases 40", "user app on >s3cret ~* +@read +function");
        String line = "import " + as("app", redis);
        send(redis, "SET a 1");
        fails(line);
        works(line + "/0 --leave-out writes");
        send(redis, "ACL SETUSER app +info");
        works(line);

        send(redis, "ACL SETUSER app -info +select", "SELECT 33", "SET far 1");
        fails(line + " --leave-out writes");
        assertThat(said()).contains("1 key in database 33");
        works(line + " --leave-out writes --all-databases");
        assertThat(stored()).containsOnlyKeys("a", "@redis-db/33/far");
    }
}
