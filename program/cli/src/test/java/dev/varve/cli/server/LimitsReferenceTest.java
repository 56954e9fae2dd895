package dev.varve.cli.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.Console;
import dev.varve.http.CoreServer;
import dev.varve.http.net.ConnectionLimit;
import dev.varve.http.net.RequestMemory;
import dev.varve.http.options.ServerOptions;
import dev.varve.http.options.Timeouts;
import dev.varve.http.routes.HttpListener;
import dev.varve.sequencer.SequencerLimits;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.service.SizeLimits;
import dev.varve.sharding.protocol.LockMemory;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import dev.varve.testkit.Checkout;
import dev.varve.testkit.GoldenFile;
import dev.varve.testkit.Markdown;
import java.io.IOException;
import java.io.InputStream;
import java.lang.reflect.Constructor;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;

/**
 * Generates docs/reference/limits.md from the constants of the code, and from the defaults of the server. It reads
 * private constants by reflection, so that no class has to publish one for the sake of the page.
 */
class LimitsReferenceTest {

    private static final String INTRODUCTION = """
            # Table of limits

            This page lists the limits of a server with default options. The manual's [page on limits](../manual/limits.md)
            explains the few that most programs can meet. Unless a row says otherwise, a Redis client gets `-ERR` in place of
            400 and 413, and `-LOADING` in place of 503.
            """;

    private static final long KIB = 1 << 10;
    private static final long MIB = 1 << 20;
    private static final long GIB = 1 << 30;

    private static final String ERROR = "An error";
    private static final String NONE = "";

    /** An error message that gets its limit from a constant. */
    private static final Pattern NAMED_LIMIT = Pattern.compile("limit is \"\\s*\\+\\s*(\\w+\\.)?([A-Z][A-Z_]+)\\b");

    private final ServerOptions defaults = plan().options();
    private final List<Budget> budgets = LongStream.of(256 * MIB, 512 * MIB, GIB, 2 * GIB, 4 * GIB)
            .mapToObj(Budget::of)
            .toList();

    /** The constants that the page shows, as {@code CLASS.NAME}. */
    private final Set<String> shown = new HashSet<>();

    private final StringBuilder page = new StringBuilder(INTRODUCTION);

    /** A server with a value of {@code --memory}, and with the heap that the launcher gives it. */
    private record Budget(long memoryBytes, long heapBytes, ServerOptions options) {

        static Budget of(long memoryBytes) {
            PlannedServer plan = plan("--memory=" + memoryBytes);
            long heapBytes = plan.heapBytes();
            // The plan's own limit for values also depends on the heap of this test.
            ServerOptions options = ServerOptions.builder(plan.options().data())
                    .store(plan.options().store())
                    .requestMemoryBytes(plan.options().requestMemoryBytes())
                    .maxConnections(plan.options().maxConnections())
                    .maxValueBytes(ValueLimits.defaultValueBytes(heapBytes))
                    .build();
            return new Budget(memoryBytes, heapBytes, options);
        }

        Allocator allocator() {
            try {
                Method method = CoreServer.class.getDeclaredMethod("allocator", ServerOptions.class, long.class);
                method.setAccessible(true);
                return (Allocator) method.invoke(null, options, heapBytes);
            } catch (ReflectiveOperationException e) {
                throw new LinkageError(e.getMessage(), e);
            }
        }

        int connections(boolean hasTls) {
            try {
                Constructor<ConnectionLimit> constructor =
                        ConnectionLimit.class.getDeclaredConstructor(int.class, boolean.class, Allocator.class);
                constructor.setAccessible(true);
                return constructor
                        .newInstance(options.maxConnections(), hasTls, allocator())
                        .max();
            } catch (ReflectiveOperationException e) {
                throw new LinkageError(e.getMessage(), e);
            }
        }

        RequestMemory requests() {
            long largestBytes = HttpListener.bodyBytesMax(SizeLimits.of(options.store(), options.valueLimits()));
            return new RequestMemory(options.requestMemoryBytes(), largestBytes, allocator());
        }
    }

    private static Console console() {
        return new Console(InputStream.nullInputStream(), System.out, System.err, false, Map.of(), Ticker.system());
    }

    private static PlannedServer plan(String... arguments) {
        return PlannedServer.of(console(), List.of(arguments));
    }

