package dev.varve.bench.startup;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.ServerStarter;
import dev.varve.client.VarveClient;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The start of a server that was filled and then killed with SIGKILL.
 *
 * @param firstReadSeconds from the start of the process to the first value
 * @param openingSeconds the part of that time in which the server opened its store
 */
record Restart(double firstReadSeconds, double openingSeconds) {

    private static final int BATCH = 500;
    private static final String SERVER = "restarted";
    private static final String OPENING_METRIC = "varve_open_seconds ";

    /** @param command starts a server at this URL, on an empty directory */
    static Restart measure(Processes processes, List<String> command, String url, int keys) {
        try (ServerStarter starter = new ServerStarter(processes);
                VarveClient client = VarveClient.connect(url)) {
            Process server = starter.start(SERVER, command);
            starter.await(SERVER, () -> starter.answers(url + "/readyz"));
            fill(client, keys);
            processes.kill(server);
        }
        try (ServerStarter starter = new ServerStarter(processes)) {
            long begun = System.nanoTime();
            starter.start(SERVER, command);
            starter.await(SERVER, () -> starter.answers(url + "/read?key=" + key(keys / 2)));
            double seconds = (System.nanoTime() - begun) / 1e9;
            String opening = starter.get(url + "/metrics")
                    .body()
                    .lines()
                    .filter(line -> line.startsWith(OPENING_METRIC))
                    .findFirst()
                    .orElseThrow();
            return new Restart(seconds, Double.parseDouble(opening.substring(OPENING_METRIC.length())));
        }
    }

    private static void fill(VarveClient client, int keys) {
        for (int first = 0; first < keys; first += BATCH) {
            client.putBatch(IntStream.range(first, Math.min(keys, first + BATCH))
                    .mapToObj(number -> "\"%s\":\"%0256d\"".formatted(key(number), number))
                    .collect(Collectors.joining(",", "{", "}"))
                    .getBytes(UTF_8));
        }
    }

    private static String key(int number) {
        return "user%012d".formatted(number);
    }
}
