package dev.varve.bench.everything;

import static java.util.Objects.requireNonNull;

import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.ServerStarter;
import dev.varve.client.VarveClient;
import dev.varve.embedded.EmbeddedStore;
import dev.varve.storage.StoreOptions;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** All that the rows use: a server of Varve, an embedded store, Valkey, and the connections. Not thread-safe. */
final class Servers implements Closeable {

    static final String VALKEY = "valkey-server";

    /** Holds the files of the server, of the embedded store and of the tools. */
    private static final String STORES = "stores";

    private static final String VARVE = "varve";
    private static final long PROGRAM_SECONDS = 120;

    enum Port {
        VARVE,
        HTTP,
        VALKEY
    }

    private final Processes processes;
    private final List<String> program;
    private final Map<Port, Integer> ports = new EnumMap<>(Port.class);
    private final Map<Port, Wire> wires = new EnumMap<>(Port.class);
    private final Map<Port, Integer> lastDatabases = new EnumMap<>(Port.class);
    private final ServerStarter valkey;
    private @Nullable ServerStarter varve;
    private @Nullable VarveClient client;
    private @Nullable EmbeddedStore embedded;

    /**
     * @param program the command that starts {@code varve}
     * @param firstPort the first of three ports, or 0 for any free ones
     */
    Servers(Processes processes, List<String> program, int firstPort) {
        this.processes = processes;
        this.program = program;
        this.valkey = new ServerStarter(processes);
        for (Port port : Port.values()) {
            ports.put(port, firstPort == 0 ? ServerStarter.freePort() : firstPort + ports.size());
        }
    }

    /** Stops Varve and closes the embedded store if they run, and starts both. Their caches are then empty. */
    void restartVarve() throws IOException {
        stopVarve();
        ServerStarter starter = new ServerStarter(processes);
        varve = starter;
        String options =
                "server --data %s/server --http %d --resp %d".formatted(STORES, port(Port.HTTP), port(Port.VARVE));
        starter.start(VARVE, with(program, options.split(" ", -1)));
        embedded = EmbeddedStore.open(stores().resolve("embedded"), StoreOptions.defaults());
        starter.await(VARVE, () -> starter.answers(url() + "/readyz"));
        client = VarveClient.connect(url());
        Scripts.load(wire(Port.VARVE));
    }

    /** Starts a Valkey that syncs each write before it answers, as Varve does. */
    void startValkey() throws IOException {
        String options = "--bind 127.0.0.1 --port %d --appendonly yes --appendfsync always".formatted(port(Port.VALKEY))
                + " --auto-aof-rewrite-percentage 0 --save "; // The last word is empty.
        valkey.start(VALKEY, with(List.of(VALKEY), options.split(" ", -1)));
        valkey.await(VALKEY, () -> {
            try {
                return wire(Port.VALKEY).ask("PING").equals("PONG");
            } catch (IOException _) {
                return false;
            }
        });
        Scripts.load(wire(Port.VALKEY));
    }

    private static List<String> with(List<String> command, String... words) {
        return Stream.concat(command.stream(), Stream.of(words)).toList();
    }

    private int port(Port port) {
        return requireNonNull(ports.get(port));
    }

    String url() {
        return "http://127.0.0.1:" + port(Port.HTTP);
    }

    Wire wire(Port port) throws IOException {
        Wire wire = wires.get(port);
        if (wire == null) {
            wire = new Wire(port(port));
            wires.put(port, wire);
        }
        return wire;
    }

    void reconnect(Port port) throws IOException {
        disconnect(port);
        var _ = wire(port);
    }

    private void disconnect(Port port) throws IOException {
        Wire wire = wires.remove(port);
        if (wire != null) {
            wire.close();
        }
    }

    /** Returns the bytes of all replies on the open connections. */
    long receivedBytes() {
        return wires.values().stream().mapToLong(Wire::receivedBytes).sum();
    }

    /** Returns the number of an empty database. There are 14, since {@code MOVE} uses database 1. */
    int newDatabase(Port port) {
        return 1 + lastDatabases.merge(port, 1, Integer::sum);
    }

    VarveClient client() {
        return requireNonNull(client);
    }

    EmbeddedStore embedded() {
        return requireNonNull(embedded);
    }

    /** Returns the text of a page of the HTTP port. */
    String page(String path) {
        return requireNonNull(varve).get(url() + path).body();
    }

    /** Returns the directory whose files a cold trial must read from the device. */
    Path stores() {
        return processes.directory().resolve(STORES);
    }

    /** Runs a command of {@code varve}, which keeps its journals in the working directory. */
    void runVarve(String... words) {
        List<String> command =
                with(List.of("env", "XDG_STATE_HOME=" + processes.directory()), program.toArray(String[]::new));
        run(with(command, words));
    }

    void run(List<String> command) {
        var _ = processes.run("tool", command, PROGRAM_SECONDS);
    }

    private void stopVarve() throws IOException {
        disconnect(Port.VARVE);
        disconnect(Port.HTTP);
        if (client != null) {
            client.close();
        }
        if (embedded != null) {
            embedded.close();
        }
        if (varve != null) {
            varve.close();
        }
    }

    @Override
    public void close() throws IOException {
        try (valkey) {
            stopVarve();
            disconnect(Port.VALKEY);
        }
    }
}
