package dev.varve.cli.transfer;

import static java.net.HttpURLConnection.HTTP_OK;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import dev.varve.cli.KeyEncoding;
import dev.varve.cli.KeyOptions;
import dev.varve.cli.Prefixes;
import dev.varve.cli.Progress;
import dev.varve.cli.RangeOptions;
import dev.varve.cli.Usage;
import dev.varve.client.Keys;
import dev.varve.client.RangeQuery;
import dev.varve.client.RefusedException;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.protocol.RespStatus;
import dev.varve.protocol.Routes;
import dev.varve.storage.io.ByteSizes;
import dev.varve.transfer.Meter;
import dev.varve.transfer.Outage;
import dev.varve.transfer.PartFile;
import dev.varve.transfer.Wording;
import dev.varve.transfer.csv.CsvSink;
import dev.varve.transfer.exporter.Exporter;
import dev.varve.transfer.exporter.Sink;
import dev.varve.transfer.files.DirectorySink;
import dev.varve.transfer.files.ZipSink;
import dev.varve.transfer.follow.Move;
import dev.varve.transfer.follow.UnfinishedMoves;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.json.NdjsonSink;
import dev.varve.transfer.redis.OwnStore;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisSink;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Brings entries from the store into files or into Redis. */
@Command(
        name = "export",
        description = {
            "Writes entries to Redis, a JSON or CSV file, a directory or a zip file, in the order of their keys.",
            "The exit code 0 means that the target has all of these entries, as they were at one moment.",
            "Redis gets all types and databases, with deadlines, consumer groups and functions.",
            "In a directory or zip file, the path of a file is its key. Keys that are not safe paths"
                    + " (absolute, with '..', not UTF-8 in a zip file, or 'app/db' beside 'app') are skipped and"
                    + " reported, and the exit code is 1. NDJSON and CSV take every key.",
            "Of the files, only NDJSON keeps hashes, sets, lists, sorted sets and streams. The other formats skip and"
                    + " report them, and the exit code is 1.",
            "NDJSON and CSV also keep the time at which a key expires (\"expires\"). A directory or zip file does not,"
                    + " so such keys need --leave-out deadlines."
        })
public final class ExportCommand implements Callable<Integer> {

    private static final String REDIS_IS_INCOMPLETE = "Redis has only a part of the keys, and some may be incomplete."
            + " Correct the cause, and run the same command again with --overwrite.";

    /** How often a file is begun. The last attempt goes on to its end, and names the keys of a later moment. */
    private static final int ATTEMPTS_MAX = 3;

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private KeyOptions keys = new KeyOptions();

    @Mixin
    private RangeOptions range = new RangeOptions();

    @Mixin
    private RedisExport redis = new RedisExport();

    @Mixin
    private LossOptions leaveOut = new LossOptions();

    @Parameters(
            index = "0",
            paramLabel = "TARGET",
            description = {
                "A directory (existing, or ending in /), a .zip, .ndjson or .csv file, or - for standard output.",
                "Or Redis: redis://[[USER:]PASSWORD@]HOST[:PORT][/DB], or rediss:// for TLS. The password may be in"
                        + " REDISCLI_AUTH."
            })
    private String target = "";

    @Option(names = "--start", paramLabel = "KEY", description = "First key, inclusive.")
    private @Nullable String start;

    @Option(names = "--end", paramLabel = "KEY", description = "Last key, inclusive.")
    private @Nullable String end;

    @Option(names = "--strip-prefix", description = "Remove --prefix from the keys. This reverses 'import --prefix'.")
    private boolean stripPrefix;

    @Option(
            names = "--format",
            paramLabel = "FORMAT",
            description = "ndjson, csv, dir or zip. Default: detected from the name of the target; ndjson for -.")
    private @Nullable TransferFormat format;

    @Option(names = "--overwrite", description = "Replace existing files, or keys of a Redis that is not empty.")
    private boolean overwrite;

    @Option(
            names = "--wait",
            paramLabel = "DURATION",
            defaultValue = "60s",
            description = "How long to retry while the server is away. Default: ${DEFAULT-VALUE}.")
    private Duration wait = Duration.ZERO;

    @Option(
            names = "--stale",
            description = "Read what the server itself has, without its cluster. This rescues the data of a cluster"
                    + " that has lost its majority. The newest writes may be missing.")
    private boolean stale;

    /** Whether a rescue with {@code --stale} takes deadlines that a move has postponed. */
    private boolean hasLateDeadlines;

