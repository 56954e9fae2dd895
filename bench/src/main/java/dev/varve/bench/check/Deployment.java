package dev.varve.bench.check;

import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.ServerStarter;
import dev.varve.bench.harness.VarveCluster;
import dev.varve.cli.Failure;
import java.io.Closeable;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntSupplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** A single server or a cluster of one build, with new stores. Closing kills the servers and removes their data. */
final class Deployment implements Closeable {

    /**
     * A server's own warm-up ends after a fixed time, so its effect would depend on the load of the machine. Compiler
     * threads must stay, since Linux reports the time only of threads that still exist.
     */
    private static final String OPTIONS = "-Dvarve.warm-up=false -XX:-UseDynamicNumberOfCompilerThreads";

    /** The counts are also taken on busy machines, where three nodes can take a minute to start. */
    private static final Duration START = Duration.ofMinutes(2);

    private static final String HOST = "127.0.0.1:";

    private final Processes processes;
    private final Build build;
    private final Requests requests;
    private final ServerStarter starter;
    private final List<Process> servers = new ArrayList<>();
    private final List<String> http;

    private final List<String> redis;
    private final List<String> raft;

    /** The HTTP address that gets the requests. */
    private String leader;

    /**
     * Starts the servers, without waiting for them.
     *
     * @param ports gives unused ports
     * @param javaOptions further options for the JVMs, separated by spaces
     * @param serverOptions further options for {@code varve server}
     */
    Deployment(
            Processes processes,
            IntSupplier ports,
            Build build,
            int nodes,
            String javaOptions,
            List<String> serverOptions,
            Requests requests) {
        this.processes = processes;
        this.build = build;
        this.requests = requests;
        starter = new ServerStarter(processes, START);
        http = addresses(ports, nodes);
        redis = addresses(ports, nodes);
        raft = addresses(ports, nodes == 1 ? 0 : nodes);
        leader = http.getFirst();
        String options = String.join(" ", System.getenv().getOrDefault("VARVE_JAVA_OPTS", ""), OPTIONS, javaOptions);
        for (int node = 0; node < nodes; node++) {
            List<String> command = new ArrayList<>(List.of("env", "VARVE_JAVA_OPTS=" + options));
            command.addAll(List.of(build.launcher().toString(), "server", "--data", name(node)));
            command.addAll(List.of("--http", http.get(node), "--resp", redis.get(node)));
            command.addAll(nodes == 1 ? List.of() : VarveCluster.options(raft, node));
            command.addAll(serverOptions);
            servers.add(starter.startTalking(name(node), command));
        }
    }

    private static List<String> addresses(IntSupplier ports, int count) {
        return Stream.generate(() -> HOST + ports.getAsInt()).limit(count).toList();
    }

    private String name(int node) {
        return build.name() + "-" + node;
    }

    /** Waits until the servers are ready, and writes the data that the workloads need. */
    void prepare() throws IOException {
        if (servers.size() > 1) {
            leader = VarveCluster.awaitLeader(starter, name(0), http);
        } else {
            starter.await(name(0), () -> starter.answers("http://" + leader + "/readyz"));
        }
        try (Clients client = new Clients(port(redis.get(http.indexOf(leader))), false, 1)) {
            client.send(requests.preparations(), requests::preparation, 1);
        }
    }

    /** Divides the keys evenly among some shards. */
    void shard(int shards) {
        VarveCluster.shard(starter, name(0), leader, requests.boundaries(shards));
    }

    /** Fails if the requests no longer go to the leader. Forwarding them has other costs. */
    void requireSameLeader() {
        if (servers.size() > 1
                && !VarveCluster.awaitLeader(starter, name(0), http).equals(leader)) {
            throw new Failure("The cluster of " + build.launcher() + " elected another leader, so its figures are void."
                    + " A stall of half a second causes that. Run the check on a quieter machine.");
        }
    }

    Clients connect(Workload workload, int count) throws IOException {
        int node = (http.indexOf(leader) + (workload == Workload.FOLLOWER_GET ? 1 : 0)) % http.size();
        return new Clients(port((workload.isHttp() ? http : redis).get(node)), workload.isHttp(), count);
    }

    KernelCounters counters() {
        return new KernelCounters(
                processes, servers, raft.stream().map(Deployment::port).toList());
    }

    private static int port(String address) {
        return Integer.parseInt(address.substring(address.lastIndexOf(':') + 1));
    }

    /** Sends the next requests of a workload, and returns when all are answered. */
    void send(Clients clients, Workload workload, int count) {
        try {
            clients.send(count, _ -> requests.next(workload, leader), workload.replies());
        } catch (IOException e) {
            throw failure(e);
        }
    }

    /** Removes the log of a single server from the page cache. */
    void dropLogPages() {
        String drop = "for file in \"$0\"/*.log; do dd if=\"$file\" iflag=nocache count=0 || true; done";
        var _ = processes.run("drop", List.of("sh", "-c", drop, name(0)), START.toSeconds());
    }

    /** Applies patches to the running servers, which must have the {@link Agent}. */
    void patch(List<Patch> patches) {
        try {
            for (Process server : servers) {
                Agent.patch(server, patches);
            }
        } catch (IOException e) {
            throw failure(e);
        }
    }

    private Failure failure(IOException cause) {
        String logs = IntStream.range(0, servers.size())
                .mapToObj(node -> "\n" + name(node) + ": " + processes.tail(name(node)))
                .collect(Collectors.joining());
        return new Failure("A server of " + build.launcher() + " failed: " + cause.getMessage() + logs, cause);
    }

    Build build() {
        return build;
    }

    List<Process> servers() {
        return servers;
    }

    /** Reads a number from a server. */
    interface Meter {
        long read(Process server) throws IOException;
    }

    /** Returns the sum over all servers. */
    long sum(Meter meter) throws IOException {
        long sum = 0;
        for (Process server : servers) {
            sum += meter.read(server);
        }
        return sum;
    }

    @Override
    public void close() throws IOException {
        servers.forEach(processes::kill);
        starter.close();
        for (int node = 0; node < servers.size(); node++) {
            processes.remove(name(node));
        }
    }
}
