package dev.varve.cli.insight;

import dev.varve.backup.restore.Moment;
import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.Durations;
import dev.varve.cli.ExitCode;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.cli.Printable;
import dev.varve.cli.Usage;
import dev.varve.client.VarveClient;
import dev.varve.protocol.Event;
import dev.varve.protocol.EventList;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.RequestTarget;
import dev.varve.protocol.Routes;
import dev.varve.protocol.ShownKey;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.TypeConversionException;

/** Lists events. */
@Command(
        name = "events",
        description = {
            "Lists elections, starts, changes of members and users, backups, restores and deletes of ranges.",
            "The oldest come first, and '!' marks failures. Times are in UTC. Any node lists the events of all nodes.",
            "Needs the right monitor. -o json prints the answer of /v1/admin/events."
        })
public final class EventsCommand implements Callable<Integer> {

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private OutputOptions output = new OutputOptions();

    @Option(
            names = "--since",
            paramLabel = "TIME",
            description = "The earliest time, such as 2026-12-30T03:00:00Z, or 12h for twelve hours ago.")
    private @Nullable String since;

    @Option(names = "--until", paramLabel = "TIME", description = "The latest time, in the same forms.")
    private @Nullable String until;

    @Option(
            names = "--kind",
            paramLabel = "KINDS",
            description = "Only these kinds, separated by commas: election, start, member, user, backup, restore,"
                    + " delete, shard.")
    private @Nullable String kinds;

    @Option(names = "--limit", paramLabel = "N", description = "Show the newest N events, up to 1000. Default: 100.")
    private int limit = EventList.LIMIT_DEFAULT;

    public EventsCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        Usage.unlessWithin("--limit", limit, 1, EventList.LIMIT_MAX, String::valueOf);
        if (kinds != null && !Event.KINDS.containsAll(List.of(kinds.split(",", -1)))) {
            throw new Usage("--kind takes some of " + String.join(",", Event.KINDS) + ".");
        }
        RequestTarget target = new RequestTarget(Routes.EVENTS)
                .with(QueryParameters.FROM, time("--since", since))
                .with(QueryParameters.TO, time("--until", until))
                .with(QueryParameters.KIND, kinds)
                .with(QueryParameters.LIMIT, Integer.toString(limit));
        EventList list;
        try (VarveClient client = connection.connect()) {
            list = EventList.parse(Reports.fetch(client, target));
        }
        if (output.format() != OutputFormat.TABLE) {
            console.println(Printable.json(list.toJson().strip()));
        } else if (list.events().isEmpty()) {
            console.println("No event matches.");
        } else {
            print(list.events());
        }
        console.out().flush();
        if (list.more()) {
            console.say("There are older events. --limit, --until and --kind show them.");
        }
        return ExitCode.OK;
    }

    private static @Nullable String time(String option, @Nullable String text) {
        if (text == null) {
            return null;
        }
        Instant now = Environment.system().wallClock().instant();
        try {
            return (text.matches("\\d+[a-z]+") ? now.minus(new Durations().convert(text)) : Moment.parseTime(text, now))
                    .toString();
        } catch (IllegalArgumentException | TypeConversionException e) {
            throw new Usage(option + " takes a time such as 2026-12-30T03:00:00Z or '10 minutes ago', or a duration"
                    + " such as 12h.");
        }
    }

    private void print(List<Event> events) throws IOException {
        Table table = new Table().texts("TIME", "", "KIND", "NODE", "USER", "EVENT");
        for (Event event : events) {
            table.add(
                    event.time().truncatedTo(ChronoUnit.SECONDS).toString(),
                    event.warning() ? "!" : "",
                    Printable.of(event.kind()),
                    event.node().isEmpty() ? Figures.UNKNOWN : Printable.of(event.node()),
                    event.user() == null ? Figures.UNKNOWN : Printable.of(event.user()),
                    Printable.line(event.message())
                            + range(event)
                            + (event.count() == 1 ? "" : String.format(Locale.ROOT, " %,d times.", event.count())));
        }
        for (String line : table.lines()) {
            console.println(line);
        }
    }

    private static String range(Event event) {
        Event.Range range = event.range();
        if (range == null || event.action().startsWith("flush") || range.equals(Event.Range.HIDDEN)) {
            return "";
        }
        ShownKey start = range.start();
        ShownKey end = range.end();
        if (event.kind().equals("shard") && start != null) {
            return " At the key " + Figures.key(start) + ".";
        }
        return " From " + (start == null ? "the first key" : Figures.key(start))
                + (end == null ? " to the last key." : " to before " + Figures.key(end) + ".");
    }
}