    /** Returns a constant by its name below {@code dev.varve}, such as {@code redis.Glob.BYTES_MAX}. */
    private Object constant(String name) {
        int dot = name.lastIndexOf('.');
        try {
            Class<?> type = Class.forName("dev.varve." + name.substring(0, dot));
            Field field = type.getDeclaredField(name.substring(dot + 1));
            field.setAccessible(true);
            shown.add(type.getSimpleName() + "." + field.getName());
            return field.get(null);
        } catch (ReflectiveOperationException e) {
            throw new LinkageError(name, e);
        }
    }

    private long number(String name) {
        return ((Number) constant(name)).longValue();
    }

    private String count(String name) {
        return count(number(name));
    }

    private static String count(long number) {
        return String.format(Locale.ROOT, "%,d", number);
    }

    private String size(String name) {
        return size(number(name));
    }

    /** Returns a size exactly, in the largest unit that divides it. */
    private static String size(long bytes) {
        if (bytes % MIB == 0) {
            return bytes % GIB == 0 ? count(bytes / GIB) + " GiB" : count(bytes / MIB) + " MiB";
        }
        return bytes % KIB == 0 ? count(bytes / KIB) + " KiB" : count(bytes) + " bytes";
    }

    private static String time(Duration time) {
        long seconds = time.toSeconds();
        if (seconds % 3600 == 0) {
            return time.toHours() + " h";
        }
        return seconds % 60 == 0 ? time.toMinutes() + " min" : seconds + " s";
    }

    private void section(String heading, String text) {
        page.append("\n## " + heading + "\n").append(text.isEmpty() ? "" : Markdown.paragraph(text));
        page.append("\n| what | limit | beyond it | option |\n| --- | --- | --- | --- |\n");
    }

    private void row(String what, String limit, String beyond, String option) {
        page.append(Markdown.row(what, limit, beyond, Markdown.escape(option)));
    }

    private void row(String what, String limit, String beyond) {
        row(what, limit, beyond, NONE);
    }

    private void budgetRow(String what, Function<Budget, String> cell) {
        page.append(Markdown.row(
                Stream.concat(Stream.of(what), budgets.stream().map(cell)).toArray(String[]::new)));
    }

    private void budgetSizes(String what, Function<Budget, Number> bytes) {
        budgetRow(what, budget -> count(bytes.apply(budget).longValue() / MIB) + " MiB");
    }

    private void byMemory() {
        page.append("\n## By memory\n");
        page.append(Markdown.paragraph("These sizes follow `--memory`, and are rounded down. For a server without that"
                + " option, choose the column by its heap, which is usually a quarter of the machine."));
        page.append('\n');
        budgetRow("`--memory`", budget -> size(budget.memoryBytes()));
        page.append("| --- |" + " --- |".repeat(budgets.size()) + "\n");
        budgetSizes("the heap", Budget::heapBytes);
        budgetSizes(
                "the cache of a single server",
                budget -> budget.options().store().cacheBytes());
        budgetSizes(
                "the cache of a node of a cluster",
                budget -> ServeCommand.storeOf(budget.memoryBytes(), true, StoreOptions.defaults())
                        .cacheBytes());
        budgetSizes("the *value limit*", budget -> budget.options().maxValueBytes());
        budgetSizes(
                "the *share* of a Redis connection", budget -> budget.requests().shareBytes());
        budgetSizes(
                "the arguments and the reply of one Redis command together",
                budget -> budget.requests().commandBytes());
        budgetSizes(
                "the stored values that one write reads, computes or returns, each",
                budget -> budget.options().valueLimits().usedBytesMax());
        budgetSizes("the keys and changes of a script or transaction", this::runBytes);
        budgetSizes(
                "the memory for all uploads and downloads",
                budget -> budget.allocator().sureBytes(Purpose.TRANSFER));
        budgetSizes(
                "the records of the store's files",
                budget -> budget.heapBytes() / number("storage.maintenance.MetadataBudget.HEAP_DIVISOR"));
        budgetRow("connections", budget -> count(budget.connections(false)));
        budgetRow("connections with TLS", budget -> count(budget.connections(true)));
        budgetRow(
                "replicas of shards",
                budget -> count(Math.min(
                        budget.heapBytes() / number("storage.engine.NodeResources.HEAP_BYTES_OF_A_REPLICA"),
                        number("storage.engine.NodeResources.REPLICAS_MAX"))));
        budgetSizes(
                "the changes of a write across shards",
                budget -> budget.heapBytes() / number("sharding.leader.Slices.HEAP_COPIES"));
        budgetRow(
                "keys of 16 bytes in a command across shards",
                budget -> count(LockMemory.ofHeap(budget.heapBytes()).bytesMax() / LockMemory.bytesOf(new byte[16])));
    }

