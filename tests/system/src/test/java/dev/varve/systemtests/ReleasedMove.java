package dev.varve.systemtests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import dev.varve.client.ClientOptions;
import dev.varve.client.VarveClient;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;

/** The move from Redis into the prefix {@code moved/}, whose import {@code WriteStores040} has killed. */
final class ReleasedMove {

    private static final String STATE = "@redis-db/move/";

    /** The hexadecimal form of {@code moved/session}, as the lists have it. */
    private static final String SESSION = HexFormat.of().formatHex(RedisContents.storeKey("0:moved/session"));

    private record Run(int exitCode, String output) {}

    private ReleasedMove() {}

    /**
     * Checks that the present commands know the move, and lets them take its last step. Keys and fields must get the
     * deadlines that they had in Redis. The store no longer matches the lists of its archive afterwards.
     */
    static void finish(ServerProcess server, int redisPort, ReleasedArchive archive) throws Exception {
        try (VarveClient client = VarveClient.connect(
                        server.url(), ClientOptions.defaults().withSecret(archive.admin()));
                RedisConnection redis = new RedisConnection(redisPort)) {
            assertThat(redis.call("AUTH", archive.admin())).isEqualTo("+OK");
            assertThat(run(server, archive, "doctor", "-o", "json").output()).contains("unfinished-move");
            assertThat(redis.call("EXISTS", "moved/ended")).as("an overdue key").isEqualTo(":1");
            // A Redis port converts the deadlines of keys to the wall clock, which may be far from the store's time.
            long offsetMillis = deadline(redis, "moved/session")
                    - Objects.requireNonNull(archive.deadlines().get(SESSION));

            // The last step does not connect to its source. This address is the server's own.
            Run finish =
                    run(server, archive, "import", "redis://127.0.0.1:" + redisPort, "--finish", "--prefix=moved/");

            assertThat(finish.exitCode()).as(finish.output()).isZero();
            assertThat(finish.output()).contains("Set 3 deadlines. The move is finished.");
            assertThat(ClusterProcesses.entries(client, STATE)).hasSize(1);
            assertThat(run(server, archive, "doctor", "-o", "json").output()).doesNotContain("unfinished-move");
            ReleasedAdditions.await(server, redis, ":0", "EXISTS", "moved/ended");
            for (String[] fields : archive.list("move", " ")) {
                assertThat(deadline(redis, fields[0]) - (fields[0].contains(":") ? 0 : offsetMillis))
                        .as("deadline of %s", fields[0])
                        .isCloseTo(Long.parseLong(fields[1]), within(TimeUnit.MINUTES.toMillis(5)));
            }
            assertThat(redis.call("MGET", "moved/counter", "moved/session")).isEqualTo("[\"42\", \"ann\"]");
            assertThat(redis.call("TTL", "moved/counter")).isEqualTo(":-1");
        }
    }

    /** Returns the deadline of {@code KEY} or {@code KEY:FIELD}. */
    private static long deadline(RedisConnection redis, String name) throws IOException {
        String[] parts = name.split(":", -1);
        return parts.length == 1
                ? Long.parseLong(redis.call("PEXPIRETIME", name).substring(1))
                : ReleasedAdditions.deadline(redis, parts[0], parts[1]);
    }

    private static Run run(ServerProcess server, ReleasedArchive archive, String... words)
            throws IOException, InterruptedException {
        Path work = Files.createTempDirectory(archive.directory(), "command");
        List<String> arguments = new ArrayList<>(List.of(words));
        arguments.add("--url=" + server.url());
        arguments.add("--secret-file=" + SelfSignedCertificate.writePrivate(work.resolve("secret"), archive.admin()));
        Path output = work.resolve("output");
        int exitCode =
                Program.exitCode(Program.start(Program.command(List.of("-XX:TieredStopAtLevel=1"), arguments), output));
        return new Run(exitCode, Files.readString(output));
    }
}
