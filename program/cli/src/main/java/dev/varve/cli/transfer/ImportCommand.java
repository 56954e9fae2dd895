package dev.varve.cli.transfer;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ErrorMessage;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Paths;
import dev.varve.cli.Printable;
import dev.varve.cli.Progress;
import dev.varve.cli.Usage;
import dev.varve.cli.doctor.ReportText;
import dev.varve.client.RangeQuery;
import dev.varve.client.VarveClient;
import dev.varve.protocol.Finding;
import dev.varve.protocol.FindingsReport;
import dev.varve.storage.io.ByteSizes;
import dev.varve.transfer.Outage;
import dev.varve.transfer.Wording;
import dev.varve.transfer.check.DataCheck;
import dev.varve.transfer.dump.DumpFile;
import dev.varve.transfer.dump.RdbSource;
import dev.varve.transfer.follow.ExactDeadlines;
import dev.varve.transfer.follow.Move;
import dev.varve.transfer.follow.UnfinishedMoves;
import dev.varve.transfer.importer.Deadlines;
import dev.varve.transfer.importer.Evictions;
import dev.varve.transfer.importer.Importer;
import dev.varve.transfer.importer.Journal;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.importer.Signer;
import dev.varve.transfer.importer.Source;
import dev.varve.transfer.redis.OwnStore;
import dev.varve.transfer.redis.RedisScope;
import dev.varve.transfer.redis.RedisSource;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Brings entries from files into the store. */
@Command(
        name = "import",
        description = {
            "Stores the keys of Redis or etcd, the entries of a JSON or CSV file, or the files of a directory or zip"
                    + " file.",
            "An entry is {\"key\":..,\"value\":..}, or has key64 and value64 in base64. Entries follow"
                    + " each other, or are in an array. In CSV, the columns have these names. The key of a file is"
                    + " its path.",
            "A hash, set, list, sorted set or stream has \"type\", \"part\" and \"items\", as 'export' writes it.",
            "A key expires at the time in \"expires\", such as \"2030-01-31T12:00:00Z\", or after its \"ttl\", such as"
                    + " \"30s\".",
            "A key that has another value in Varve keeps it, unless you add --overwrite.",
            "To continue an interrupted import, repeat the command. A journal records what the server has"
                    + " acknowledged.",
            "Exit code 0 means that the target has everything, apart from what the options leave out."
        })
public final class ImportCommand implements Callable<Integer> {

    private static final int PARALLEL_MAX = 1024;

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private SourceOptions source = new SourceOptions();

    @Mixin
    private FollowOptions follow = new FollowOptions();

    @Mixin
    private MoveOptions move = new MoveOptions();

    @Mixin
    private LossOptions leaveOut = new LossOptions();

    @Option(
            names = "--parallel",
            paramLabel = "N",
            defaultValue = "64",
            description = "Maximum number of requests at once. Default: ${DEFAULT-VALUE}.")
    private int parallel;

    @Option(
            names = "--resume",
            paramLabel = "FILE",
            description = "File of the journal. Default: a file in ~/.local/state (or XDG_STATE_HOME), named after"
                    + " source, prefix and URL. For standard input it is a new file each time; name it to continue,"
                    + " with the same input.")
    private @Nullable Path resume;

    @Option(
            names = "--restart",
            description = "Import everything again, whatever the journal or --follow has recorded.")
    private boolean restart;

    @Option(
            names = "--wait",
            paramLabel = "DURATION",
            defaultValue = "60s",
            description = "How long to retry while the server is away. Default: ${DEFAULT-VALUE}.")
    private Duration wait = Duration.ZERO;

    @Option(
            names = "--keep-going",
            description = "Skip entries that cannot be read or that the server refuses, and exit with 1.")
    private boolean keepGoing;

    @Option(
            names = "--overwrite",
            description =
                    "Replace the keys and libraries of functions that have other values in Varve. By default, import"
                            + " keeps and names them, and exits with 1.")
    private boolean overwrite;

