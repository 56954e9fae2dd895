package dev.varve.systemtests.requests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.systemtests.Program;
import dev.varve.systemtests.ServerProcess;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Clients fill all budgets of the smallest supported heap at once, and the servers survive. Commands may be refused
 * meanwhile. {@code -Dvarve.budgets.seconds} sets the duration of the load.
 */
@Tag("proof")
class BudgetsTest {

    private static final long SECONDS = Long.getLong("varve.budgets.seconds", 12);
    private static final String MEBIBYTE = "v".repeat(1 << 20);
    private static final String ALLOCATE =
            "local t = {} for i = 1, ARGV[1] do t[i] = string.rep('x', 10000) .. i end return #t";

    /** Some connections that repeat a command. Its argument differs for each connection and repetition. */
    private record Load(String name, int connections, IntFunction<List<String>> command) {}

    private static final List<Load> VALUES = List.of(
            new Load("large requests", 32, i -> List.of("SET", "az".charAt(i % 2) + "/value/" + i % 128, MEBIBYTE)),
            new Load("large answers", 32, i -> List.of("GET", "az".charAt(i % 2) + "/value/" + i % 128)));

    private static final List<Load> OTHERS = List.of(
            new Load("small requests", 64, i -> List.of("SET", "cache/" + i, MEBIBYTE.substring(0, 15_000))),
            new Load("stored values", 4, i -> List.of("COPY", "a/value/" + i % 8 * 2, "z/copy/" + i % 8, "REPLACE")),
            new Load("the largest scripts", 2, _ -> List.of("EVAL_RO", ALLOCATE, "0", "1400")),
            new Load("small scripts", 4, _ -> List.of("EVAL_RO", ALLOCATE, "0", "100")),
            new Load("cached scripts", 1, i -> List.of("SCRIPT", "LOAD", "--" + i + MEBIBYTE.substring(0, 200_000))),
            new Load("locked keys", 3, i -> withKeys("DEL", i % 3, 9000)),
            new Load("keys of reads", 3, i -> withKeys("MGET", i % 3, 9000)),
            new Load(
                    "changes of scripts",
                    2,
                    i -> List.of(
                            "EVAL",
                            "for i = 1, 3000 do redis.call('set', KEYS[1] .. i, string.rep('x', 1200)) end",
                            "1",
                            "b/" + i % 2)),
            new Load("counts for ranks", 1, i -> List.of("ZRANK", "ranks", "m" + i % 20_000)),
            new Load("blocked commands", 8, i -> concat(withKeys("BLPOP", 3 + i % 8, 2000), "1")));

    /** The first word of the replies that each load has got. */
    private final Map<String, Map<String, Integer>> replies = new ConcurrentHashMap<>();

    private static List<String> withKeys(String command, int group, int count) {
        Stream<String> keys = IntStream.range(0, count).mapToObj(i -> "az".charAt(i % 2) + "/" + group + "/" + i);
        return Stream.concat(Stream.of(command), keys).toList();
    }

    private static List<String> concat(List<String> words, String last) {
        return Stream.concat(words.stream(), Stream.of(last)).toList();
    }

    @Test
    void oneServerSurvives(@TempDir Path directory) throws IOException {
        int port = FreePort.find();
        try (ServerProcess server = new ServerProcess(
                directory,
                arguments -> Program.command(Nodes.JVM, arguments),
                "--memory=256MiB",
                "--resp=127.0.0.1:" + port)) {
            server.start();
            run(VALUES, List.of(port), List.of(server));
            fillAll(List.of(port), List.of(server));
        }
    }

    @Test
    void aClusterSurvives(@TempDir Path directory) throws IOException {
        try (Nodes nodes = new Nodes(directory)) {
            List<Integer> ports =
                    nodes.start(List.of("m")).stream().map(nodes::redisPort).toList();
            fillAll(ports, nodes.names().stream().map(nodes.processes()::node).toList());
        }
    }

    private void fillAll(List<Integer> ports, List<ServerProcess> servers) throws IOException {
        try (Wire http = new Wire(URI.create(servers.getFirst().url()).getPort(), null)) {
            Wire.Answer quota =
                    http.http("PUT /v1/quotas?prefix=cache/&max_bytes=1000000000&when_full=evict", "", null);
            assertThat(quota.isError()).as("%s", quota).isFalse();
        }
        String fill = "for i = 0, 19999 do redis.call('zadd', KEYS[1], i, 'm' .. i) end";
        Load ranks = new Load("members", 1, _ -> List.of("EVAL", fill, "1", "ranks"));
        servers.getFirst().await("a sorted set is written", () -> works(ranks, ports.getFirst()));
        run(Stream.concat(VALUES.stream(), OTHERS.stream()).toList(), ports, servers);
    }

    private void run(List<Load> loads, List<Integer> ports, List<ServerProcess> servers) {
        long endNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(SECONDS);
        List<CompletableFuture<Void>> clients = new ArrayList<>();
        for (Load load : loads) {
            for (int i = 0; i < load.connections; i++) {
                int first = i;
                int port = ports.get(clients.size() / 2 % ports.size());
                clients.add(CompletableFuture.runAsync(
                        () -> repeat(load, first, port, endNanos), Thread::startVirtualThread));
            }
        }
        clients.forEach(CompletableFuture::join);
        System.out.println("replies: " + replies);
        for (ServerProcess server : servers) {
            assertThat(server.log()).doesNotContain("OutOfMemory", "OutOfDirectMemory", "unexpected error");
            assertThat(server.isAlive()).as(server::log).isTrue();
        }
        for (Load load : loads) { // No memory has leaked, and no load has failed for another reason.
            servers.getFirst().await(load.name + " work alone", () -> works(load, ports.getFirst()));
        }
    }

    private void repeat(Load load, int first, int port, long endNanos) {
        Map<String, Integer> own = replies.computeIfAbsent(load.name, _ -> new ConcurrentHashMap<>());
        try (Wire wire = new Wire(port, null)) {
            for (int i = first; System.nanoTime() - endNanos < 0; i += load.connections + 1) {
                Wire.Answer answer = wire.call(load.command.apply(i).toArray(String[]::new));
                own.merge(answer.isError() ? answer.text().split(" ", 2)[0] : "ok", 1, Integer::sum);
            }
        } catch (IOException e) { // The server may close a connection, and its death shows afterwards.
            own.merge("closed", 1, Integer::sum);
        }
    }

    private static boolean works(Load load, int port) {
        try (Wire wire = new Wire(port, null)) {
            Wire.Answer answer = wire.call(load.command.apply(0).toArray(String[]::new));
            assertThat(answer.text()).as(load.name).doesNotStartWith("-ERR");
            return !answer.isError();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
