package dev.varve.cli.cluster;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ErrorMessage;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import dev.varve.cli.Usage;
import dev.varve.cli.server.DefaultMemory;
import dev.varve.cli.shards.ShardClient;
import dev.varve.cli.shards.TrialShards;
import dev.varve.client.ClientOptions;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.protocol.Routes;
import dev.varve.storage.io.PrivateFiles;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jline.utils.Signals;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Starts the nodes of a cluster as processes of their own on this machine, and stops them when it is stopped. */
@Command(
        name = "dev-cluster",
        description = {
            "Starts a cluster on this machine, and prints the addresses of the nodes.",
            "Each node is a process. Ctrl-C stops all of them, and their data is kept. To simulate a"
                    + " failure, kill a node with 'kill -9 PID'. To get it back, restart this command."
        })
public final class DevClusterCommand implements Callable<Integer> {

    private static final int NODES_MAX = 9;
    private static final long SAY_NANOS = TimeUnit.SECONDS.toNanos(10);
    private static final int STOP_SECONDS = 30;
    private static final int OK = 200;
    private static final int PORT_MAX = 65_535;
    private static final String HOST = "127.0.0.1:";

    private final Console console;

    @Option(
            names = "--nodes",
            paramLabel = "N",
            defaultValue = "3",
            description = "Number of nodes, 1 to 9. A majority must run. Default: ${DEFAULT-VALUE}.")
    private int nodes;

    @Option(
            names = {"-d", "--data"},
            paramLabel = "DIR",
            defaultValue = "./varve-dev-cluster",
            description = "Directory for the data and logs of all nodes. Default: ${DEFAULT-VALUE}.")
    private Path data = Path.of("varve-dev-cluster");

    @Option(
            names = "--http-port",
            paramLabel = "PORT",
            defaultValue = "8080",
            description = "First HTTP port; the nodes use consecutive ports. Default: ${DEFAULT-VALUE}.")
    private int httpPort;

    @Option(
            names = "--raft-port",
            paramLabel = "PORT",
            defaultValue = "7080",
            description = "First port for traffic between the nodes. Default: ${DEFAULT-VALUE}.")
    private int raftPort;

    @Option(
            names = "--resp",
            arity = "0..1",
            paramLabel = "PORT",
            fallbackValue = "6379",
            description = "Also serve Redis clients, from this port on. Without a value: ${FALLBACK-VALUE}.")
    private @Nullable Integer respPort;

    @Option(
            names = "--shards",
            paramLabel = "N",
            description = "Divide the keys into 1 to 12 shards by their first letter. Each shard lies on"
                    + " three nodes. The data keep their shards for good.")
    private @Nullable Integer shards;