    public ImportCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        Usage.unlessWithin("--parallel", parallel, 1, PARALLEL_MAX, Object::toString);
        if (!follow.isGiven() && !leaveOut.report(console, source.skippedFiles(console))) {
            return ExitCode.FAILED; // Before a mirror deletes the keys of these files.
        }
        if (follow.isGiven() || source.kind(console) == DumpFile.Kind.AOF) {
            if (keepGoing || resume != null) {
                throw new Usage("--follow and AOF files cannot be combined with --keep-going or --resume. They skip no"
                        + " command, and keep their position in the target.");
            }
            move.validateForCommands();
            Move.Options options = new Move.Options(
                    wait,
                    parallel,
                    restart,
                    overwrites(),
                    move.mirrors(),
                    move.isConfirmed(),
                    move.allowsEmptySource(),
                    move.replacesLiveData(),
                    leaveOut.allowed());
            return new CommandImport(console, connection, move.resp(), source, options).run(follow);
        }
        RedisScope scope = source.scope(console);
        move.validate(scope != null);
        try (Source items = source.open(console, connection, wait, keepGoing)) {
            RdbSource snapshots = move.mirrors() ? source.checkedSnapshots(items) : null;
            if (snapshots != null) {
                snapshots.requireAllShards();
            }
            return move.checks() ? check(items) : transfer(items, snapshots, scope);
        }
    }

    private boolean overwrites() {
        return overwrite || move.mirrors() || move.replacesLiveData();
    }

    private int check(Source items) throws IOException {
        boolean leavesOutDatabases = leaveOut.allowed().contains(Loss.Kind.DATABASES);
        List<Finding> findings = new ArrayList<>(source.checkServer(console, connection, leavesOutDatabases));
        try (Progress progress = progress(console, "check", items)) {
            findings.addAll(DataCheck.run(items, source.mappingOfServer(console), progress));
        }
        return ReportText.print(console, new FindingsReport(findings, List.of(), List.of()), move.format());
    }

    private int transfer(Source items, @Nullable RdbSource snapshots, @Nullable RedisScope scope) throws IOException {
        try (VarveClient client = connection.connect(connection.url(), Outage.clientOptions(wait))) {
            if (items instanceof RedisSource redis) {
                redis.requireOtherThan(
                        new OwnStore(client, connection.url(), new Outage(wait, console.ticker(), console::say)));
            }
            MoveContext context = scope == null ? null : MoveContext.of(console, connection, move, scope, client, wait);
            if (context != null && move.verifies()) {
                return new Verification(context, leaveOut.allowed()).run(items);
            } else if (context != null) {
                requireNoMove(context);
            }
            try (ImportEnd end = context == null
                            ? null
                            : new ImportEnd(context, items, snapshots, leaveOut.allowed(), overwrites());
                    Journal journal = journal(source.fingerprint(items))) {
                return run(items, journal, client, end);
            }
        }
    }

    /** Protects the keys of a move that still runs, and those of one that programs may have switched to. */
    private void requireNoMove(MoveContext context) {
        UnfinishedMoves moves = context.moves();
        List<RangeQuery> ranges = context.scope().ranges(false);
        moves.requireNoneIn(ranges);
        if (!move.replacesLiveData()
                && moves.hasFinishedIn(ranges)
                && context.varve().hasAny(ranges)) {
            throw UnfinishedMoves.liveData("");
        }
    }

    /** Shows how much of a source is read. */
    static Progress progress(Console console, String task, Source items) {
        return items.countsKeys()
                ? Progress.start(console, task, items.steps(), " keys", 1)
                : Progress.start(console, task, items.steps(), " MiB", 1 << 20);
    }

    private int run(Source items, Journal journal, VarveClient client, @Nullable ImportEnd end) throws IOException {
        Path file = journal.file();
        console.say("Importing " + source.name() + " into " + connection.url()
                + (file == null ? "" : ", journal " + file)
                + (journal.count() == 0 ? "" : ", which lists " + Wording.entries(journal.count()) + " already"));
        items.remarks().forEach(console::say);
        long started = console.ticker().nanos();
        Importer.Result result;
        List<Loss> losses = new ArrayList<>();
        Progress progress = progress(console, "import", items);
        try (progress;
                Interruption _ = new Interruption(() -> progress.say(whereItStands(journal)))) {
            Outage outage = new Outage(wait, console.ticker(), progress::say);
            Evictions evictions = new Evictions(client, outage);
            // The server may have no such port, so nothing waits for it.
            Deadlines deadlines = new ExactDeadlines(move.resp().finder(connection)::connect, outage, Signer.NONE);
            result = new Importer(
                            client,
                            deadlines,
                            journal,
                            outage,
                            progress,
                            new Importer.Options(parallel, keepGoing, overwrites()))
                    .run(end == null ? items : end.source(), evictions::note);
            losses.addAll(result.losses());
            losses.addAll(evictions.losses());
        } catch (IOException | RuntimeException e) {
            journal.close();
            console.say(whereItStands(journal));
            throw e;
        }
        double seconds = (console.ticker().nanos() - started) / 1e9;
        console.say("Imported %s, %s, in %.1f s (%.0f entries/s)%s%s%s"
                .formatted(
                        Wording.entries(result.sent()),
                        ByteSizes.show(result.sentBytes()),
                        seconds,
                        result.sent() / seconds,
                        result.equal() == 0 ? "" : ", " + result.equal() + " of them unchanged",
                        result.skipped() == 0
                                ? ""
                                : ", " + result.skipped() + (result.skipped() == 1 ? " was" : " were")
                                        + " there from an earlier run",
                        result.refused() == 0 ? "" : ", " + result.refused() + " refused"));
        items.findings().forEach(console::say);
        journal.delete();
        losses.addAll(items.losses());
        boolean isDone = end == null || end.finish(result, losses::add);
        if (end == null) {
            new ImportResult(result).print(console, move.format());
        }
        isDone &= leaveOut.report(console, losses);
        if (result.conflicts().count() > 0) {
            console.say(Printable.line(result.conflicts().describe("Varve")));
            isDone = false;
        }
        if (!isDone || result.refused() > 0 || !items.isWhole()) {
            return ExitCode.FAILED;
        } else if (end != null) {
            end.recordSuccess();
        }
        return ExitCode.OK;
    }

    /** What is done, and how to go on. */
    private String whereItStands(Journal journal) {
        Path file = journal.file();
        return Wording.entries(journal.count()) + (journal.count() == 1 ? " is" : " are") + " acknowledged. "
                + (file == null
                        ? "The same command starts again from the beginning."
                        : "To continue, correct the cause and run the same command again"
                                + (source.isStream() ? ", with --resume " + file : "") + ".");
    }

    private Journal journal(String fingerprint) throws IOException {
        if (source.isRedis() || source.kind(console) == DumpFile.Kind.RDB) { // Their keys expire between two runs.
            return Journal.none(console.ticker());
        }
        if (resume != null) {
            return Journal.open(resume, fingerprint, restart, console.ticker());
        }
        String why = "this user has no home directory";
        try {
            Path file = journalFile();
            if (file != null) {
                return Journal.open(file, fingerprint, restart, console.ticker());
            }
        } catch (FileSystemException e) {
            why = ErrorMessage.of(e);
        }
        console.say("The import runs without a journal (" + why
                + "), so it cannot be continued after an interruption. Use --resume FILE to name a journal.");
        return Journal.none(console.ticker());
    }

    /** Null if the user has no home directory. */
    private @Nullable Path journalFile() throws IOException {
        if (source.isStream()) {
            return Files.createTempFile(MoveContext.temporaryDirectory(), "varve-import-", ".journal");
        }
        Path state = Paths.state(console.environment());
        if (state == null) {
            return null;
        }
        String what = source.identity() + "\n" + connection.url();
        return state.resolve("varve").resolve("import-" + Wording.digest(what) + ".journal");
    }
}
