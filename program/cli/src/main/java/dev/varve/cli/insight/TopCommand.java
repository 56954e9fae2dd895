package dev.varve.cli.insight;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.Durations;
import dev.varve.cli.ExitCode;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.OutputOptions;
import dev.varve.cli.Usage;
import dev.varve.client.ClientOptions;
import dev.varve.client.VarveClient;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.Callable;
import org.jline.terminal.Terminal;
import org.jline.terminal.TerminalBuilder;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Shows what a server or cluster does. */
@Command(
        name = "top",
        description = {
            "Shows the health, the nodes, the busiest keys and users, and slow requests, and keeps updating.",
            "It covers all nodes, and needs the right monitor. Without a terminal, or with -o json, it prints once.",
            "Keys: q quits, b changes --by, and w changes --window."
        })
public final class TopCommand implements Callable<Integer> {

    /** Servers add to their history this often. */
    private static final Duration INTERVAL = Duration.ofSeconds(2);

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private OutputOptions output = new OutputOptions();

    @Option(names = "--once", description = "Print once, also on a terminal, with all remedies and whole keys.")
    private boolean once;

    @Option(names = "--by", paramLabel = "RANK", description = "Rank the load by requests or bytes. Default: requests.")
    private Busiest.Rank rank = Busiest.Rank.REQUESTS;

    @Option(
            names = "--window",
            paramLabel = "DURATION",
            description = "Period of the busiest keys and users: 10s or 5m. Default: 10s.")
    private Duration window = Duration.ofSeconds(TopView.SHORT);

    public TopCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        if (!window.equals(Duration.ofSeconds(TopView.SHORT)) && !window.equals(Duration.ofSeconds(TopView.LONG))) {
            throw new Usage("--window is " + Durations.show(window) + ", but must be 10s or 5m.");
        }
        TopView view = new TopView(rank, (int) window.toSeconds());
        Snapshot first;
        try (VarveClient client = connection.connect()) {
            first = Snapshot.fetch(client, null, now());
        }
        if (output.format() != OutputFormat.TABLE) {
            console.println(TopJson.of(first));
        } else if (once || !hasScreen()) {
            for (String line : view.report(first)) {
                console.println(line);
            }
        } else {
            follow(first, view);
        }
        return ExitCode.OK;
    }

    private boolean hasScreen() {
        String type = console.environment().getOrDefault("TERM", "");
        return console.outTerminal() && console.canAsk() && !type.isEmpty() && !type.startsWith(Terminal.TYPE_DUMB);
    }

    /** From now on nobody is asked for a secret, since the screen takes the keyboard. */
    private void follow(Snapshot first, TopView view) throws IOException {
        boolean colours = console.environment().getOrDefault("NO_COLOR", "").isEmpty();
        try (VarveClient client = connection.connectWithoutPrompt(connection.url(), ClientOptions.defaults());
                TopFeed feed =
                        new TopFeed(first, last -> Snapshot.fetch(client, last, now()), INTERVAL, console.ticker());
                Terminal terminal = TerminalBuilder.builder()
                        .name("varve")
                        .nativeSignals(false) // With JLine's handlers, a signal would skip the shutdown hooks.
                        .graphemeCluster(false)
                        .build()) {
            new TopScreen(terminal, console.out(), colours).run(feed.start(), view);
        }
    }

    private static Instant now() {
        return Environment.system().wallClock().instant();
    }
}
