package dev.varve.cli.transfer;

import static dev.varve.cli.transfer.RuleSource.ODD;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import dev.varve.cli.ExitCode;
import dev.varve.cli.Main;
import dev.varve.cli.Shell;
import dev.varve.cli.transfer.RuleSource.Extra;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import dev.varve.storage.StoreOptions;
import dev.varve.testkit.Seeds;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisCluster;
import dev.varve.transfer.redis.RedisConnection;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * The exit code 0 of an import means that the target has everything that the source had, or that each thing left out
 * was named and allowed by an option. This tries each {@link RuleSource} with each {@link Ending} that it can have.
 *
 * <p>All cases take about six minutes. With {@link Seeds#stride}, it takes a part of them, and every ending of a
 * followed Redis. The property {@code varve.rule.only} selects cases by a pattern, such as {@code CSV.*SIG}. The
 * endings that begin with {@code STREAMS} exist only with Redis 8.2 or later.
 */
@Tag("proof")
@Timeout(600)
class SuccessRuleTest extends RedisFixture {

    enum Ending {
        END_OF_INPUT(_ -> true),
        SIGINT(_ -> true),
        SIGTERM(_ -> true),
        CLOSED_TERMINAL(_ -> true),
        SIGKILL(_ -> true),
        SOURCE_BREAKS_OFF(_ -> true),
        SOURCE_RESTARTS_EMPTY(RuleSource::isLive),
        SOURCE_TAKES_WRITES(source -> source.isLive() || source.format == SourceFormat.AOF),
        SOURCE_RESTARTS_OLDER(source -> source == RuleSource.FOLLOWED_REDIS),
        SOURCE_HIDES_INFO(source -> source.isLive() && !source.isFollowed()),
        REPLICA_IS_PROMOTED(source -> source.isLive() && !source.isCluster()),
        REPLICA_IS_SILENT(source -> source.isLive() && !source.isCluster()),
        REPLICA_LEAVES_BETWEEN_RUNS(source -> source.isLive() && !source.isCluster()),
        STREAMS_DIFFER(source -> source.isFollowed() && hasInexactStreams()),
        STREAMS_ARE_NOT_COMPARED(source -> source == RuleSource.FOLLOWED_REDIS && hasInexactStreams()),
        TRIM_IS_NOT_COMPARED(source -> source.format == SourceFormat.AOF),
        FUNCTIONS_ARE_UNLISTED(source -> source.isLive() && !source.isFollowed()),
        FILES_ARE_SKIPPED(source -> source == RuleSource.AOF_DIRECTORY),
        REPEATED_AFTER_SWITCH(RuleSource::isOfRedis),
        TARGET_IS_SLOW(source -> source.isLive() && !source.isCluster()),
        TARGET_DIES(_ -> true),
        TARGET_RESTARTS(_ -> true),
        TARGET_RESTARTS_EMPTY(_ -> true),
        TARGET_EVICTS(_ -> true),
        REFUSED_KEY(_ -> true),
        FORBIDDEN_KEY(source -> source.isLive() && !source.isFollowed()),
        /** Debian's Redis has no modules, and so no further types. */
        UNKNOWN_TYPE(source -> source == RuleSource.JSON || (source.isOfRedis() && !source.isLive())),
        LOST_LIBRARY(RuleSource::isOfRedis),
        MORE_THAN_KEYS(
                source -> source.isLive() ? !source.isCluster() : !source.isOfRedis() && source != RuleSource.JSON);

        @SuppressWarnings("ImmutableEnumChecker") // The lambdas have no state.
        private final Predicate<RuleSource> isPossible;

        Ending(Predicate<RuleSource> isPossible) {
            this.isPossible = isPossible;
        }
    }

    /** Each value begins with this, so the first write of an import trips the wire. */
    private static final String VALUE = "value-of-";

    /** More keys than an import reads ahead with one request in flight. So the first write comes before the end. */
    private static final int KEYS = 4500;

    private static final int VALUE_BYTES_MAX = 64 << 10;

    private record Run(int exitCode, String said) {}

    private interface Action {
        void run() throws Exception;
    }

    private final NavigableMap<String, String> data = new TreeMap<>();
    private final List<String> words = new ArrayList<>();
    private final List<Process> programs = new ArrayList<>();
    private RuleSource source = RuleSource.REDIS;
    private List<RedisAddress> masters = List.of();
    private List<Path> files = List.of();

    static Stream<Arguments> cases() {
        String only = ".*(" + System.getProperty("varve.rule.only", "") + ").*";
        int stride = Seeds.stride();
        List<Arguments> cases = new ArrayList<>();
        int count = 0;
        for (RuleSource source : RuleSource.values()) {
            for (Ending ending : Ending.values()) {
                boolean isTaken = count++ % stride == Seeds.offset(stride) || source == RuleSource.FOLLOWED_REDIS;
                if (isTaken && ending.isPossible.test(source) && (source + " " + ending).matches(only)) {
                    cases.add(Arguments.of(source, ending));
                }
            }
        }
        return cases.stream();
    }

    @ParameterizedTest(name = "{0} {1}")
    @MethodSource("cases")
    void successMeansThatNothingIsMissing(RuleSource kind, Ending ending) throws Throwable {
        source = kind;
        shell.environment.put("XDG_STATE_HOME", directory.resolve("state").toString());
        for (int i = 0; i < KEYS; i++) {
            data.put("key-" + i, VALUE + i);
        }
        Executable trial = switch (ending) {
            case END_OF_INPUT -> () -> succeeds(prepare().run());
            case SIGINT -> () -> signal("INT", source.isFollowed());
            case SIGTERM -> () -> signal("TERM", source.isFollowed());
            case CLOSED_TERMINAL -> () -> signal("HUP", false);
            case SIGKILL -> () -> signal("KILL", false);
            case SOURCE_BREAKS_OFF -> this::sourceBreaksOff;
            case SOURCE_RESTARTS_EMPTY -> this::sourceRestartsEmpty;
            case SOURCE_TAKES_WRITES -> this::sourceTakesWrites;
            case SOURCE_RESTARTS_OLDER -> this::sourceRestartsOlder;
            case SOURCE_HIDES_INFO -> this::sourceHidesInfo;
            case REPLICA_IS_PROMOTED -> this::replicaIsPromoted;
            case REPLICA_IS_SILENT -> this::replicaIsSilent;
            case REPLICA_LEAVES_BETWEEN_RUNS -> this::replicaLeavesBetweenRuns;
            case STREAMS_DIFFER -> this::streamsDiffer;
            case STREAMS_ARE_NOT_COMPARED -> this::streamsAreNotCompared;
            case TRIM_IS_NOT_COMPARED -> this::trimIsNotCompared;
            case FUNCTIONS_ARE_UNLISTED -> this::functionsAreUnlisted;
            case FILES_ARE_SKIPPED -> this::filesAreSkipped;
            case REPEATED_AFTER_SWITCH -> this::repeatedAfterSwitch;
            case TARGET_IS_SLOW -> this::targetIsSlow;
            case TARGET_DIES -> this::targetDies;
            case TARGET_RESTARTS -> () -> succeeds(prepare().runWith(VALUE, () -> restart("target")));
            case TARGET_RESTARTS_EMPTY -> () -> fails(prepare().runWith(VALUE, () -> restart("other")), "");
            case TARGET_EVICTS -> this::targetEvicts;
            case REFUSED_KEY -> this::refusedKey;
            case FORBIDDEN_KEY -> this::forbiddenKey;
            case UNKNOWN_TYPE -> () -> fails(prepare(Extra.UNKNOWN_TYPE).run(), "(?i)odd|line " + (KEYS + 1));
            case LOST_LIBRARY -> this::lostLibrary;
            case MORE_THAN_KEYS -> this::moreThanKeys;
        };
        trial.execute();
    }

    // ---- The rule ----

    private void succeeds(Run run) throws IOException {
        assertThat(run.exitCode).as(run.said).isEqualTo(ExitCode.OK);
        Map<String, String> target = new TreeMap<>();
        stored().forEach((key, entry) -> target.put(key, new String(entry.value(), UTF_8)));
        assertThat(target.equals(data))
                .as("the target has %d keys of %d after: %s", target.size(), data.size(), run.said)
                .isTrue();
    }

    /** @param named a pattern for the cause */
    private static void fails(Run run, String named) {
        assertThat(run.exitCode).as(run.said).isEqualTo(ExitCode.FAILED);
        assertThat(run.said).containsPattern(named).doesNotContain("The move is finished", "defect of the program");
    }

    /** The import names a loss in any case, and succeeds only with the option that its error names. */
    private void needsLeaveOut(String what, String named) throws Exception {
        Run refused = run();
        fails(refused, named);
        assertThat(refused.said).contains("add --leave-out " + what);
        Run allowed = run("--leave-out", what);
        succeeds(allowed);
        assertThat(allowed.said).containsPattern(named);
    }

    // ---- The endings ----

    /** A signal comes during the first write. Only those that finish a move let that write pass. */
    private void signal(String name, boolean finishes) throws Exception {
        prepare();
        CompletableFuture<Process> program = new CompletableFuture<>();
        Path output = directory.resolve("output");
        try (Tripwire wire = new Tripwire(server.httpAddress().getPort(), VALUE, () -> {
            new ProcessBuilder(
                            "sh", "-c", "kill -" + name + " " + program.join().pid())
                    .start()
                    .waitFor();
            if (!finishes) {
                program.join().waitFor();
                throw new Tripwire.Cut();
            }
        })) {
            program.complete(start(line(wire.url()), output));
            Run run = new Run(program.join().waitFor(), Files.readString(output));
            wire.awaitAction();
            if (finishes) {
                succeeds(run);
                return;
            }
            assertThat(run.exitCode).as(run.said).isGreaterThan(128);
            assertThat(run.said).doesNotContain("The move is finished");
            if (!name.equals("KILL")) {
                assertThat(run.said).containsIgnoringCase("the same command");
            }
            succeeds(run(line(wire.url())));
        }
    }

    private void sourceBreaksOff() throws Exception {
        prepare();
        if (source.isLive()) {
            words.addAll(List.of("--wait", "1s"));
            fails(runWith(VALUE, () -> masters.forEach(this::killRedis)), "Cannot");
        } else if (source == RuleSource.DIRECTORY) {
            fails(runWith(VALUE, () -> Files.delete(files.getFirst().resolve(data.lastKey()))), data.lastKey());
        } else {
            try (FileChannel file = FileChannel.open(lastFile(), StandardOpenOption.WRITE)) {
                file.truncate(file.size() - (source == RuleSource.RDBS_IN_TAR ? file.size() / 20 : 3));
            }
            fails(run(), "varve: ");
        }
    }

    private Path lastFile() {
        return source == RuleSource.AOF_DIRECTORY ? files.getFirst().resolve("log.aof.1.incr.aof") : files.getLast();
    }

    private void sourceRestartsEmpty() throws Exception {
        prepare();
        Run run = runWith(VALUE, () -> {
            for (RedisAddress master : masters) {
                restartRedis(master);
            }
        });
        fails(run, "restart|CLUSTERDOWN");
        assertThat(stored().keySet()).anyMatch(data::containsKey);
    }

    /** A move gets the writes up to its last step. */
    private void sourceTakesWrites() throws Exception {
        prepare();
        Executable write = source.isLive()
                ? () -> set(ODD, "late")
                : () -> Files.writeString(
                        lastFile(), RuleSource.command("SET", ODD, "late"), StandardOpenOption.APPEND);
        String moment = source.hasCommands() ? "finishing" : VALUE;
        fails(runWith(moment, write), "has (taken writes|grown)");
        if (source.hasCommands()) {
            words.addAll(List.of("--restart", "--mirror", "--yes", "--replace-live-data"));
        }
        data.put(ODD, "late");
        words.addAll(List.of("--leave-out", "writes"));
        Run allowed = runWith(moment, write);
        succeeds(allowed);
        assertThat(allowed.said).containsPattern("has (taken writes|grown)");
    }

    /** The snapshot lacks one key of many. The next runs must notice the restart too. */
    private void sourceRestartsOlder() throws Exception {
        prepare();
        RedisAddress redis = masters.getFirst();
        send(redis, "SAVE", "SET " + ODD + " late");
        String named = "was restarted, and may have lost writes.* 4,500 keys, and Varve has 4,501 keys";
        fails(run(line(url(server)), () -> restartRedis(redis)), named);
        assertThat(stored()).containsKey(ODD);
        needsLeaveOut("lost", named);
    }

    private void sourceHidesInfo() throws Exception {
        prepare();
        for (RedisAddress master : masters) {
            send(master, "ACL SETUSER app on >s3cret ~* +@all -info");
        }
        words.set(0, as("app", masters.getFirst()));
        needsLeaveOut("writes", "cannot tell whether .* has taken writes");
        if (!source.isCluster()) {
            send(masters.getFirst(), "SELECT 3", "SET " + ODD + " 1");
            words.addAll(List.of("--leave-out", "writes"));
            needsLeaveOut("databases", "1 key in database 3");
        }
    }

    private void replicaIsPromoted() throws Exception {
        RedisAddress replica = startReplicaOf(prepare().masters.getFirst());
        String place = "127.0.0.1:" + replica.port();
        Run run = runWith(VALUE, () -> promote(replica));
        fails(run, "has lost 1 replica.*--ask-replica " + place + ".*--leave-out replicas");
        fails(run(), "has lost 1 replica");
        fails(run("--ask-replica", place), place + " of .* was promoted, and has taken writes.*--leave-out writes");
        words.set(0, as("", replica));
        data.put(ODD, "late");
        succeeds(run());
    }

    private void promote(RedisAddress replica) throws Exception {
        send(replica, "REPLICAOF NO ONE", "SET " + ODD + " late");
        awaitDeparture(replica, masters.getFirst());
    }

    private void replicaIsSilent() throws Exception {
        RedisAddress replica = startReplicaOf(prepare().masters.getFirst());
        words.addAll(List.of("--ask-replica", "127.0.0.1:" + replica.port()));
        String named = replica.port() + " of .* has left, and does not answer";
        Run run = runWith(VALUE, () -> {
            killRedis(replica);
            awaitDeparture(replica, masters.getFirst());
        });
        fails(run, named);
        needsLeaveOut("replicas", named);
        succeeds(run("--mirror", "--yes", "--replace-live-data")); // A success forgets the replica.
    }

    /** The first run fails before its end. The second promotion drops the replication id of the source. */
    private void replicaLeavesBetweenRuns() throws Exception {
        RedisAddress replica = startReplicaOf(prepare().masters.getFirst());
        set(ODD, "x".repeat(VALUE_BYTES_MAX + 1));
        fails(run(), "'odd'");
        send(masters.getFirst(), "DEL " + ODD);
        promote(replica);
        send(replica, "REPLICAOF 127.0.0.1 " + replica.port(), "REPLICAOF NO ONE");
        words.addAll(List.of("--ask-replica", "127.0.0.1:" + replica.port()));
        needsLeaveOut("writes", replica.port() + " of .* is a master now");
    }

    /** Returns an action that Redis does not replicate: it removes the reference to an entry that is gone. */
    private Action prepareStream() throws Exception {
        RedisAddress master = prepare().masterOf("s");
        send(master, "XADD s 1-1 f 1", "XGROUP CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >", "XDEL s 1-1");
        return () -> send(master, "XDELEX s DELREF IDS 1 1-1");
    }

    private void streamsDiffer() throws Exception {
        Action inexact = prepareStream();
        fails(run(line(url(server)), inexact), "1 stream differs");
        streamNeedsLeaveOut("1 stream differs");
    }

    private void streamsAreNotCompared() throws Exception {
        Action inexact = prepareStream();
        words.addAll(List.of("--leave-out", "writes"));
        String named = "streams may differ. They cannot be compared";
        try (RedisConnection redis = connect(masterOf("key-1"))) {
            // The import asks through this wire, so a write precedes each look at the counts.
            try (Tripwire wire = new Tripwire(
                    masters.getFirst().port(), "commandstats", () -> redis.call("SET", "key-1", VALUE + 1))) {
                words.set(0, wire.repeating().url().replace("http://", "redis://:s3cret@"));
                fails(run(line(url(server)), inexact), named);
                streamNeedsLeaveOut(named);
            }
        }
    }

    private void trimIsNotCompared() throws Exception {
        String trim = RuleSource.command("XADD", "s", "ACKED", "MAXLEN", "5", "1-1", "f", "1");
        Files.writeString(prepare().lastFile(), trim, StandardOpenOption.APPEND);
        streamNeedsLeaveOut("XADD of 's' has ACKED and MAXLEN");
    }

    /** The {@link #data} have only strings, so the stream is deleted before they are compared. */
    private void streamNeedsLeaveOut(String named) throws Exception {
        fails(run(), named + ".*add --leave-out trimmed");
        Run allowed = run("--leave-out", "trimmed");
        assertThat(allowed.said).containsPattern(named);
        assertThat(call(varve(), "DEL s")).isEqualTo("1");
        succeeds(allowed);
    }

    private void functionsAreUnlisted() throws Exception {
        prepare(Extra.LIBRARY);
        for (RedisAddress master : masters) {
            send(master, "ACL SETUSER app on >s3cret ~* +@all -function");
        }
        words.set(0, as("app", masters.getFirst()));
        needsLeaveOut("functions", "The functions cannot be read");
        assertThat(run("--verify").exitCode).isEqualTo(ExitCode.FAILED);
        succeeds(run("--verify", "--leave-out", "functions"));
    }

    private void filesAreSkipped() throws Exception {
        prepare();
        Run ofBase = run("--format", "rdb", "--mirror", "--yes");
        fails(ofBase, "leaves out 1 file: .*incr.aof.*--leave-out files");
        Path shard = Files.createDirectory(directory.resolve("other-shard"));
        words.add(RuleSource.RDB
                .write(shard, new TreeMap<>(Map.of(ODD, "1")), Set.of())
                .getFirst()
                .toString());
        words.addAll(List.of("--format", "aof"));
        needsLeaveOut("files", "leaves out 1 file: .*other-shard/dump.rdb");
    }

    private void repeatedAfterSwitch() throws Exception {
        prepare();
        words.addAll(List.of("--mirror", "--yes"));
        succeeds(run());
        send(varve(), "MSET key-1 live new live");
        fails(run(), "has finished here.*add --replace-live-data");
        assertThat(call(varve(), "GET key-1") + call(varve(), "GET new")).isEqualTo("livelive");
        succeeds(run("--replace-live-data"));
    }

    /** Each write with a time to live is slow. The list has two parts. */
    private void targetIsSlow() throws Exception {
        long deadline = 4_000_000_000_000L;
        prepare();
        eval(masters.getFirst(), "for i = 1, 1200 do redis.call('RPUSH', 'list', i) end");
        send(masters.getFirst(), "PEXPIREAT list " + deadline, "PEXPIREAT key-1 " + deadline);
        Run run = runSlowly();
        assertThat(call(varve(), "LLEN list")).as(run.said).isEqualTo("1200");
        for (String key : List.of("key-1", "list")) {
            assertThat(Long.parseLong(call(varve(), "PEXPIRETIME " + key)))
                    .as(key)
                    .isCloseTo(deadline, within(2500L));
        }
        send(masters.getFirst(), "DEL list");
        send(varve(), "DEL list");
        succeeds(run);
        if (!source.isFollowed()) {
            server.close();
            server = VarveServer.start(options("without-port").resp(null).build());
            fails(runSlowly(), "1 key may expire up to .* late.*no port for Redis clients.*--leave-out deadlines");
        }
    }

    private Run runSlowly() throws Exception {
        try (Tripwire wire = new Tripwire(server.httpAddress().getPort(), "ttl", () -> Thread.sleep(2600))) {
            return run(line(wire.repeating().url()));
        }
    }

    private void targetDies() throws Exception {
        prepare();
        ServerOptions same = sameAddresses("target");
        try (Tripwire wire = new Tripwire(server.httpAddress().getPort(), VALUE, () -> server.close())) {
            fails(run(line(wire.url(), "--wait", "1s")), "(?i)the same command");
            wire.awaitAction();
            server = VarveServer.start(same);
            succeeds(run(line(wire.url())));
        }
    }

    private void targetEvicts() throws Exception {
        run(ExitCode.OK, "quota", "set", "key-", "--max", "1MiB", "--when-full", "evict");
        data.replaceAll((_, value) -> value + "x".repeat(300));
        fails(prepare().run(), "The quota of 'key-'");
        if (!source.hasCommands()) {
            Run allowed = run("--leave-out", "evicted");
            assertThat(allowed.exitCode).as(allowed.said).isEqualTo(ExitCode.OK);
            assertThat(allowed.said).contains("The quota of 'key-'");
            run(ExitCode.OK, "quota", "set", "key-", "--max", "100MiB", "--when-full", "evict");
            succeeds(run());
        }
    }

    private void refusedKey() throws Exception {
        data.put(ODD, "x".repeat(VALUE_BYTES_MAX + 1));
        fails(prepare().run(), "'odd'");
        if (!source.hasCommands()) {
            fails(run("--keep-going"), "'odd'");
            assertThat(stored()).hasSize(KEYS);
        }
    }

    private void forbiddenKey() throws Exception {
        prepare();
        set(ODD, "hidden");
        for (RedisAddress master : masters) {
            send(master, "ACL SETUSER app on >s3cret ~key-* +@all");
        }
        words.set(0, as("app", masters.getFirst()));
        fails(run(), "'odd'.*--match");
        succeeds(run("--match", "key-*"));
    }

    private void lostLibrary() throws Exception {
        prepare(Extra.LIBRARY);
        becomeUserOf("");
        if (source.hasCommands()) {
            fails(run(), "admin");
            return;
        }
        fails(run(), "'odd'.*--leave-out functions");
        Run allowed = run("--leave-out", "functions");
        assertThat(allowed.said).contains("'odd'");
        succeeds(allowed);
    }

    private void moreThanKeys() throws Exception {
        prepare(Extra.NO_KEY);
        switch (source) {
            case ETCD -> needsLeaveOut("leases", "have a lease");
            case CSV -> needsLeaveOut("columns", ODD);
            case DIRECTORY, ZIP -> needsLeaveOut("links", "'odd'");
            default -> needsLeaveOut("databases", "database.* 1 key|1 key in database");
        }
    }

    // ---- Sources and targets ----

    @Override
    ServerOptions.Builder options(String name) {
        return super.options(name)
                .store(StoreOptions.defaults().withMaxValueBytes(VALUE_BYTES_MAX))
                .maxStringBytes(VALUE_BYTES_MAX);
    }

    private ServerOptions sameAddresses(String name) {
        return options(name)
                .http("127.0.0.1", server.httpAddress().getPort())
                .resp(new ClusterSettings.Address("127.0.0.1", varve().port()))
                .build();
    }

    private void restart(String name) {
        ServerOptions next = sameAddresses(name);
        server.close();
        server = VarveServer.start(next);
    }

    /** Creates the source with the {@link #data}, and the {@link #words} that import it. */
    private SuccessRuleTest prepare(Extra... more) throws Exception {
        Set<Extra> extras = EnumSet.noneOf(Extra.class);
        extras.addAll(List.of(more));
        if (!source.isLive()) {
            files = source.write(Files.createDirectory(directory.resolve("source")), data, extras);
            files.forEach(file -> words.add(file.toString()));
            return this;
        }
        masters = source.isCluster() ? startCluster() : List.of(startRedis());
        for (RedisAddress master : masters) {
            try (RedisConnection redis = connect(master)) {
                redis.call("CONFIG", "SET", "repl-diskless-sync-delay", "0");
                for (Map.Entry<String, String> entry : data.entrySet()) {
                    if (masterOf(entry.getKey()).equals(master)) {
                        redis.call("SET", entry.getKey(), entry.getValue());
                    }
                }
            }
            if (extras.contains(Extra.LIBRARY)) {
                loadLibrary(master, RuleSource.LIBRARY);
            }
            if (extras.contains(Extra.NO_KEY)) {
                send(master, "SELECT 3", "SET " + ODD + " 1");
            }
        }
        words.add(as("", masters.getFirst()));
        if (source.isFollowed()) {
            words.add("--follow");
        }
        return this;
    }

    private RedisAddress masterOf(String key) {
        return RedisCluster.slot(key.getBytes(UTF_8)) <= 8000 ? masters.getFirst() : masters.getLast();
    }

    private void set(String key, String value) throws Exception {
        send(masterOf(key), "SET " + key + " " + value);
    }

    // ---- Imports ----

    private List<String> line(String url, String... options) {
        List<String> line = new ArrayList<>(List.of("import", "--url", url, "--parallel", "1"));
        line.addAll(words);
        line.addAll(List.of(options));
        return line;
    }

    private Run run(String... options) throws Exception {
        return run(line(url(server), options));
    }

    /** Runs the import, and an action before its first request with a text. */
    private Run runWith(String text, Executable action) throws Exception {
        try (Tripwire wire = new Tripwire(server.httpAddress().getPort(), text, action)) {
            Run run = run(line(wire.url()));
            wire.awaitAction();
            return run;
        }
    }

    /** Runs an import in this process. When it shows a lag, an interrupt stands for Ctrl-C. */
    private Run run(List<String> line) throws Exception {
        return run(line, () -> {});
    }

    /** @param whileFollowing runs before the interrupt */
    private Run run(List<String> line, Action whileFollowing) throws Exception {
        Shell own = new Shell();
        own.environment.putAll(shell.environment);
        FutureTask<Integer> exitCode = new FutureTask<>(() -> own.run(line.toArray(String[]::new)));
        Thread thread = Thread.ofPlatform().daemon().start(exitCode);
        while (!thread.join(Duration.ofMillis(20))) {
            if (own.err().contains("Following: ")) {
                whileFollowing.run();
                thread.interrupt();
                break;
            }
        }
        return new Run(exitCode.get(), own.err());
    }

    /** A shell lets its background jobs ignore some signals, and their children inherit that. */
    private Process start(List<String> line, Path output) throws IOException {
        List<String> command = new ArrayList<>(List.of("env", "--default-signal=INT,HUP"));
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(List.of("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "--enable-native-access=ALL-UNNAMED"));
        command.addAll(List.of("-cp", System.getProperty("java.class.path"), Main.class.getName()));
        command.addAll(line);
        ProcessBuilder builder =
                new ProcessBuilder(command).redirectErrorStream(true).redirectOutput(output.toFile());
        builder.environment().keySet().removeIf(name -> name.startsWith("VARVE_"));
        builder.environment().putAll(shell.environment);
        programs.add(builder.start());
        return programs.getLast();
    }

    @AfterEach
    void endPrograms() {
        programs.forEach(Process::destroyForcibly);
    }
}