    /** Follows {@code SequencerMemory} and {@code ValueMemory.runBytesMax}, which need an open store. */
    private long runBytes(Budget budget) {
        ValueLimits limits = budget.options().valueLimits();
        long spareBytes =
                budget.heapBytes() - number("sequencer.SequencerMemory.REQUEST_COPIES") * limits.writeBytesMax();
        return Math.clamp(
                spareBytes / number("sequencer.SequencerMemory.LARGE_DIVISOR"),
                2L * limits.usedBytesMax(),
                number("sequencer.ValueMemory.LARGE_BYTES_MAX"));
    }

    private void sizes() {
        StoreOptions store = defaults.store();
        String valueBound = size(StoreOptions.VALUE_BYTES_BOUND);
        section(
                "Sizes",
                "In a Redis database other than 0, a key includes its prefix, such as `@redis-db/3/`. An embedded store"
                        + " takes keys of " + size(StoreOptions.defaults().maxKeyBytes()) + " and values of "
                        + size(StoreOptions.defaults().maxValueBytes()) + ", unless its `StoreOptions` allow more.");
        row(
                "the key of a string",
                size(store.maxKeyBytes()),
                "413",
                "--max-key-bytes, up to " + size("service.SizeLimits.KEY_BYTES_BOUND"));
        row("the key of a collection, or of a string in chunks", size("storage.format.RowKeys.KEY_BYTES_MAX"), "413");
        row(
                "a key that expires, with the highest `--max-key-bytes`",
                size("storage.BatchEncoder.LONGEST_EXPIRING_KEY"),
                "413");
        row(
                "a string or bitmap",
                size(defaults.maxStringBytes()),
                "413",
                "--max-string-bytes, up to " + size(ServerOptions.STRING_BYTES_BOUND));
        row(
                "a string that a put or `SET` stores in one piece",
                size("service.uploads.UploadSizes.PLAIN_BYTES_MAX"),
                "It is stored in chunks");
        row(
                "any other value, such as that of a hash's field",
                "the [value limit](#by-memory)",
                "413",
                "--memory, or --max-value-bytes, up to " + valueBound);
        row(
                "a batch: its keys, its values, and " + size(StoreOptions.CHANGE_BYTES)
                        + " for each change and condition",
                size(store.maxBatchBytes()) + ", or one value of the value limit",
                "413",
                "--max-batch-bytes, up to " + valueBound);
        row(
                "the memory for the entries of a batch, at 200 to 600 bytes each",
                "a third of the heap",
                "413",
                "--memory");
        row("the conditions of a batch, or the keys of `WATCH`", count("service.SizeLimits.CONDITIONS_MAX"), "413");
        row(
                "the deleted ranges of a batch, and the ranges of its conditions",
                count("http.routes.BatchBuilder.RANGES_MAX") + " each",
                "413");
        row("the items of collections in a batch", count("http.routes.BatchBuilder.ITEMS_MAX"), "413");
        row(
                "the increments of a batch with an `Idempotency-Key`",
                count("sequencer.PendingCommand.REMEMBERED_COUNTERS_MAX"),
                "400");
        row(
                "`POST /v1/read`",
                count("protocol.ReadJson.KEYS_MAX") + " keys, " + count("protocol.ReadJson.RANGES_MAX")
                        + " ranges, and a body of " + size("protocol.ReadJson.BODY_BYTES_MAX"),
                ERROR);
        row("the header lines of a request", count("http.routes.RequestDecoder.HEADER_LINES_MAX"), "431");
    }

