package dev.varve.cli.backup;

import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.Times;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.tasks.ArchivedChange;
import dev.varve.backup.tasks.ChangeSearch;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.KeyOptions;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.cli.Printable;
import dev.varve.cli.Usage;
import dev.varve.protocol.Utf8;
import dev.varve.sequencer.collections.Head;
import dev.varve.storage.KeyRange;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.Base64;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import tools.jackson.core.JsonGenerator;

/** Lists archived writes. */
@Command(
        name = "log",
        description = {
            "Lists archived writes, to find the moment of a wrong one.",
            "Each line has the time, the revision, the kind and the key of a change, but no value. To undo a write, give"
                    + " 'varve restore' the option --to before:REVISION."
        })
final class BackupLogCommand implements Callable<Integer> {

    private static final int AROUND_CHANGES = 20;
    private static final Duration NEAR = Duration.ofMinutes(10);

    private final Console console;

    @Mixin
    private RepositoryOptions location = new RepositoryOptions();

    @Mixin
    private KeyOptions keys = new KeyOptions();

    @Mixin
    private OutputOptions output = new OutputOptions();

    @Option(
            names = "--around",
            paramLabel = "TIME",
            description = "Show 20 changes on each side of this time, and all range deletes within 10 minutes of it."
                    + " A time is written like 2026-12-23T10:00:00Z or '10 minutes ago'.")
    private @Nullable String around;

    @Option(names = "--from", paramLabel = "TIME", description = "Show the changes from this time on.")
    private @Nullable String from;

    @Option(names = "--to", paramLabel = "TIME", description = "Show the changes up to this time.")
    private @Nullable String to;

    @Option(names = "--key", paramLabel = "KEY", description = "Only changes of this key, also by range deletes.")
    private @Nullable String key;

    @Option(
            names = "--prefix",
            paramLabel = "PREFIX",
            description = "Only changes of keys with this prefix, also by range deletes.")
    private @Nullable String prefix;

    @Option(names = "--deletes", description = "Only deletes and range deletes by clients.")
    private boolean deletes;

    @Option(names = "--expiries", description = "Only keys that expired. With --deletes, both are shown.")
    private boolean expiries;

    private long printed;

    BackupLogCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        if (around != null && (from != null || to != null)) {
            throw new Usage("Give either --around, or --from and --to.");
        }
        Environment environment = Environment.system();
        Instant now = environment.wallClock().instant();
        Instant center = around == null ? null : time("--around", around, now);
        Instant first = from == null ? Instant.MIN : time("--from", from, now);
        Instant last = to == null ? Instant.MAX : time("--to", to, now);
        if (first.isAfter(last)) {
            throw new Usage("--from is after --to.");
        }
        KeyRange range = range();
        Predicate<ArchivedChange> filter = change -> isWanted(change.kind()) && change.touches(range);
        try (Repository repository = location.repository(console, environment);
                TaskProgress progress = TaskProgress.withoutBar(console)) {
            ClusterCatalog catalog =
                    ClusterCatalog.read(OpenRepository.open(repository, location.cipher(console, environment)));
            catalog.damage().forEach(damage -> console.say(damage.getMessage() + " Changes may be missing."));
            ChangeSearch search = new ChangeSearch(catalog, filter, progress);
            if (center == null) {
                search.between(first, last, this::print);
            } else {
                sayOmitted(search.around(center, AROUND_CHANGES, NEAR, this::print), center);
            }
            if (printed == 0) {
                console.say(
                        !search.hasArchive()
                                ? "The repository has no archived writes. 'varve backup run' archives them."
                                : "No archived change matches. 'varve backup list' shows the archived periods.");
            }
        }
        return ExitCode.OK;
    }

    private Instant time(String option, String text, Instant now) {
        try {
            Instant time = Moment.parseTime(text, now);
            Reports.sayTime(console, option, text, time);
            return time;
        } catch (IllegalArgumentException e) {
            throw new Usage(option + " needs a time with a zone, such as 2026-12-23T10:00:00Z, or one such as"
                    + " '10 minutes ago'. " + e.getMessage() + ".");
        }
    }

    private boolean isWanted(ArchivedChange.Kind kind) {
        return switch (kind) {
            case PUT -> !deletes && !expiries;
            case DELETE, DELETE_RANGE -> deletes || !expiries;
            case EXPIRE -> expiries || !deletes;
        };
    }

    private void sayOmitted(ChangeSearch.Omitted omitted, Instant center) throws IOException {
        if (!omitted.any()) {
            return;
        }
        console.out().flush();
        console.say("The list is cut. It has at most " + AROUND_CHANGES + " changes on each side, and all range deletes"
                + " within " + Reports.length(NEAR) + "."
                + (omitted.deletes() == 0
                        ? ""
                        : " It leaves out " + Reports.count(omitted.deletes(), "delete") + " of single keys."));
        console.say("To see more, replace --around by --from " + Times.show(center.minus(NEAR)) + " --to "
                + Times.show(center.plus(NEAR)) + (deletes || expiries ? "." : ". --deletes leaves out the puts."));
    }

    private KeyRange range() {
        if (key != null && prefix != null) {
            throw new Usage("Give either --key or --prefix.");
        }
        if (key != null) {
            byte[] bytes = keys.decode(key);
            return KeyRange.closed(bytes, bytes);
        }
        return prefix == null || prefix.isEmpty() ? KeyRange.all() : KeyRange.prefix(keys.decode(prefix));
    }

    private void print(ArchivedChange change) throws IOException {
        String revision = BackupName.revisionText(change.incarnation(), change.revision());
        if (output.format() == OutputFormat.JSON) {
            Reports.printJson(console, json -> write(json, change, revision));
        } else {
            console.println(
                    "%s  %s  %-11s  %s".formatted(Times.show(change.time()), revision, kind(change), subject(change)));
        }
        printed++;
        if (console.outTerminal()) {
            console.out().flush();
        }
    }

    private static String kind(ArchivedChange change) {
        return switch (change.kind()) {
            case PUT -> "put";
            case DELETE -> "delete";
            case EXPIRE -> "expire";
            case DELETE_RANGE -> "deleteRange";
        };
    }

    private static String subject(ArchivedChange change) {
        String text = Printable.of(change.key());
        Head head = change.head();
        if (head != null) {
            return text + "  " + head.type().text() + " of " + Reports.count(head.size(), "item");
        }
        return switch (change.kind()) {
            case PUT -> text + "  " + Reports.count(change.valueBytes(), "byte");
            case DELETE, EXPIRE -> text;
            case DELETE_RANGE ->
                (text.isEmpty() ? "(first key)" : text) + " to "
                        + (change.end().length == 0 ? "(no end)" : Printable.of(change.end()));
        };
    }

    private static void write(JsonGenerator json, ArchivedChange change, String revision) {
        json.writeStringProperty("time", change.time().toString());
        json.writeStringProperty("revision", revision);
        json.writeStringProperty("kind", kind(change));
        if (change.kind() != ArchivedChange.Kind.DELETE_RANGE) {
            writeKey(json, "key", change.key());
        } else {
            writeKey(json, "start", change.key());
            if (change.end().length == 0) {
                json.writeNullProperty("end");
            } else {
                writeKey(json, "end", change.end());
            }
        }
        Head head = change.head();
        if (head != null) {
            json.writeStringProperty("type", head.type().text());
            json.writeNumberProperty("size", head.size());
        } else if (change.kind() == ArchivedChange.Kind.PUT) {
            json.writeNumberProperty("valueBytes", change.valueBytes());
        }
    }

    private static void writeKey(JsonGenerator json, String name, byte[] bytes) {
        String text = Utf8.decode(bytes);
        json.writeStringProperty(
                text == null ? name + "64" : name,
                text == null ? Base64.getEncoder().encodeToString(bytes) : text);
    }
}
