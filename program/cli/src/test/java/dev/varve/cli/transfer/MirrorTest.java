package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.server.VarveServer;
import dev.varve.transfer.redis.RedisAddress;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What an import from a real Redis does after the keys: it copies functions, and counts or deletes surplus keys. */
@Tag("proof")
class MirrorTest extends RedisFixture {

    @Test
    void keysThatWereDeletedInRedisAreCountedAndDeletedOnlyOnRequest() throws Exception {
        RedisAddress redis = startRedis();
        String url = as("default", redis);
        eval(redis, "for i = 1, 2500 do redis.call('SET', 'session:' .. i, i) end");
        send(redis, "SET visits 1", "RPUSH jobs a", "SELECT 3", "SADD tags a");
        run(ExitCode.OK, "import", url, "--all-databases");
        assertThat(shell.err()).doesNotContain("not in Redis");
        send(redis, "FLUSHALL", "SET visits 2");
        call(varve(), "SET @redis-db/move/state 1");

        run(ExitCode.OK, "import", url, "--all-databases", "--overwrite");
        assertThat(shell.err())
                .contains("2,502 keys that are not in Redis, such as '@redis-db/3/tags', 'jobs'", "--mirror");
        run(ExitCode.FAILED, "import", url, "--all-databases", "--mirror");
        assertThat(shell.err()).contains("2,502 keys", "Nothing was deleted", "--yes");
        shell.typed = "";
        shell.input("n\n".getBytes(UTF_8));
        run(ExitCode.FAILED, "import", url, "--mirror");
        assertThat(stored()).hasSize(2502);

        shell.input("y\n".getBytes(UTF_8));
        url += "/0";
        run(ExitCode.OK, "import", url, "--mirror", "--match", "j*s", "--allow-empty-source");
        assertThat(shell.err()).contains("1 key that is not in Redis: 'jobs'", "Deleted 1 key.");
        run(ExitCode.OK, "import", url, "--mirror", "--yes", "--replace-live-data", "-o", "json");
        assertThat(shell.out().strip().replace('"', '\''))
                .isEqualTo("{'imported':1,'refused':0,'libraries':0,'surplus':2500,'deleted':2500}");
        assertThat(stored()).containsOnlyKeys("visits", "@redis-db/move/state");
        assertThat(call(varve(), "EXISTS jobs @redis-db/3/tags")).isEqualTo("1");
        run(ExitCode.OK, "import", url, "--all-databases", "--mirror", "--yes", "--replace-live-data");
        assertThat(call(varve(), "EXISTS @redis-db/3/tags")).isEqualTo("0");
    }

    @Test
    void aSnapshotIsCheckedMirroredAndVerified() throws Exception {
        RedisAddress redis = startRedis();
        loadLibrary(redis, LIBRARY);
        send(redis, "SET a 1", "XADD s 1-1 f v", "ZADD z 0.1 m", "SELECT 3", "RPUSH jobs a", "SAVE");
        String file =
                directory.resolve("redis-" + redis.port()).resolve("dump.rdb").toString();
        call(varve(), "MSET a 0 @redis-db/4/old 0");

        run(ExitCode.OK, "import", file, "--check");
        assertThat(shell.out()).contains("4 keys", "1 library");
        run(ExitCode.FAILED, "import", file, "--verify");
        assertThat(shell.out()).contains("missing: 3, surplus: 1, value: 1");
        run(ExitCode.OK, "import", file, "--mirror", "--yes", "--resp", resp());
        run(ExitCode.OK, "import", file, "--verify", "--resp", resp());
        run(ExitCode.OK, "import", as("default", redis), "--all-databases", "--verify", "--resp", resp());
    }

    @Test
    void nothingIsDeletedIfRedisHidesKeys() throws Exception {
        RedisAddress redis = startRedis("user app on >s3cret ~app:* +@all");
        call(redis, "MSET app:1 a other b");
        call(varve(), "MSET app:2 a other b");

        run(ExitCode.FAILED, "import", as("app", redis), "--mirror", "--yes");

        assertThat(shell.err()).contains("Nothing was deleted");
        assertThat(stored()).containsOnlyKeys("app:1", "app:2", "other");
    }