    private void redis() {
        String share = "the [share](#by-memory)";
        section("Redis clients", "Each argument of a command counts with about 200 bytes more than its length.");
        row(
                "the arguments of a command, apart from a long string of `SET`",
                "1 MiB more than the value limit or a batch, whichever is larger",
                ERROR,
                "--memory, --max-value-bytes");
        row(
                "the arguments of a transaction or `MSET`",
                "the row above, or twice the value limit, and at most " + share,
                ERROR,
                "--memory");
        row("the reply to a read, such as `SMEMBERS` or `KEYS`", share, "An error. Use a scan", "--memory");
        row(
                "the unread replies of a pipeline",
                share,
                "If the client reads nothing for two seconds, its other commands fail, and the connection is closed",
                "--memory");
        row(
                "a string that is set by a script, a transaction, `MSET` or `GETSET`, or copied by `DUMP`",
                "the value limit. For `DUMP`, also half of the share",
                ERROR,
                "--memory");
        row(
                "a long string that is read by `MGET`, `GETDEL`, `GETEX` or a script",
                "about a sixth of the heap",
                "An error. Use `GET`",
                "--memory");
        row(
                "the Lua memory of a script",
                "a quarter of the heap, from " + size("redis.script.Scripts.DEFAULT_MEMORY_BYTES_MIN") + " to "
                        + size("redis.script.Scripts.DEFAULT_MEMORY_BYTES_MAX") + ", and at most a third of the heap",
                ERROR,
                "--script-memory-limit");
        row(
                "the keys and changes of a script or transaction",
                "[by memory](#by-memory). Large values count twice",
                ERROR,
                "--memory");
        row(
                "the stored values that one write reads, computes or returns, as in `BITOP` or `LPOP`",
                "[by memory](#by-memory)",
                ERROR,
                "--memory, --max-value-bytes");
        row("the depth of calls in Lua", count("lua.Frame.DEPTH_MAX"), ERROR);
        row("the captures of a Lua pattern", count("lua.library.PatternMatcher.CAPTURES_MAX"), ERROR);
        row("the depth of JSON in `cjson`", count("redis.script.JsonLibrary.DEPTH_MAX"), ERROR);
        row(
                "the cache of scripts",
                size("redis.script.Scripts.CACHE_BYTES") + ", and at most 1/16 of the heap",
                "Scripts are evicted");
        row("all libraries of functions together", size("sequencer.functions.Libraries.BYTES_MAX"), ERROR);
        row("the name of a library or function", size("redis.script.Registry.NAME_LENGTH_MAX"), ERROR);
        row(
                "the keys that scans visit again in one transaction or script",
                count("sequencer.operations.ScanLimit.REPEATED_KEYS_MAX")
                        + " more than they have visited for the first time",
                ERROR);
        row(
                "the memory for the cursors of `SCAN` on a node",
                size("replication.scans.ScanCursors.BYTES_MAX"),
                "The user with the most cursors loses the oldest, which then gets `invalid cursor`");
        row("a pattern", size("redis.Glob.BYTES_MAX"), ERROR);
        row("the text of a score", size("redis.Doubles.CHARACTERS_MAX"), ERROR);
        row(
                "the memory of one user's blocked commands and subscriptions",
                "a quarter of the memory for large requests",
                "An error, or `-LOADING` if other users hold the memory",
                "--memory");
        row("the keys of a blocking command", count("redis.Demand.KEYS_MAX"), ERROR);
        row("the name or pattern of a channel", size("redis.Publishing.CHANNEL_BYTES_MAX"), ERROR);
        row(
                "the patterns to which one user subscribes, each from its first wildcard on",
                size("redisserver.waits.Channels.WEIGHT_MAX"),
                ERROR);
        row(
                "a published message, or all messages of a script or transaction",
                size(defaults.store().maxBatchBytes()),
                ERROR,
                "--max-batch-bytes");
        row(
                "the unread messages of a subscriber",
                size("redisserver.resp.SubscribedClient.BEHIND_BYTES_MAX"),
                "It is disconnected");
        row("the unread lines of `MONITOR`", size("redisserver.resp.Monitors.BEHIND_BYTES_MAX"), "It is disconnected");
        row(
                "the prefixes of `CLIENT TRACKING`",
                count("redisserver.resp.TrackingOptions.PREFIXES_MAX") + ", each of at most "
                        + size("redisserver.waits.Tracking.PREFIX_BYTES_MAX"),
                ERROR);
        row(
                "the arguments of `CLIENT LIST` and `CLIENT KILL`",
                count("redisserver.resp.ClientQuestion.ARGUMENTS_MAX"),
                ERROR);
        row("the reply to `CLIENT LIST`, for each node", size("redisserver.resp.Clients.LIST_BYTES_MAX"), ERROR);
        row("a client's name or library, or a value of `CONFIG SET`", size("redis.Arguments.KEPT_BYTES_MAX"), ERROR);
        row("the patterns of `CONFIG GET` together", size("redisserver.resp.Configuration.PATTERN_BYTES_MAX"), ERROR);
        row("the pattern of `FUNCTION LIST`", size("redisserver.resp.FunctionCommands.PATTERN_BYTES_MAX"), ERROR);
        row("the pattern of `COMMAND LIST`", size("redisserver.resp.CommandDescriptions.PATTERN_BYTES_MAX"), ERROR);
        row("the names in `COMMAND INFO`", count("redisserver.resp.CommandDescriptions.NAMES_MAX"), ERROR);
        row("the key of `CLUSTER KEYSLOT`", size("redisserver.resp.ClusterProtocol.KEY_BYTES_MAX"), ERROR);
        row(
                "the commands about the server in one transaction, such as `INFO` and `CONFIG`",
                count("redisserver.resp.CommandQueue.SURVEYS_MAX"),
                ERROR);
        row(
                "the reply to `ACL` or `FUNCTION` in a transaction",
                size("redisserver.resp.CommandQueue.DESCRIPTION_BYTES"),
                ERROR);
        row(
                "an inline command",
                size("redisserver.resp.CommandDecoder.LINE_BYTES_MAX"),
                "An error, and the connection is closed");
    }