    public ExportCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        if (range.prefix() != null) {
            Prefixes.checked(keys.decode(range.prefix()), console);
        }
        byte[] strip = new byte[0];
        if (stripPrefix) {
            if (range.prefix() == null) {
                throw new Usage("--strip-prefix needs --prefix.");
            }
            strip = keys.decode(range.prefix());
        }
        if (RedisAddress.isIn(target)) {
            return toRedis(strip);
        } else if (redis.isGiven()) {
            throw new Usage(
                    "--resp, --redis-tls-cert, --redis-tls-key and --redis-tls-name are for Redis, not for files.");
        }
        long started = console.ticker().nanos();
        Progress progress = Progress.start(console, "export", -1, " MiB", 1 << 20);
        Exporter exporter = null;
        List<Loss> losses = new ArrayList<>();
        try (VarveClient client = connect();
                progress) {
            UnfinishedMoves moves = checkKeys(client, progress::say);
            for (int attempt = 1; exporter == null; attempt++) {
                try (Sink sink = open()) {
                    boolean mayBeginAgain = attempt < ATTEMPTS_MAX
                            && writesPartFile()
                            && !leaveOut.allowed().contains(Loss.Kind.WRITES);
                    exporter = copy(client, sink, progress, strip, moves, mayBeginAgain);
                }
            }
            losses.addAll(exporter.losses());
            if (isWholeStore()) {
                losses.addAll(librariesLeftOut(client));
            }
        }
        report(exporter, started);
        return leaveOut.report(console, losses) && exporter.refused() == 0 && !hasLateDeadlines
                ? ExitCode.OK
                : ExitCode.FAILED;
    }

    /** Standard output and a directory cannot take back what they have got. */
    private boolean writesPartFile() {
        return !target.equals("-") && !Files.isDirectory(Path.of(target));
    }

    private boolean isWholeStore() {
        return (range.prefix() == null || range.prefix().isEmpty())
                && range.after() == null
                && start == null
                && end == null;
    }

    private static List<Loss> librariesLeftOut(VarveClient client) {
        ToolClient.Page page = ToolClient.of(client).page(Routes.RESP);
        Long count = page.status() == HTTP_OK ? RespStatus.parse(page.text()).libraries() : null;
        String found = count == null
                ? "The server does not tell whether the store has functions."
                : "The store has " + Wording.count(count, "library", "libraries") + " of functions.";
        return count != null && count == 0
                ? List.of()
                : List.of(new Loss(Loss.Kind.FUNCTIONS, found + " Only a backup or an export to Redis keeps them."));
    }

    private int toRedis(byte[] strip) throws IOException {
        if (format != null) {
            throw new Usage("--format is for files, not for Redis.");
        }
        RedisAddress address = RedisAddress.parse(target, console.environment().get("REDISCLI_AUTH"));
        byte[] prefix = range.prefix() == null || stripPrefix ? new byte[0] : keys.decode(range.prefix());
        long started = console.ticker().nanos();
        try (VarveClient client = connect()) {
            UnfinishedMoves moves = checkKeys(client, console::say);
            long count = RedisExport.count(console, client, range.query(keys, start, end));
            Progress progress = Progress.start(console, "export", count, " keys", 1);
            OwnStore source = new OwnStore(client, connection.url(), new Outage(wait, console.ticker(), progress::say));
            RedisSink sink;
            Exporter exporter;
            try (progress;
                    RedisSink opened = redis.open(address, connection, source, prefix, overwrite, progress);
                    Interruption _ = new Interruption(() -> progress.say(REDIS_IS_INCOMPLETE))) {
                sink = opened;
                exporter = Objects.requireNonNull(copy(client, sink, progress.bytesBehind(), strip, moves, false));
            }
            report(exporter, started);
            boolean isOneMoment = leaveOut.report(console, exporter.losses());
            return redis.report(console, sink, leaveOut) && isOneMoment && !hasLateDeadlines
                    ? ExitCode.OK
                    : ExitCode.FAILED;
        }
    }

    private VarveClient connect() {
        return connection.connect(connection.url(), Outage.clientOptions(wait));
    }

    /** Refuses a mistaken prefix, and the keys of an unfinished move. */
    private UnfinishedMoves checkKeys(VarveClient client, Consumer<String> say) {
        Outage outage = new Outage(wait, console.ticker(), say);
        if (range.prefix() != null && !stale) {
            Prefixes.requireMeant(keys.decode(range.prefix()), client);
        }
        UnfinishedMoves moves = stale ? UnfinishedMoves.stale(client, outage) : UnfinishedMoves.of(client, outage);
        String objection = moves.objectionToExport(range.query(keys, start, end));
        if (objection != null) {
            refuseLateDeadlines(objection, say);
        }
        return moves;
    }

    /** A cluster without a majority cannot finish a move, so its rescue goes on, and only the exit code is 1. */
    private void refuseLateDeadlines(String why, Consumer<String> say) {
        if (!stale) {
            throw new Failure(why);
        } else if (!hasLateDeadlines) {
            say.accept(why);
        }
        hasLateDeadlines = true;
    }

    /** Returns null if the sink is unfinished, and the export must begin again. */
    private @Nullable Exporter copy(
            VarveClient client, Sink sink, Meter bytes, byte[] strip, UnfinishedMoves moves, boolean mayBeginAgain)
            throws IOException {
        Outage outage = new Outage(wait, console.ticker(), bytes::say);
        Exporter exporter = new Exporter(client, outage, bytes, strip, stale, listed -> {
            if (moves.isOfHiddenMove(listed)) {
                refuseLateDeadlines(
                        "The deadline of " + Keys.show(listed.key()) + " is 1,672 years late, as during a move from"
                                + " Redis. End that import with Ctrl-C, or repeat it with --finish. If the deadline is"
                                + " meant, export as a user who may read " + Move.STATE_PREFIX + ".",
                        bytes::say);
            }
            return !Move.isMark(listed.key());
        });
        try {
            RangeQuery query = range.query(keys, start, end);
            if (!mayBeginAgain) {
                exporter.run(query, sink);
            } else if (!exporter.runAtOneMoment(query, sink)) {
                bytes.say("The store has changed meanwhile, so the export begins again.");
                return null;
            }
            sink.finish();
            return exporter;
        } catch (IOException | RuntimeException e) {
            if (e instanceof RefusedException refused && refused.status() == 403) {
                bytes.say("Export only keys that the user may read, with --prefix.");
            } else if (sink instanceof RedisSink) {
                bytes.say(exporter.hasBegun() ? REDIS_IS_INCOMPLETE : "Nothing was exported.");
            } else if (sink.keepsParts()) {
                bytes.say(howToGoOn(exporter));
            } else {
                bytes.say((target.equals("-") ? "Standard output" : "The file " + target)
                        + " is incomplete. Run the same command again to start from the beginning.");
            }
            throw e;
        }
    }

    private Sink open() throws IOException {
        Path path = Path.of(target);
        boolean isDirectory = !target.equals("-") && Files.isDirectory(path);
        TransferFormat chosen = TransferFormat.of(target, isDirectory, format);
        if (target.equals("-")) {
            return switch (chosen) {
                case NDJSON -> NdjsonSink.stream(console.out());
                case CSV -> CsvSink.stream(console.out());
                case DIR, ZIP -> throw new Usage("Standard output supports only --format ndjson and csv.");
            };
        }
        if (chosen == TransferFormat.DIR) {
            if (isDirectory && !overwrite && range.after() == null && !isEmpty(path)) {
                throw new Failure("The directory " + target + " is not empty. Use --overwrite to replace files in it.");
            }
            return new DirectorySink(path, overwrite);
        }
        if (isDirectory) {
            throw new Failure("The target " + target + " is a directory. Name a file, or use --format dir.");
        }
        boolean there = Files.exists(path);
        if (there && !Files.isRegularFile(path)) {
            throw new Failure(target + " is not a regular file. Export to -, and redirect standard output to it.");
        }
        if (there && !overwrite) {
            throw new Failure("The file " + target + " exists already. Use --overwrite to replace it.");
        }
        PartFile file = PartFile.create(there ? path.toRealPath() : path); // A link stays one.
        file = overwrite ? file.replacing() : file;
        return switch (chosen) {
            case ZIP -> new ZipSink(file);
            case CSV -> CsvSink.file(file);
            default -> NdjsonSink.file(file);
        };
    }

    private static boolean isEmpty(Path directory) throws IOException {
        try (Stream<Path> files = Files.list(directory)) {
            return files.findAny().isEmpty();
        }
    }

    private String howToGoOn(Exporter exporter) {
        byte[] last = exporter.lastKey();
        if (last == null) {
            return "Nothing was exported.";
        }
        String after = keys.encoding().encode(last);
        return Wording.entries(exporter.written()) + (exporter.written() == 1 ? " was" : " were")
                + " exported. To export the rest (from a later snapshot), "
                + (after != null
                        ? "add --after '" + after + "'."
                        : "use --key-encoding hex" + hex("--prefix", range.prefix())
                                + hex("--start", start) + hex("--end", end) + " --after "
                                + KeyEncoding.HEX.encode(last) + ".");
    }

    private String hex(String option, @Nullable String key) {
        return key == null ? "" : " " + option + " " + KeyEncoding.HEX.encode(keys.decode(key));
    }

    private void report(Exporter exporter, long startedNanos) {
        console.say("Exported %s, %s, in %.1f s%s"
                .formatted(
                        Wording.entries(exporter.written()),
                        ByteSizes.show(exporter.writtenBytes()),
                        (console.ticker().nanos() - startedNanos) / 1e9,
                        exporter.refused() == 0 ? "" : ", " + exporter.refused() + " skipped"));
    }
}
