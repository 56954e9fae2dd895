package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import java.net.URLEncoder;
import java.time.Duration;
import java.util.List;

/**
 * Enables, splits and merges shards by the routes of an operator. Each call returns when its job has succeeded.
 *
 * @param node has the log that a failure shows
 */
record ShardChanges(VarveClient admin, ServerProcess node) {

    static final String ENABLE = "/v1/shards/enable?replicas=3&confirm=true&paused=true";

    void enable() {
        run(ENABLE);
    }

    void split(String key) {
        run("/v1/shards/split?key=" + URLEncoder.encode(key, UTF_8));
    }

    /** Returns the request that removes a boundary. */
    String mergeAt(String key) {
        List<ShardStatus.Shard> shards = status().shards();
        int upper = shards.stream()
                .map(shard -> String.valueOf(shard.start()))
                .toList()
                .indexOf(key);
        return "/v1/shards/merge?shard=" + shards.get(upper - 1).id() + "&with="
                + shards.get(upper).id();
    }

    void merge(String key) {
        run(mergeAt(key));
    }

    ShardStatus status() {
        return ShardStatus.parse(
                ToolClient.of(admin).document("GET", "/v1/shards", null, null).text());
    }

    private void run(String target) {
        long number = ShardJob.parse(ToolClient.of(admin)
                        .document("POST", target, null, null)
                        .text())
                .number();
        node.await("the job of " + target, Duration.ofMillis(100), () -> {
            ShardJob job = status().job(number);
            assertThat(job == null ? null : job.step()).as("%s", job).isNotEqualTo(ShardJob.CANCELLED);
            return job != null && !job.isRunning();
        });
    }
}