    private void times() {
        Timeouts timeouts = defaults.timeouts();
        String closed = "The connection is closed";
        section(
                "Times",
                "A Redis command must arrive within the times of an HTTP request. An idle Redis connection stays open.");
        row(
                "the start of an answer",
                time(timeouts.request()),
                "503, or 504 if a write may have been applied",
                "--request-timeout, or the parameter `timeout`, up to "
                        + time((Duration) constant("protocol.ParameterText.TIMEOUT_MAX")));
        row(
                "the head of a request, or the login of a Redis client",
                time(timeouts.header()),
                "408, and the connection is closed");
        row(
                "a body",
                time(timeouts.body()) + ", and then " + size(Timeouts.BODY_BYTES_PER_SECOND_MIN)
                        + " a second, without a longer pause",
                "408");
        row("a client that reads nothing of its answer", time(timeouts.write()), "The connection is reset");
        row("an idle HTTP connection", time(timeouts.idle()), closed, "--idle-timeout");
        row(
                "a silent client, before TCP keepalive probes it",
                count("http.net.Port.KEEPALIVE_SECONDS") + " s",
                closed + " if the probes get no answer");
        row(
                "a range or download whose data are overwritten meanwhile",
                time(defaults.store().snapshotAge()),
                closed,
                "--snapshot-age");
        row(
                "the processor time of a script",
                time(defaults.respOptions().scriptTimeLimit()) + ", and "
                        + count("redis.script.RunLimits.WAIT_SECONDS_MAX") + " s more for waiting",
                "An error, and nothing is written",
                "--script-time-limit");
        row(
                "a Redis write of less than a batch, such as `SINTERSTORE` of large sets",
                count("sequencer.RunBudget.COMPUTE_SECONDS_MAX") + " s of computing, and "
                        + count("sequencer.RunBudget.READ_SECONDS_MAX") + " s more for reading",
                ERROR);
    }

    private void load() {
        section("Load", NONE);
        row(
                "connections",
                count(defaults.maxConnections()) + ", or fewer with [little memory](#by-memory) or a low `ulimit -n`",
                "503",
                "--max-connections");
        row(
                "the unanswered requests of one HTTP connection",
                count("http.net.Connection.PIPELINE_DEPTH") + ", or " + size("http.net.Connection.PIPELINE_BYTES_MAX"),
                "The next ones wait");
        row("the idempotency keys of one user", count(SequencerLimits.defaults().maxRequests()), "429");
        row(
                "the writes that wait for the disk",
                size(StoreOptions.defaults().maxPendingBytes()) + ", or less with little memory",
                "They wait, or get 503");
        row(
                "the writes of one user that change more than a batch in collections",
                count("sequencer.SequencerMemory.LARGE_RUNS"),
                "They wait");
        row(
                "the memory for uploads and downloads, at 256 to 512 KiB each",
                "[by memory](#by-memory)",
                "They wait, and get 503 at their timeout",
                "--memory");
        row("the reads that wait for a thread", count(defaults.maxQueuedReads()), "503");
        row("the requests of one user that wait for other nodes", count("replication.rpc.Tasks.TASKS_MAX"), "503");
        row(
                "the memory for requests that have partly arrived",
                "a quarter of the memory for requests, and at least 8 MiB",
                "New requests wait in their sockets. Silent clients that hold some are disconnected",
                "--memory");
        row(
                "the answers and messages that clients have not read",
                "as much as the memory for requests",
                "Output is held back. The slowest clients of the user who holds the most are disconnected",
                "--memory");
        row(
                "the time for which a slow reader of a large value keeps a request waiting for memory",
                time(Duration.ofNanos(number("http.net.RequestMemory.REQUEST_DELAY_NANOS_MAX"))),
                "The reader is disconnected");
        row(
                "the memory for the ranks of sorted sets",
                "1/" + count("sequencer.collections.StoredCounts.HEAP_DIVISOR") + " of the heap, and at most "
                        + size("sequencer.collections.StoredCounts.CAPACITY_BYTES_MAX"),
                "Idle sets are counted again at their next use",
                "--memory");
        row(
                "the open files of the store",
                "half of `ulimit -n`, and at most " + count("storage.io.FileCache.FILES_MAX"),
                "Files are closed, and opened again when they are needed");
        row(
                "the deletes of one write on a full disk",
                size("storage.log.DiskShare.MOST_FOR_DELETES_BYTES"),
                "An error. Delete in smaller steps");
    }

