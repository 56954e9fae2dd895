import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;

/** Changes the shards of a writer's cluster. It compiles with version 0.4.0 and later. */
record ShardOperator(WriteStores040 cluster) {

    /** Pauses the balancer, and keeps the prefix {@code quota/} together. */
    void enable(List<String> boundaries) throws Exception {
        run("/v1/shards/enable?replicas=3&confirm=true&paused=true");
        cluster.expect(204, cluster.admin, "PUT", "/v1/shards/kept?prefix=quota/", "");
        for (String key : boundaries) {
            run("/v1/shards/split?key=" + key);
        }
    }

    void run(String target) throws Exception {
        awaitDone(begin(target));
    }

    /** A job is refused while a replica is behind. */
    ShardJob begin(String target) throws Exception {
        AtomicReference<String> job = new AtomicReference<>();
        WriteStores040.await(target, () -> {
            HttpResponse<String> answer = cluster.send(0, cluster.admin, "", "POST", target, "");
            WriteStores020.require(answer.statusCode() < 300 || answer.statusCode() == 503, answer + answer.body());
            job.set(answer.body());
            return answer.statusCode() < 300;
        });
        return ShardJob.parse(job.get());
    }

    void awaitDone(ShardJob job) throws Exception {
        WriteStores040.await(job.toString(), () -> current(job).step().equals(ShardJob.DONE));
    }

    /** Returns the present state of a job. */
    ShardJob current(ShardJob job) throws Exception {
        ShardJob listed = status().job(job.number());
        return listed == null ? job : listed;
    }

    ShardStatus status() throws Exception {
        return ShardStatus.parse(cluster.expect(200, cluster.admin, "GET", "/v1/shards", ""));
    }

    Path folder(String node, int shard) {
        return cluster.home.resolve(node + "/data/shards/" + shard);
    }

    /** Puts keys in one batch, and returns its revision. That exceeds the earlier writes of their shards. */
    String writeAcross(List<String> keys, String value) throws Exception {
        List<String> puts = new ArrayList<>();
        for (String key : keys) {
            puts.add("{\"put\":{\"key\":\"%s\",\"value\":\"%s\"}}".formatted(key, value));
            cluster.stored(key, value);
        }
        String batch = "{\"do\":[" + String.join(",", puts) + "]}";
        HttpResponse<String> answer = cluster.send(0, cluster.admin, "", "POST", "/v1/batch", batch);
        WriteStores020.require(answer.statusCode() == 200, answer + answer.body());
        return answer.headers().firstValue("Varve-Revision").orElseThrow();
    }
}
