package dev.varve.cli.transfer;

import static dev.varve.cli.ExitCode.FAILED;
import static dev.varve.cli.ExitCode.OK;
import static dev.varve.cli.ExitCode.USAGE;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.MissingTool;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisCluster;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Imports the files of Redis as people keep them, and follows the advice of each refusal. */
@Tag("proof")
class RedisBackupsTest extends RedisFixture {

    private static final int NO_SUCH_PROGRAM = 127;
    private static final String[] WITH_LOG = {"appendonly yes", "appendfsync always"};

    private Path home(RedisAddress redis) {
        return directory.resolve("redis-" + redis.port());
    }

    private String at(String name) {
        return directory.resolve(name).toString();
    }

    /** Runs a line in the directory of the test, where the programs are those of a user. */
    private void sh(String line) throws Exception {
        Process process = new ProcessBuilder("sh", "-ec", line)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), UTF_8);
        Assumptions.assumeFalse(process.waitFor() == NO_SUCH_PROGRAM, () -> MissingTool.skip(output));
        assertThat(process.waitFor()).as(line + ": " + output).isZero();
    }

    /** Imports into an empty store, and checks the value of {@code city}. */
    private void gives(String city, String... arguments) throws Exception {
        send(varve(), "FLUSHALL");
        run(OK, Stream.concat(Stream.of("import"), Stream.of(arguments)).toArray(String[]::new));
        assertThat(stored()).as(shell::err).containsOnlyKeys("city");
        assertThat(call(varve(), "GET city")).isEqualTo(city);
    }

    private void isRefused(String source, String... words) throws Exception {
        send(varve(), "FLUSHALL");
        run(FAILED, "import", source);
        assertThat(shell.err()).contains(words);
        assertThat(stored()).isEmpty();
    }

    /** The snapshot and the base of the log have Turku, and the rest of the log has Oulu. */
    private void copyDataDirectory(String... settings) throws Exception {
        RedisAddress redis = startRedis(
                Stream.concat(Stream.of(WITH_LOG), Stream.of(settings)).toArray(String[]::new));
        send(redis, "SET city Turku", "SAVE", "BGREWRITEAOF");
        await(redis, "INFO persistence", "aof_rewrite_in_progress:0");
        send(redis, "SET city Oulu");
        sh("cp -r " + home(redis) + " data");
    }

    /** Returns a snapshot of strings, as a node of a Valkey cluster writes it. */
    private String snapshot(String name, List<String> keys) throws IOException {
        return snapshot(name, "REDIS0011\372\11slot-info\0050,1,0", keys);
    }

    private String snapshot(String name, String header, List<String> keys) throws IOException {
        StringBuilder file = new StringBuilder(header);
        keys.forEach(key -> file.append("\0" + (char) key.length() + key + (char) name.length() + name));
        file.append("\377" + "\0".repeat(Long.BYTES));
        return Files.write(directory.resolve(name), file.toString().getBytes(ISO_8859_1))
                .toString();
    }

    @Test
    @Follows({"Import one file after the other, without --mirror, and the right code last."})
    void theSnapshotsOfAClusterAreOneSource() throws Exception {
        List<RedisAddress> nodes = startCluster();
        send(nodes.getFirst(), "RPUSH b 1 2");
        send(nodes.getLast(), "SET a 1");
        for (int i = 0; i < nodes.size(); i++) {
            loadLibrary(nodes.get(i), LIBRARY);
            send(nodes.get(i), "SAVE");
            sh("mkdir -p backup; cp -r " + home(nodes.get(i)) + " backup/" + i);
        }
        sh("tar -czf backup.tgz backup; cp backup/0/dump.rdb first; gzip < backup/1/dump.rdb > second");

        for (List<String> source :
                List.of(List.of(at("first"), at("second")), List.of(at("backup")), List.of(at("backup.tgz")))) {
            send(varve(), "FLUSHALL", "SET stale 1");
            with(OK, source, "--check");
            assertThat(shell.out()).contains("would copy 2 keys", "1 library");
            with(FAILED, source, "--verify");
            assertThat(shell.out()).contains("missing: 2", "surplus: 1");
            with(OK, source, "--mirror", "--yes", "--replace-live-data");
            assertThat(shell.err()).contains("Reading 2 snapshots", "Loaded 1 library", "Deleted 1 key.");
            with(OK, source, "--verify");
            assertThat(shell.out()).contains("Compared 2 keys: no difference.");
        }

        sh("truncate -s -1 backup/1/dump.rdb");
        isRefused(at("backup"), "1/dump.rdb is truncated", "Nothing was imported.");

        loadLibrary(nodes.getLast(), LIBRARY.replace("7", "8"));
        send(nodes.getLast(), "SAVE");
        String changed = home(nodes.getLast()).resolve("dump.rdb").toString();
        run(FAILED, "import", at("first"), changed);
        assertThat(shell.err()).contains("different code for the library shop", "the right code last");
        run(OK, "import", at("first"), "--replace-live-data");
        run(OK, "import", changed, "--replace-live-data");
        assertThat(call(varve(), "FCALL seven 0")).isEqualTo("8");
    }

    private void with(int exitCode, List<String> source, String... options) {
        List<String> line = new ArrayList<>(List.of("import"));
        line.addAll(source);
        line.addAll(List.of(options));
        run(exitCode, line.toArray(String[]::new));
    }

    @Test
    @Follows({"To merge the files, import one after the other, with --overwrite in place of --mirror."})
    void snapshotsOfDifferentDaysAreNotMixed() throws Exception {
        String monday = snapshot("monday.rdb", List.of("ended", "city"));
        String tuesday = snapshot("tuesday.rdb", List.of("city"));

        run(FAILED, "import", monday, tuesday);
        assertThat(shell.err()).contains("both have the key 'city'", "import one after the other");
        assertThat(stored()).isEmpty();

        run(OK, "import", monday);
        run(OK, "import", tuesday, "--overwrite");
        assertThat(call(varve(), "GET city")).isEqualTo("tuesday.rdb");
    }

    @Test
    @Follows({"--mirror would delete the keys of that shard. If that is intended, name each file, and add --format rdb."
    })
    void oneShardDoesNotMirrorAwayTheOthers() throws Exception {
        List<String> keys = IntStream.range(0, 200).mapToObj(i -> "order:" + i).toList();
        String low = snapshot(
                "low.rdb", keys.stream().filter(RedisBackupsTest::isLow).toList());
        String high =
                snapshot("high.rdb", keys.stream().filter(key -> !isLow(key)).toList());
        run(OK, "import", low);
        assertThat(shell.err()).contains("to 16383, so the snapshot of a shard is missing");
        int lowKeys = stored().size();

        run(FAILED, "import", high, "--mirror", "--yes");
        assertThat(shell.err()).contains("Name the files of all shards", "add --format rdb");
        assertThat(stored()).hasSize(lowKeys);

        // Here the option only chooses among the files of the directory.
        sh("mkdir backup; cp high.rdb backup; echo Monday > backup/README");
        run(FAILED, "import", at("backup"), "--mirror", "--yes", "--format", "rdb");
        assertThat(shell.err()).contains("Name the files of all shards");
        assertThat(stored()).hasSize(lowKeys);

        run(OK, "import", low, high, "--mirror", "--yes");
        assertThat(shell.err()).doesNotContain("is missing");
        assertThat(stored()).hasSize(keys.size());
        run(OK, "import", high, "--mirror", "--yes", "--format", "rdb", "--replace-live-data");
        assertThat(stored()).hasSize(keys.size() - lowKeys);
    }

    /** Before Redis 7.4, a snapshot does not say that it is of a cluster. */
    @Test
    @Follows({"To delete the keys, name each snapshot as a file of its own, and add --format rdb."})
    void theKeysToDeleteRevealTheMissingShardOfAnOldCluster() throws Exception {
        List<String> keys = IntStream.range(0, 30).mapToObj(i -> "order:" + i).toList();
        List<String> highKeys = keys.stream().filter(key -> !isLow(key)).toList();
        String low = snapshot(
                "low.rdb",
                "REDIS0010",
                keys.stream().filter(RedisBackupsTest::isLow).toList());
        String high = snapshot("high.rdb", "REDIS0010", highKeys);
        run(OK, "import", low, high);

        run(FAILED, "import", high, "--mirror", "--yes");
        assertThat(shell.err()).contains("Nothing was deleted", "the snapshot of a shard", "add --format rdb");
        assertThat(stored()).hasSize(keys.size());

        run(OK, "import", snapshot("later.rdb", "REDIS0010", keys.subList(15, 30)), "--mirror", "--yes");
        assertThat(stored()).as("keys of all slots were deleted in Redis").hasSize(15);

        run(OK, "import", low, high, "--mirror", "--yes", "--replace-live-data");
        run(OK, "import", high, "--mirror", "--yes", "--format", "rdb", "--replace-live-data");
        assertThat(stored()).containsOnlyKeys(highKeys);
    }

    @Test
    void concatenatedSnapshotsAreRefused() throws Exception {
        snapshot("first.rdb", List.of("a"));
        snapshot("second.rdb", List.of("b"));
        sh("cat first.rdb second.rdb > both.rdb");

        isRefused(at("both.rdb"), "Another snapshot follows", "Nothing was imported.");
    }

    private static boolean isLow(String key) {
        return RedisCluster.slot(key.getBytes(UTF_8)) < 8192;
    }

    @Test
    void archivesAndCompressedFilesAreLoaded() throws Exception {
        copyDataDirectory("appendfilename \"my shop.log\"");
        sh("cp -r data/appendonlydir log; cp data/dump.rdb .; tar -cf snapshot.tar dump.rdb; tar -cf log.tar ./log");
        sh("JAR=" + Path.of(System.getProperty("java.home"), "bin", "jar") + "; $JAR -cMf snapshot.zip dump.rdb;"
                + " $JAR -cMf log.zip log");
        for (String source : List.of("snapshot.zip", "snapshot.tar")) {
            gives("Turku", at(source));
        }
        sh("mkdir archives; cp snapshot.zip archives");
        isRefused(at("archives"), "name the archives themselves", "add --format dir");
        gives("Turku", at("archives/snapshot.zip"));
        run(OK, "import", at("archives"), "--format", "dir");
        for (String source : List.of("log", "log.zip", "log.tar", "log/my shop.log.manifest")) {
            gives("Oulu", at(source));
        }
        for (String program : List.of("gzip", "zstd --rm -q", "lz4 --rm -qm", "bzip2")) {
            sh("rm -rf packed; cp -r log packed; " + program + " packed/*; " + program + " -c log.tar > tar.packed");
            sh("cp data/dump.rdb .; " + program + " -c dump.rdb > snapshot.packed; tar -cf log.tar log");
            gives("Oulu", at("packed"));
            gives("Oulu", at("tar.packed"));
            shell.input(Files.readAllBytes(directory.resolve("snapshot.packed")));
            gives("Turku", "-");
            sh("truncate -s -3 snapshot.packed; mv snapshot.packed short.rdb");
            isRefused(at("short.rdb"), "short.rdb", "Nothing was imported.");
        }

        sh("cp -r log xz; xz xz/*");
        isRefused(at("xz"), "'xz -d'");
        sh("xz -d xz/*");
        gives("Oulu", at("xz"));

        shell.input(Files.readAllBytes(directory.resolve("log.tar")));
        isRefused("-", "Save it in a file");
        sh("head -c 600 log.tar > short.tar");
        isRefused(at("short.tar"), "The tar file", "incomplete");
    }

    @Test
    @Follows({"To import the old state, add --format", "Import it alone, from a file, with --format aof."})
    void theBaseOfALogIsNotTheLog() throws Exception {
        copyDataDirectory();
        sh("cp data/appendonlydir/*.base.rdb renamed.rdb; cp renamed.rdb renamed.aof; mkdir part; cp renamed.rdb part;"
                + " cat data/appendonlydir/*.base.rdb data/appendonlydir/*.incr.aof > joined.rdb");
        String base = at("data/appendonlydir/appendonly.aof.2.base.rdb");
        for (String source : List.of(base, at("renamed.rdb"), at("renamed.aof"), at("part"))) {
            isRefused(source, "is only the base of a log", "Import the directory", "add --format rdb");
            gives("Turku", source, "--format", "rdb");
        }
        shell.input(Files.readAllBytes(Path.of(base)));
        isRefused("-", "is only the base of a log", "add --format rdb");
        gives("Turku", "-", "--format", "rdb");

        run(FAILED, "import", at("joined.rdb"), "--format", "rdb");
        assertThat(shell.err()).contains("so it is an AOF", "with --format aof");
        gives("Oulu", at("joined.rdb"), "--format", "aof");

        String increment = base.replace("base.rdb", "incr.aof");
        isRefused(increment, "only the latest changes", "Import the directory");
        gives("Oulu", at("data/appendonlydir"));
        gives("Oulu", base, increment, at("data/appendonlydir/appendonly.aof.manifest"));
        sh("rm data/appendonlydir/*.manifest");
        isRefused(at("data/appendonlydir"), "whose manifest is missing");
    }

    @Test
    @Follows("This --format leaves out ... Import a log with --format aof, and the snapshots of all shards")
    void aFormatSkipsNoOtherShardAndNoLaterWrite() throws Exception {
        copyDataDirectory();
        run(FAILED, "import", at("data/appendonlydir"), "--format", "rdb");
        assertThat(shell.err()).contains("2.incr.aof", "--leave-out files");
        gives("Turku", at("data/appendonlydir"), "--format", "rdb", "--leave-out", "files");
        gives("Oulu", at("data"), "--format", "aof");
        assertThat(shell.err()).contains("Reading the log", "Skipping", "dump.rdb");

        sh("mkdir -p shards/2; mv data shards/1");
        snapshot("shards/2/dump.rdb", List.of("other"));
        run(FAILED, "import", at("shards"), "--format", "aof", "--mirror", "--yes", "--replace-live-data");
        assertThat(shell.err()).contains("1 file: " + at("shards/2/dump.rdb"));
        run(OK, "import", at("shards"), "--format", "rdb", "--replace-live-data");
        assertThat(stored()).containsOnlyKeys("city", "other");
    }

    @Test
    void aLogThatACrashHasCutIsMendedByTheToolOfRedis() throws Exception {
        copyDataDirectory();
        sh("mv data/appendonlydir log; printf '*3\\r\\n$3\\r\\nSE' >> log/appendonly.aof.2.incr.aof");
        isRefused(at("log"), "is truncated", "redis-check-aof --fix");
        sh("echo y | redis-check-aof --fix log/appendonly.aof.2.incr.aof");
        gives("Oulu", at("log"));
    }

    @Test
    void aBaseOfCommandsIsNotTheLogEither() throws Exception {
        copyDataDirectory("aof-use-rdb-preamble no");
        String base = at("data/appendonlydir/appendonly.aof.2.base.aof");
        isRefused(base, "is only the base of a log", "add --format aof");
        gives("Turku", base, "--format", "aof");
    }

    @Test
    @Follows({
        "add --format aof. Otherwise add --format rdb.",
        "For the keys of Redis, add --format",
        "To store each file as a value, add --format",
        "has no file of Redis. Leave out --format."
    })
    void anAmbiguousSourceNamesTheFormatOfEachMeaning() throws Exception {
        copyDataDirectory();
        sh("tar -cf data.tar data; mkdir site; cp data/dump.rdb site; echo Hello > site/index.html");
        for (String source : List.of(at("data"), at("data.tar"))) {
            isRefused(source, "both a snapshot of Redis", "--format aof", "--format rdb");
            gives("Oulu", source, "--format", "aof");
            gives("Turku", source, "--format", "rdb");
        }
        isRefused(at("site"), "index.html", "add --format rdb", "add --format dir");
        gives("Turku", at("site"), "--format", "rdb");
        run(OK, "import", at("site"), "--format", "dir");
        assertThat(stored()).containsKeys("dump.rdb", "index.html");

        sh(Path.of(System.getProperty("java.home"), "bin", "jar") + " -cMf site.zip -C site .");
        isRefused(at("site.zip"), "add --format rdb", "add --format zip");
        gives("Turku", at("site.zip"), "--format", "rdb");
        run(OK, "import", at("site.zip"), "--format", "zip");
        assertThat(stored()).containsKeys("dump.rdb", "index.html");

        sh("rm site/dump.rdb; tar -cf site.tar site");
        isRefused(at("site.tar"), "Unpack it, and import the directory");
        run(FAILED, "import", at("site"), "--format", "rdb");
        assertThat(shell.err()).contains("Leave out --format.");
        run(OK, "import", at("site"));
        assertThat(stored()).containsOnlyKeys("index.html");
        run(USAGE, "import", at("site"), at("site.tar"));
    }

    @Test
    @Follows({"start a Redis on each log, send it SAVE"})
    void theLogsOfSeveralShardsGoThroughSnapshots() throws Exception {
        for (String key : List.of("a", "b")) {
            RedisAddress redis = startRedis(WITH_LOG);
            send(redis, "SET " + key + " 1");
            sh("mkdir -p logs/" + key + "; cp -r " + home(redis) + "/appendonlydir logs/" + key);
        }
        isRefused(at("logs"), "has 2 logs", "start a Redis on each log, send it SAVE");
        for (String key : List.of("a", "b")) {
            RedisAddress redis = startRedis("appendonly yes", "dir " + at("logs/" + key));
            await(redis, "INFO persistence", "loading:0");
            send(redis, "SAVE");
        }
        run(OK, "import", at("logs/a/dump.rdb"), at("logs/b/dump.rdb"));
        assertThat(stored()).containsOnlyKeys("a", "b");
    }

    @Test
    void anAddressNeedsNoScheme() throws Exception {
        RedisAddress redis = startRedis();
        send(redis, "SET city Turku");
        String place = "127.0.0.1:" + redis.port();
        for (String source :
                List.of("s3cret@" + place, "valkey://:s3cret@" + place, "default:s3cret@" + place + "/0")) {
            gives("Turku", source);
            assertThat(shell.err()).contains("redis://" + place).doesNotContain("s3cret");
        }
        shell.environment.put("REDISCLI_AUTH", "s3cret");
        gives("Turku", place);
        send(redis, "SELECT 1", "SET other 1");
        gives("Turku", place + "/0");

        run(USAGE, "import", "tcp://:s3cret@" + place);
        assertThat(shell.err()).contains("use redis://HOST:PORT").doesNotContain("s3cret");
        run(USAGE, "import", place, "s3cret@" + place);
        assertThat(shell.err()).contains("name one of its nodes").doesNotContain("s3cret");
        gives("Turku", "redis://" + place + "/0");
    }
}
