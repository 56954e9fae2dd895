package dev.varve.sharding.jobs;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Rpc;
import dev.varve.sharding.balance.LoadReport;
import dev.varve.sharding.balance.Observer;
import dev.varve.sharding.balance.SampledKeys;
import dev.varve.sharding.replicas.ShardHost;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.random.RandomGenerator;

/**
 * Counts the sampled requests of this node's clients by shard, from one question of the root's leader to the next. It
 * counts nothing before the first question, and has no timer. Thread-safe.
 */
public final class LoadMeter {

    /** The question names the shards whose keys the next answer should have. */
    static final Rpc<List<Integer>, LoadReport> CALL = Rpc.of(
            MessageIds.SHARD_LOAD,
            Codec.ofFields(LoadMeter::writeIds, LoadMeter::readIds),
            Codec.<LoadReport>ofFields(LoadMeter::write, LoadMeter::read).orFailure());

    static final int KEYS_MAX = 128;

    /** The start of a longer key serves as well for a boundary. */
    static final int KEY_BYTES_MAX = 256;

    @GuardedBy("this")
    private final Map<Integer, Count> counts = new TreeMap<>();

    @GuardedBy("this")
    private List<Integer> watched = List.of();

    @GuardedBy("this")
    private boolean wasAsked;

    @GuardedBy("this")
    private long askedNanos;

    private static final class Count {
        private final SampledKeys keys = new SampledKeys(KEYS_MAX);
        private double requests;
        private double severalKeys;
    }

    /** Answers the questions to a node. */
    public void serve(ShardHost host, LongSupplier nanos) {
        host.nodeHost().serve(CALL, next -> CompletableFuture.completedFuture(report(next, nanos.getAsLong())));
    }

    /** Adds a request that stands for so many, and whose first key lies in a shard. */
    public synchronized void add(int shard, List<byte[]> keys, double weight, RandomGenerator random) {
        if (!wasAsked) {
            return;
        }
        Count count = counts.computeIfAbsent(shard, _ -> new Count());
        count.requests += weight;
        count.severalKeys += keys.size() > 1 ? weight : 0;
        if (watched.contains(shard)) {
            byte[] key = keys.getFirst();
            count.keys.add(Arrays.copyOf(key, Math.min(key.length, KEY_BYTES_MAX)), weight, random);
        }
    }

    /** Ends a period, and begins the next one. */
    synchronized LoadReport report(List<Integer> next, long nanos) {
        List<LoadReport.Shard> shards = new ArrayList<>();
        counts.forEach((shard, count) -> shards.add(new LoadReport.Shard(
                shard,
                Math.round(count.requests),
                Math.round(count.severalKeys),
                count.keys.keys().stream().map(SampledKeys.Weighted::key).toList())));
        LoadReport report = new LoadReport(wasAsked ? TimeUnit.NANOSECONDS.toMillis(nanos - askedNanos) : 0, shards);
        counts.clear();
        watched = next.stream().limit(Observer.WATCHED_MAX).toList();
        wasAsked = true;
        askedNanos = nanos;
        return report;
    }

    private static BodyWriter writeIds(BodyWriter out, List<Integer> shards) {
        out.i32(shards.size());
        shards.forEach(out::i32);
        return out;
    }

    private static List<Integer> readIds(BodyReader in) {
        List<Integer> shards = new ArrayList<>();
        for (int left = in.i32(); left > 0; left--) {
            shards.add(in.i32());
        }
        return shards;
    }

    private static BodyWriter write(BodyWriter out, LoadReport report) {
        out.i64(report.millis()).i32(report.shards().size());
        for (LoadReport.Shard shard : report.shards()) {
            out.i32(shard.id()).i64(shard.requests()).i64(shard.severalKeys());
            out.i32(shard.keys().size());
            shard.keys().forEach(out::longBytes);
        }
        return out;
    }

    private static LoadReport read(BodyReader in) {
        LoadReport report = new LoadReport(in.i64(), new ArrayList<>());
        for (int left = in.i32(); left > 0; left--) {
            LoadReport.Shard shard = new LoadReport.Shard(in.i32(), in.i64(), in.i64(), new ArrayList<>());
            for (int keys = in.i32(); keys > 0; keys--) {
                shard.keys().add(in.longBytes());
            }
            report.shards().add(shard);
        }
        return report;
    }
}