    private void shards() {
        String byMemory = "[by memory](#by-memory)";
        section("Shards", "The other limits hold for a node as a whole, however many replicas it has.");
        row(
                "the replicas on a node",
                byMemory + ", and at most " + count("storage.engine.NodeResources.REPLICAS_MAX"),
                "A move to the node is refused. Splits stop at three quarters of the limit, so that repairs find room",
                "--memory");
        row(
                "the changes of a script or transaction across shards",
                size(defaults.store().maxBatchBytes()),
                "An error. Keep its keys in one shard",
                "--max-batch-bytes");
        row("the changes of any write across shards", byMemory, "413", "--memory");
        row("the keys of a command across shards", byMemory + ", on the node with the least", "413", "--memory");
        row(
                "the pages that scans fetch from shards in one transaction or script",
                count("sharding.protocol.ScannedPages.FETCHES_MAX") + ", besides two passes over all keys",
                ERROR);
        row(
                "the ranges of one user that a node serves for other nodes",
                count("shardserver.reads.RemoteReads.SNAPSHOTS_MAX"),
                "503");
        row("the prefixes that are kept in one shard", count("sharding.jobs.RequestCheck.KEPT_PREFIXES_MAX"), "400");
    }

    private void administration() {
        section("Administration", NONE);
        row("users", count("sequencer.users.UserTable.USERS_MAX"), "400");
        row("the rights of a user", count("sequencer.users.User.RIGHTS_MAX"), "400");
        row("the secrets of a user", count("sequencer.users.User.SECRETS_MAX"), "400");
        row("quotas", count("sequencer.quotas.Quotas.COUNT_MAX"), ERROR);
        row("the prefix of a quota", size("sequencer.quotas.Quota.PREFIX_BYTES_MAX"), ERROR);
        row(
                "the added nodes that have not joined yet",
                count("replication.reconfiguration.Membership.AWAITED_MAX"),
                "400");
        row("the backups that a node serves at once", count("backupserver.BackupHolds.HOLDS_MAX"), "503");
    }

    private String page() {
        byMemory();
        sizes();
        redis();
        times();
        load();
        shards();
        administration();
        return page.toString();
    }

    @Test
    void thePageHasTheValuesOfTheCode() throws IOException {
        GoldenFile.comparePage("limits.md", page());
    }

    @Test
    void everyOptionThatSetsALimitHasARow() {
        List<String> options = new CommandLine(new ServeCommand(console()))
                .getCommandSpec().optionsMap().keySet().stream()
                        .filter(name -> name.matches("--max-.*|.*-limit") && !name.equals("--max-level"))
                        .toList();
        assertThat(page()).contains(options);
    }

    @Test
    void everyConstantThatAnErrorNamesAsItsLimitHasARow() throws IOException {
        Set<String> named = new TreeSet<>();
        for (Path module : Checkout.modules()) {
            Path sources = module.resolve("src/main/java");
            if (Files.isDirectory(sources)
                    && (module.startsWith(Checkout.file("core")) || module.startsWith(Checkout.file("features")))) {
                try (Stream<Path> files = Files.walk(sources)) {
                    for (Path file : files.filter(Files::isRegularFile).toList()) {
                        String owner = file.getFileName().toString().replace(".java", ".");
                        for (MatchResult limit : NAMED_LIMIT
                                .matcher(Files.readString(file))
                                .results()
                                .toList()) {
                            named.add((limit.group(1) == null ? owner : limit.group(1)) + limit.group(2));
                        }
                    }
                }
            }
        }
        var _ = page();
        assertThat(named).contains("Glob.BYTES_MAX").isSubsetOf(shown);
    }
}
