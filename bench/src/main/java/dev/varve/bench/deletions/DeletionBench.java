package dev.varve.bench.deletions;

import dev.varve.bench.harness.Commands;
import dev.varve.bench.harness.OutputDirectory;
import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.ServerStarter;
import dev.varve.bench.harness.Steps;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.client.VarveClient;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Measures a server while many keys end. {@code bench/deletions} starts it. */
@Command(
        name = "bench/deletions",
        mixinStandardHelpOptions = true,
        description = {
            "Starts 'varve server', stores many keys, and measures how they are removed:",
            "  expire  at their deadlines, all within 40 s: how late, and how slow other puts are meanwhile;",
            "  prefix  by the deletion of their prefix: how long that takes, and when the disk space is free.",
            "Fails if a target is missed."
        })
public final class DeletionBench implements Callable<Integer> {

    private static final String SERVER = "varve";
    private static final String DATA = "data";

    private final Console console;

    /** How the keys are removed. */
    private enum Way {
        expire,
        prefix
    }

    @Parameters(paramLabel = "expire|prefix", description = "How the keys are removed.")
    private Way way = Way.expire;

    @Option(
            names = "--keys",
            paramLabel = "N",
            defaultValue = "1000000",
            description = "Number of keys. Default: ${DEFAULT-VALUE}.")
    private int keys;

    @Mixin
    private OutputDirectory output = new OutputDirectory();

    DeletionBench(Console console) {
        this.console = console;
    }

    public static void main(String[] args) throws IOException {
        Commands.main(DeletionBench::new, args);
    }

    @Override
    public Integer call() throws IOException {
        Commands.bounds("--keys", keys, 10_000, 100_000_000);
        Processes processes = Processes.below(output.path("deletions"));
        InetSocketAddress server = new InetSocketAddress(InetAddress.getLoopbackAddress(), ServerStarter.freePort());
        String address = "127.0.0.1:" + server.getPort();
        String program = output.program().toString();
        try (ServerStarter starter = new ServerStarter(processes);
                VarveClient client = VarveClient.connect("http://" + address)) {
            starter.start(SERVER, List.of(program, "server", "--data", DATA, "--http", address));
            starter.await(SERVER, () -> starter.answers("http://" + address + "/readyz"));
            new Steps(console).say("storing " + keys + " keys; each result is printed when it is known");
            boolean reached = way == Way.expire
                    ? new Expiry(client, server, keys).measure(this::say)
                    : new PrefixDeletion(client, processes.directory().resolve(DATA), keys).measure(this::say);
            return reached ? ExitCode.OK : ExitCode.FAILED;
        } finally {
            processes.remove(DATA);
        }
    }

    private void say(String line) {
        try {
            console.println("- " + line);
            console.out().flush();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
