package dev.varve.server.traffic;

import dev.varve.replication.node.NodeWaits;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ServedStore;
import dev.varve.sharding.Shards;
import dev.varve.sharding.catalogue.ShardMap;
import java.time.InstantSource;
import java.util.SplittableRandom;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/** The slow requests and the load of a node, which all its event loops record. Thread-safe. */
public final class Traffic {

    private final SlowLog slow;
    private final BusiestLoad busiest;
    private final GcPauses pauses;

    /** Samples need not be unpredictable. A fixed seed makes tests repeatable. */
    private final SplittableRandom random = new SplittableRandom(1);

    /** Null until the store is open. */
    private volatile @Nullable ServedStore served;

    public Traffic(LongSupplier ticker, InstantSource wallClock) {
        this.slow = new SlowLog(wallClock);
        this.busiest = new BusiestLoad(ticker, random.split(), this::shardMap);
        this.pauses = new GcPauses(GcPauses::jvmMillis);
    }

    /** Explains slow requests by the waits of this store from now on, and tells its balancer of the load. */
    public void serve(ServedStore store) {
        served = store;
        busiest.feed(Shards.of(store).load());
    }

    private ShardMap shardMap() {
        ServedStore store = served;
        return store == null ? ShardMap.UNSHARDED : Shards.of(store).map();
    }

    public SlowLog slow() {
        return slow;
    }

    public BusiestLoad busiest() {
        return busiest;
    }

    /** Creates the part of one event loop. */
    public synchronized LoopTraffic newLoop() {
        return new LoopTraffic(this, new Sampler(random.split()));
    }

    GcPauses pauses() {
        return pauses;
    }

    void addSlow(RequestFacts request, Span span, ClientWaits waits) {
        NodeWaits node = waits(request, span);
        slow.add(request, span, Stages.of(span, request.access(), waits, node), pauses.during(span));
    }

    /** Returns the waits of the replica that has the request's first key. */
    private NodeWaits waits(RequestFacts request, Span span) {
        ServedStore store = served;
        if (store == null) {
            return NodeWaits.NONE;
        }
        Shards shards = Shards.of(store);
        Replica replica = !shards.isSharded() || request.keys().isEmpty()
                ? store.replica()
                : shards.host()
                        .replica(shards.map()
                                .shardWith(request.keys().getFirst())
                                .id());
        return replica == null
                ? NodeWaits.elsewhere(span.beganNanos(), span.endNanos())
                : NodeWaits.of(replica, span.beganNanos(), span.endNanos());
    }
}
