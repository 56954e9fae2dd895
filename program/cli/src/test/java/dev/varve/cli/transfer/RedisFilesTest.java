package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.transfer.redis.RedisAddress;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.zip.GZIPOutputStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Imports the files that Redis writes. */
@Tag("proof")
class RedisFilesTest extends RedisFixture {

    private Path home(RedisAddress redis) {
        return directory.resolve("redis-" + redis.port());
    }

    private static byte[] log(String... commands) {
        StringBuilder log = new StringBuilder();
        for (String command : commands) {
            String[] words = command.split(" ", -1);
            log.append("*" + words.length + "\r\n");
            Arrays.stream(words).forEach(word -> log.append("$" + word.length() + "\r\n" + word + "\r\n"));
        }
        return log.toString().getBytes(ISO_8859_1);
    }

    private void importLog(int exitCode, byte[] log) throws Exception {
        run(exitCode, "import", Files.write(directory.resolve("log"), log).toString());
    }

    @Test
    void aSnapshotComesFromAFileOrAPipe() throws Exception {
        RedisAddress redis = startRedis();
        send(
                redis,
                "SET lease 1 EX 9000",
                "RPUSH list" + " element".repeat(20_000),
                "SELECT 3",
                "SET city Turku",
                "SAVE");
        Path file = home(redis).resolve("dump.rdb");
        byte[] whole = Files.readAllBytes(file);

        Path truncated = Files.write(directory.resolve("truncated.rdb"), Arrays.copyOf(whole, whole.length - 1));
        run(ExitCode.FAILED, "import", truncated.toString());
        assertThat(shell.err()).contains("is truncated", "Nothing was imported.");
        assertThat(stored()).isEmpty();

        run(ExitCode.OK, "import", file.toString());
        assertThat(stored()).containsOnlyKeys("lease", "@redis-db/3/city");
        assertThat(call(varve(), "LLEN list")).isEqualTo("20000");
        assertThat(Long.parseLong(call(varve(), "TTL lease"))).isBetween(1L, 9600L);

        shell.input(Files.readAllBytes(truncated));
        run(ExitCode.FAILED, "import", "-", "--prefix", "p/", "--match", "c*");
        assertThat(shell.err()).contains("standard input is truncated", "1 entry is acknowledged");
        assertThat(stored()).containsKey("@redis-db/3/p/city");
    }

    /** The server deletes the overdue fields of the first parts while the later ones arrive. */
    @Test
    void aLargeHashMayHaveOverdueFields() throws Exception {
        int fields = 40_000;
        ByteBuffer file = ByteBuffer.allocate(20 * fields);
        file.put("VALKEY080".getBytes(ISO_8859_1)).put(new byte[] {22, 1, 'h', (byte) 0x80});
        file.putInt(fields).order(ByteOrder.LITTLE_ENDIAN);
        for (int i = 0; i < fields; i++) {
            file.put((byte) 0xc2).putInt(i).put((byte) 0).putLong(i < fields / 2 || i % 2 == 0 ? 1000 : -1);
        }
        file.put((byte) 0xff).putLong(0);
        Path dump = Files.write(directory.resolve("dump.rdb"), Arrays.copyOf(file.array(), file.position()));

        run(ExitCode.OK, "import", dump.toString());
        assertThat(call(varve(), "HLEN h")).isEqualTo("" + fields / 4);
    }

    @ParameterizedTest
    @ValueSource(strings = {"yes", "no"})
    void aLogHasABaseAndLaterCommands(String beginsWithSnapshot) throws Exception {
        RedisAddress redis =
                startRedis("appendonly yes", "appendfsync always", "aof-use-rdb-preamble " + beginsWithSnapshot);
        send(redis, "SET n 5 EX 9000", "XADD s 1-1 a 1", "XGROUP CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >");
        send(redis, "BGREWRITEAOF");
        await(redis, "INFO persistence", "aof_rewrite_in_progress:0");
        send(redis, "INCR n", "SELECT 3", "MULTI", "RPUSH list a", "RPUSH list b", "EXEC");
        Path log = home(redis).resolve("appendonlydir");
        log = Files.exists(log) ? log : home(redis).resolve("appendonly.aof");

        run(ExitCode.OK, "import", log.toString());
        assertThat(stored()).containsOnlyKeys("n");
        assertThat(call(varve(), "GET n")).isEqualTo("6");
        assertThat(Long.parseLong(call(varve(), "TTL n"))).isBetween(1L, 9600L);
        assertThat(call(varve(), "LLEN @redis-db/3/list")).isEqualTo("2");
        assertThat(call(varve(), "XACK s g 1-1")).isEqualTo("1");

        run(ExitCode.FAILED, "import", log.toString());
        assertThat(shell.err()).contains("add --mirror --yes --replace-live-data");
        send(varve(), "SET stale 1");
        run(ExitCode.OK, "import", log.toString(), "--mirror", "--yes", "--replace-live-data");
        assertThat(stored()).containsOnlyKeys("n");
        assertThat(call(varve(), "LLEN @redis-db/3/list")).isEqualTo("2");
    }

    @Test
    void aDeadlineThatHasPassedCountsOnlyAtTheEndOfALog() throws Exception {
        Path file = directory.resolve("appendonly.aof.gz");
        try (OutputStream out = new GZIPOutputStream(Files.newOutputStream(file))) {
            out.write("#TS:1\r\n".getBytes(ISO_8859_1));
            out.write(log("SET kept 1 PXAT 1000", "INCR kept", "PERSIST kept", "SET ended 1 PXAT 1000", "INCR ended"));
        }
        run(ExitCode.OK, "import", file.toString());
        assertThat(stored()).containsOnlyKeys("kept");
        assertThat(call(varve(), "GET kept")).isEqualTo("2");
    }

    @Test
    void aLogWithAFlawStoresNothing() throws Exception {
        byte[] whole = log("INCR n", "INCR n");
        importLog(ExitCode.FAILED, Arrays.copyOf(whole, whole.length - 3));
        assertThat(shell.err()).contains("is truncated", "behind byte 21", "redis-check-aof --fix");
        importLog(ExitCode.FAILED, log("INCR n", "MULTI", "INCR n"));
        assertThat(shell.err()).contains("is truncated", "behind byte 21");
        whole[25] = '?';
        importLog(ExitCode.FAILED, whole);
        assertThat(shell.err()).contains("cannot be read as AOF, at byte 26");
        importLog(ExitCode.FAILED, log("INCR n", "JSON.SET a $ 1"));
        assertThat(shell.err()).contains("does not have the command JSON.SET", "Nothing was imported.");

        Path files = Files.createDirectory(directory.resolve("appendonlydir"));
        Files.writeString(files.resolve("appendonly.aof.manifest"), "file lost.aof seq 1 type i\n");
        run(ExitCode.FAILED, "import", files.toString());
        assertThat(shell.err()).contains("lost.aof, which is missing");
        assertThat(stored()).isEmpty();
    }

    @Test
    void aLogContinuesAtTheCommandThatHasFailed() throws Exception {
        Path file = Files.write(directory.resolve("log.aof"), log("INCR n", "SET text x", "INCR text", "INCR n"));
        run(ExitCode.FAILED, "import", file.toString());
        assertThat(shell.err()).contains("cannot apply INCR of 'text'", "The same command continues there");
        send(varve(), "SET text 7");
        run(ExitCode.OK, "import", file.toString(), "--overwrite");
        assertThat(call(varve(), "GET n")).isEqualTo("2");
        assertThat(call(varve(), "GET text")).isEqualTo("8");
    }
}