    public DevClusterCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        Usage.unlessWithin("--nodes", nodes, 1, NODES_MAX, Object::toString);
        if (shards != null) {
            Usage.unlessWithin("--shards", shards, 1, TrialShards.SHARDS_MAX, Object::toString);
            if (nodes < TrialShards.REPLICAS) {
                throw new Usage("--shards needs --nodes " + TrialShards.REPLICAS + " or more.");
            }
        }
        checkPorts("--http-port", httpPort);
        checkPorts("--raft-port", raftPort);
        if (respPort != null) {
            checkPorts("--resp", respPort);
        }
        CountDownLatch stop = new CountDownLatch(1);
        Signals.register("TERM", stop::countDown);
        Signals.register("INT", stop::countDown);
        Map<Integer, Process> running = new LinkedHashMap<>();
        try {
            for (int node = 1; node <= nodes; node++) {
                running.put(node, start(node));
            }
            for (int node = 1; node <= nodes; node++) {
                if (!awaitReady(node, running, stop)) {
                    return ExitCode.OK;
                }
            }
            List<String> ofShards = shards == null ? List.of() : arrangeShards(shards, stop);
            if (stop.getCount() == 0) {
                return ExitCode.OK;
            }
            for (Map.Entry<Integer, Process> each : running.entrySet()) {
                console.println("n" + each.getKey() + "      http://" + HOST + (httpPort + each.getKey() - 1) + "  pid "
                        + each.getValue().pid());
            }
            for (String line : ofShards) {
                console.println(line);
            }
            console.println("data    " + data.toAbsolutePath().normalize());
            console.println("use     export VARVE_URL=" + urls());
            if (respPort != null) {
                console.println("redis   " + addresses(respPort));
            }
            console.println("console http://" + HOST + httpPort + "/console/");
            console.println("try     curl -X PUT \"http://" + HOST + (httpPort + nodes - 1)
                    + "/v1/key?key=myKey\" -d \"myValue\"");
            console.out().flush();
            stop.await();
        } finally {
            stop(running.values());
        }
        console.say("Stopped.");
        return ExitCode.OK;
    }

    /** Returns a line for each shard; none if the command is stopped meanwhile. */
    private List<String> arrangeShards(int count, CountDownLatch stop) throws IOException {
        ConnectionOptions connection = new ConnectionOptions(console.environment());
        // A change is refused until all replicas have caught up, which takes a while on a busy machine.
        ClientOptions patient = ClientOptions.defaults().withRetryFor(connection.timeout());
        try (VarveClient client = connection.connect(urls(), patient)) {
            return TrialShards.arrange(new ShardClient(client, console, connection.timeout(), stop), count);
        } catch (IOException | Failure | VarveException e) {
            if (stop.getCount() == 0) {
                return List.of();
            }
            throw e;
        }
    }

    /** A node whose port is taken ends at once, but the others may wait for it, and would be blamed. */
    private void checkPorts(String option, int first) throws IOException {
        Usage.unlessWithin(option, first, 1, PORT_MAX - nodes + 1, Object::toString);
        for (int node = 1; node <= nodes; node++) {
            int port = first + node - 1;
            try (ServerSocket socket = new ServerSocket()) {
                socket.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
            } catch (BindException e) {
                throw new Failure("The port " + port + " of n" + node + " is in use (" + e.getMessage()
                        + "). Stop the process that uses it, or choose other ports with " + option + ".");
            }
        }
    }

    private Process start(int node) throws IOException {
        Path directory = data.resolve("n" + node);
        PrivateFiles.createDirectories(directory);
        PrivateFiles.open(log(node)).close();
        List<String> command = new ArrayList<>();
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(ManagementFactory.getRuntimeMXBean().getInputArguments());
        command.add("-D" + DefaultMemory.SERVERS_PROPERTY + "=" + nodes);
        command.addAll(List.of("-cp", System.getProperty("java.class.path"), "dev.varve.cli.Main", "server"));
        command.addAll(List.of("--data", directory.toString()));
        command.addAll(List.of("--http", HOST + (httpPort + node - 1)));
        command.addAll(List.of("--node-id", "n" + node, "--raft", HOST + (raftPort + node - 1), "--peers", peers()));
        if (respPort != null) {
            command.addAll(List.of("--resp", HOST + (respPort + node - 1)));
        }
        if (node == 1) {
            command.add("--bootstrap");
        }
        return new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(ProcessBuilder.Redirect.appendTo(log(node).toFile()))
                .start();
    }

    private String urls() {
        return IntStream.range(httpPort, httpPort + nodes)
                .mapToObj(port -> "http://" + HOST + port)
                .collect(Collectors.joining(","));
    }

    private String addresses(int first) {
        return IntStream.range(first, first + nodes)
                .mapToObj(port -> HOST + port)
                .collect(Collectors.joining(","));
    }

    private String peers() {
        return IntStream.rangeClosed(1, nodes)
                .mapToObj(node -> "n" + node + "=" + HOST + (raftPort + node - 1))
                .collect(Collectors.joining(","));
    }

    private Path log(int node) {
        return data.resolve("n" + node + ".log");
    }

    /**
     * Waits as long as all nodes live: a busy machine may take minutes. A node may wait for another one, so any that
     * ends is the reason to give up. Returns false if it is told to stop before.
     */
    boolean awaitReady(int node, Map<Integer, Process> running, CountDownLatch stop) throws InterruptedException {
        long said = console.ticker().nanos();
        String last = "";
        try (VarveClient client = VarveClient.connect("http://" + HOST + (httpPort + node - 1))) {
            for (String missing = missing(client); !missing.isEmpty(); missing = missing(client)) {
                for (Map.Entry<Integer, Process> each : running.entrySet()) {
                    if (!each.getValue().isAlive()) {
                        throw new Failure("n" + each.getKey() + " has exited. See its log " + log(each.getKey()) + ".");
                    }
                }
                if (console.ticker().nanos() - said > SAY_NANOS && !missing.equals(last)) {
                    said = console.ticker().nanos();
                    last = missing;
                    console.say("Waiting for n" + node + " (log " + log(node) + "): " + missing);
                }
                if (stop.await(20, TimeUnit.MILLISECONDS)) {
                    return false;
                }
            }
        }
        return true;
    }

    /** What a node lacks to be ready; empty if nothing. */
    private static String missing(VarveClient client) {
        try {
            ToolClient.Page page = ToolClient.of(client).page(Routes.READYZ);
            return page.status() == OK ? "" : "it is not ready: " + ErrorMessage.ofPage(page.text());
        } catch (VarveException silent) {
            return "it does not answer yet.";
        }
    }

    private static void stop(Iterable<Process> processes) throws InterruptedException {
        processes.forEach(Process::destroy);
        for (Process process : processes) {
            if (!process.waitFor(STOP_SECONDS, TimeUnit.SECONDS)) {
                process.destroyForcibly();
            }
        }
    }
}
