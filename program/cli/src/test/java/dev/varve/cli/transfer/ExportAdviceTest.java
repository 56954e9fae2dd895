package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.FakeServer;
import dev.varve.testkit.network.FreePort;
import dev.varve.transfer.redis.RedisAddress;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The advice of export works. */
@Tag("proof")
@Timeout(600)
class ExportAdviceTest extends AdviceFixture {

    @Test
    @Follows({"add --after '", "use --key-encoding hex ... --after"})
    void anExportGoesOnBehindItsLastKey() throws Exception {
        for (String stem : List.of("item ", "it's ")) {
            try (FakeServer breaking = new FakeServer()) {
                for (int i = 10; i < 60; i++) { // Too long for buffers, so that the client reads before the break.
                    breaking.entries.put((stem + i).getBytes(UTF_8), new byte[50_000]);
                }
                breaking.breakRangeAt = 20;
                String line = "export - --wait 1ms --url " + breaking.url();
                fails(line + " --prefix it");
                long before = shell.out().lines().count();
                String rest = advised("snapshot\\), (?:add|use) (--.*?)\\. ");
                breaking.restart();
                works(line + (rest.contains("--prefix") ? " " : " --prefix it ") + rest);
                assertThat(before + shell.out().lines().count()).isEqualTo(50);
            }
        }
    }

    @Test
    @Follows({
        "Name an empty Redis. ... add --overwrite.",
        "refuses DBSIZE ... Allow that command, or use --overwrite.",
        "The user needs +@write on all exported keys.",
        "run the same command again with --overwrite.",
        "make it a master with REPLICAOF NO ONE.",
        "Start its replicas, or lower min-replicas-to-write.",
        "Allow SELECT, and raise its setting 'databases'. ... with --prefix ... --strip-prefix."
    })
    void aRedisIsMadeToTakeTheKeys() throws Exception {
        RedisAddress redis = startRedis("databases 4", "user app on >s3cret ~* +@read +select -dbsize");
        String line = "export " + as("app", redis);
        send(varve(), "SET a 1");
        fails(line);
        send(redis, "ACL SETUSER app +dbsize");
        fails(line);
        send(redis, "ACL SETUSER app " + advised("needs (\\S+) on"));
        works(line + " --overwrite");
        worksOnlyWith(line, "--overwrite");
        send(redis, "ACL SETUSER app -dbsize");
        worksOnlyWith(line, "--overwrite");

        line = "export " + as("", redis);
        send(redis, "FLUSHALL", "REPLICAOF 127.0.0.1 " + FreePort.find());
        fails(line);
        send(redis, advised("with (REPLICAOF NO ONE)"), "CONFIG SET min-replicas-to-write 1");
        fails(line);
        send(redis, "CONFIG SET min-replicas-to-write 0");
        works(line);

        send(varve(), "SELECT 7", "SET far 1");
        fails(line + " --overwrite");
        RedisAddress other = startRedis("databases 4");
        works("export " + as("", other) + " " + advised("with (--prefix \\S+ --strip-prefix)"));
        assertThat(call(other, "GET far")).isEqualTo("1");
        works("export " + as("", startRedis("databases 8")));
    }

    @Test
    @Follows({
        "Redis is full. Raise its maxmemory, or export fewer keys with --prefix.",
        "during the export. Raise its maxmemory, or export fewer keys with --prefix."
    })
    void aFullRedisGetsFewerKeysOrMoreMemory() throws Exception {
        eval(varve(), "for i = 1, 40 do redis.call('SET', 'k' .. i, string.rep('x', 100000)) end");
        for (String policy : List.of("noeviction", "allkeys-lru")) {
            RedisAddress redis = startRedis("maxmemory 3mb", "maxmemory-policy " + policy);
            String line = "export " + as("", redis);
            fails(line);
            send(redis, "FLUSHALL");
            works(line + " --prefix k4");
            send(redis, "CONFIG SET maxmemory 100mb");
            works(line + " --overwrite");
            assertThat(call(redis, "DBSIZE")).isEqualTo("40");
        }
    }

    @Test
    @Follows({
        "Export only keys that the user may read, with --prefix.",
        "Leave out --resp, and add --leave-out functions, to export only the keys."
    })
    void aUserExportsWhatItMayRead() throws Exception {
        send(varve(), "MSET app:a 1 other 2");
        loadLibrary(varve(), LIBRARY);
        becomeUserOf("app:");
        worksOnlyWith("export -", "--prefix app:");
        RedisAddress redis = startRedis();
        corrected(
                "export " + as("", redis) + " --prefix app: --resp " + resp(),
                "--resp " + resp(),
                "--leave-out functions");
        assertThat(call(redis, "DBSIZE")).isEqualTo("1");
    }

    @Test
    @Follows("XAUTOCLAIM removes such pending entries in Varve too.")
    void aLargeStreamLosesNothingOnceItsPendingEntriesAreClaimed() throws Exception {
        for (int i = 1; i <= 18; i++) {
            call(varve(), "XADD s " + i + "-0 n " + "x".repeat(1 << 20));
        }
        send(varve(), "XGROUP CREATE s g 0", "XREADGROUP GROUP g ann COUNT 2 STREAMS s >", "XDEL s 1-0");
        String line = "export " + as("", startRedis()) + " --overwrite";
        fails(line);
        send(varve(), "XAUTOCLAIM s g ann 0 0 JUSTID");
        works(line);
    }

    @Test
    void aDirectoryOrZipFileDropsDeadlinesOnlyOnRequest() throws Exception {
        send(varve(), "SET lasting 1", "SET session 1 EX 9000");
        for (String target : List.of("./files/", "./files.zip")) {
            worksOnlyWith("export " + target + " --overwrite", "--leave-out deadlines");
            assertThat(said()).contains("1 of these keys expire");
            works("export " + target + " --overwrite --prefix lasting");
        }
    }
}
