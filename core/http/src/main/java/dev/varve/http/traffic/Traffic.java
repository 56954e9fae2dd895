package dev.varve.http.traffic;

import dev.varve.replication.node.NodeWaits;
import dev.varve.replication.node.Replica;
import java.time.InstantSource;
import java.util.List;
import java.util.SplittableRandom;
import java.util.function.Function;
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
    private volatile @Nullable Function<List<byte[]>, @Nullable Replica> replicas;

    public Traffic(LongSupplier ticker, InstantSource wallClock) {
        this.slow = new SlowLog(wallClock);
        this.busiest = new BusiestLoad(ticker, random.split());
        this.pauses = new GcPauses(GcPauses::jvmMillis);
    }

    /**
     * Explains slow requests by the waits of their replicas from now on.
     *
     * @param ofKeys returns the replica that has the first of a request's keys; null if this node has none
     */
    public void explainBy(Function<List<byte[]>, @Nullable Replica> ofKeys) {
        replicas = ofKeys;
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
        Function<List<byte[]>, @Nullable Replica> ofKeys = replicas;
        if (ofKeys == null) {
            return NodeWaits.NONE;
        }
        Replica replica = ofKeys.apply(request.keys());
        return replica == null
                ? NodeWaits.elsewhere(span.beganNanos(), span.endNanos())
                : NodeWaits.of(replica, span.beganNanos(), span.endNanos());
    }
}
