package dev.varve.systemtests.requests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import dev.varve.protocol.ShardStatus.Shard;
import dev.varve.systemtests.Program;
import dev.varve.systemtests.requests.Wire.Answer;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/**
 * Gives a new cluster of four nodes its shards. The first leader hands every second shard to the node that had none. So
 * each of these two nodes reads some shards from its own replicas, and asks other nodes for the rest.
 */
final class ShardLayout {

    /** With {@code -Dvarve.shards}, the tests run on a cluster with shards. */
    static final boolean IS_WANTED = Boolean.getBoolean("varve.shards");

    static final List<String> NAMES = List.of("n1", "n2", "n3", "n4");

    private static final Pattern VOTER = Pattern.compile("\"voter\":true");

    private final int httpPort;

    private ShardLayout(int httpPort) {
        this.httpPort = httpPort;
    }

    /** Returns the node that has the first, third and fifth shard, and the node that has the others. */
    static List<String> arrange(int httpPort, List<String> boundaries) throws IOException {
        ShardLayout layout = new ShardLayout(httpPort);
        layout.await("GET /v1/cluster", text -> VOTER.matcher(text).results().count() == NAMES.size());
        List<Shard> shards = layout.run("enable?confirm=true");
        Shard first = shards.getFirst();
        String from = Objects.requireNonNull(first.leader());
        String to = NAMES.stream()
                .filter(name -> first.on(name) == null)
                .findFirst()
                .orElseThrow();
        for (String key : boundaries) {
            shards = layout.run("split?key=" + key);
        }
        assertThat(shards).hasSize(boundaries.size() + 1);
        for (int i = 1; i < shards.size(); i += 2) {
            layout.run("move?shard=" + shards.get(i).id() + "&from=" + from + "&to=" + to);
        }
        return List.of(from, to);
    }

    /** Runs a job. Returns the shards when each has a leader, and just three replicas. */
    private List<Shard> run(String order) throws IOException {
        long number =
                ShardJob.parse(await("POST /v1/shards/" + order, _ -> true)).number();
        String list = await("GET /v1/shards", text -> {
            ShardStatus status = ShardStatus.parse(text);
            ShardJob job = status.job(number);
            return job != null
                    && job.step().equals(ShardJob.DONE)
                    && status.shards().stream()
                            .allMatch(
                                    shard -> shard.isWhole() && shard.replicas().size() == 3);
        });
        return ShardStatus.parse(list).shards();
    }

    /** Repeats a request until it gets a wanted answer. A node that is behind causes a 503. */
    private String await(String line, Predicate<String> wanted) throws IOException {
        long end =
                System.nanoTime() + Duration.ofSeconds(Program.PATIENCE_SECONDS).toNanos();
        while (true) {
            try (Wire wire = new Wire(httpPort, null)) {
                Answer answer = wire.http(line, "", null);
                if (answer.status() == 200 && wanted.test(answer.body())) {
                    return answer.body();
                }
                assertThat(answer.status()).as("%s: %s", line, answer).isIn(200, 503);
                assertThat(System.nanoTime() - end)
                        .as("time is left for %s: %s", line, answer.body())
                        .isNegative();
            }
            LockSupport.parkNanos(Duration.ofMillis(50).toNanos());
        }
    }
}
