package dev.varve.shardserver;

import dev.varve.http.traffic.Amounts;
import dev.varve.http.traffic.BusiestLoad;
import dev.varve.http.traffic.RangeLoad;
import dev.varve.http.traffic.SlidingWindow;
import dev.varve.protocol.TopLoad;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.catalogue.ShardMap;
import dev.varve.sharding.jobs.LoadMeter;
import java.util.List;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;

/** Divides the sampled load of a node among the shards, for the reports and for the balancer. */
public final class ShardLoad implements RangeLoad {
    private final Supplier<ShardMap> shards;
    private final LoadMeter balancer;
    private final SlidingWindow<ShardSamples> recent =
            new SlidingWindow<>(BusiestLoad.RECENT_SECONDS, ShardSamples::new);
    private final SlidingWindow<ShardSamples> longer =
            new SlidingWindow<>(BusiestLoad.LONGER_SECONDS, ShardSamples::new);

    public ShardLoad(Supplier<ShardMap> shards, LoadMeter balancer) {
        this.shards = shards;
        this.balancer = balancer;
    }

    @Override
    public void add(List<byte[]> keys, Amounts amounts, long nanos, RandomGenerator random) {
        ShardMap map = shards.get();
        if (map.isSharded()) {
            Descriptor home = map.shardWith(keys.getFirst()).descriptor();
            boolean spans = !keys.stream().allMatch(home::has);
            recent.current(nanos).add(home.id(), spans, keys.getFirst(), amounts, random);
            longer.current(nanos).add(home.id(), spans, keys.getFirst(), amounts, random);
            balancer.add(home.id(), keys, amounts.requests(), random);
        }
    }

    @Override
    public TopLoad.Window addTo(TopLoad.Window window, long nanos) {
        ShardMap map = shards.get();
        if (!map.isSharded()) {
            return window;
        }
        List<ShardSamples> slices = (window.seconds() == BusiestLoad.RECENT_SECONDS ? recent : longer).all(nanos);
        return new TopLoad.Window(
                window.seconds(),
                window.coveredMillis(),
                window.total(),
                window.keys(),
                window.prefixes(),
                window.users(),
                window.clients(),
                ShardSamples.busiest(slices, map),
                ShardSamples.spanning(slices));
    }
}