    @Test
    void aUserOfOnePrefixMirrorsAndVerifiesIt() throws Exception {
        RedisAddress redis = startRedis();
        String url = as("default", redis);
        send(redis, "SET app:1 a", "RPUSH app:jobs a");
        call(varve(), "MSET app:2 a other b");
        becomeUserOf("app:");

        run(ExitCode.OK, "import", url, "--all-databases", "--mirror", "--yes");
        assertThat(shell.err()).contains("not in Redis: 'app:2'.", "this user may read", "cannot remember this move");
        run(ExitCode.OK, "import", url, "--all-databases", "--verify");
        assertThat(shell.out()).contains("2 keys: no difference", "this user may read");

        loadLibrary(redis, LIBRARY);
        run(ExitCode.OK, "import", url, "--leave-out", "functions");
        assertThat(shell.err()).contains("Not imported: 1 library", "admin");
        run(ExitCode.FAILED, "import", url, "--resp", resp());
        assertThat(shell.err()).contains("Imported 2 entries", "'shop' cannot be loaded", "admin");
    }

    @Test
    void functionsAndTheDeadlinesOfFieldsAreImported() throws Exception {
        RedisAddress redis = startRedis();
        String url = as("default", redis);
        loadLibrary(redis, LIBRARY);
        boolean fieldsExpire = has(redis, "HPEXPIREAT");
        if (fieldsExpire) {
            addExpiringFields(redis);
        }

        run(ExitCode.OK, "import", url);
        assertThat(shell.err()).contains("Loaded 1 library");
        assertThat(call(varve(), "FCALL seven 0")).isEqualTo("7");
        if (fieldsExpire) {
            assertExpiringFields("");
            run(ExitCode.OK, "import", url, "--verify");
            call(redis, "HPERSIST large FIELDS 1 f600");
            run(ExitCode.FAILED, "import", url, "--verify");
        }
    }

    /** Varve does not count the hashes whose fields expire. */
    @Test
    void theDeadlinesOfFieldsComeFromVarveToo() throws Exception {
        try (VarveServer other = serve("source")) {
            String source = "redis://127.0.0.1:"
                    + Objects.requireNonNull(other.respAddress()).getPort() + "/1";
            addExpiringFields(RedisAddress.parse(source, null));
            run(ExitCode.OK, "import", source, "--prefix", "copy/", "--leave-out", "writes");
            run(ExitCode.OK, "import", source, "--prefix", "copy/", "--leave-out", "writes");
            assertThat(shell.err()).contains("301 of them unchanged");
        }

        assertExpiringFields("copy/");
    }

    private static void addExpiringFields(RedisAddress server) throws Exception {
        eval(server, """
                for i = 1, 600 do
                    for _, key in ipairs({'large', 'small:' .. math.ceil(i / 2)}) do
                        redis.call('HSET', key, 'f' .. i, i)
                        if i % 2 == 0 then redis.call('HPEXPIREAT', key, '4000000000' .. i + 100, 'FIELDS', 1, 'f' .. i) end
                    end
                end""");
    }

    private void assertExpiringFields(String prefix) throws Exception {
        for (String key : new String[] {"large", "small:300"}) {
            assertThat(call(varve(), "HPEXPIRETIME " + prefix + key + " FIELDS 2 f599 f600"))
                    .isEqualTo("[-1, 4000000000700]");
        }
    }

    @Test
    void optionsThatDoNotFitAreRefused() {
        for (String line : new String[] {
            "- --mirror",
            "- --verify",
            "- --check",
            "redis://x --verify --mirror",
            "redis://x --yes",
            "redis://x --follow --verify",
            "redis://x --tolerance 1s"
        }) {
            run(ExitCode.USAGE, ("import " + line.replace("//x", "//" + resp())).split(" ", -1));
        }
    }
}
