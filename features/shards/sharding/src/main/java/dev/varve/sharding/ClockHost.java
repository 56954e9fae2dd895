package dev.varve.sharding;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.storage.io.Environment;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/** Connects the {@link RevisionClock} of a node to its replicas and to the other nodes. Thread-safe. */
final class ClockHost implements RevisionClock.Host {

    private static final Rpc<ClockReport, ClockReport> EXCHANGE =
            Rpc.of(MessageIds.CLOCK, ClockReport.CODEC, ClockReport.CODEC).urgent();

    private static final long ANSWER_MILLIS = (PeerClock.SILENT_TICKS - 1) * RevisionClock.TICK_MILLIS;

    private final ShardHost host;

    private ClockHost(ShardHost host) {
        this.host = host;
    }

    /** Creates the clock of a node, and lets it answer the other nodes. */
    static RevisionClock serve(ShardHost host, Environment environment) {
        RevisionClock clock = new RevisionClock(
                new ClockHost(host), environment.ticker(), environment.random().nextLong());
        host.nodeHost().serve(EXCHANGE, report -> CompletableFuture.completedFuture(clock.asked(report)));
        return clock;
    }

    @Override
    public String node() {
        return host.node();
    }

    @Override
    public List<String> others() {
        return host.peers().replicas(0).stream()
                .filter(node -> !node.equals(node()))
                .toList();
    }

    @Override
    public long clusterMicros() {
        return host.clusterMicros();
    }

    @Override
    public long loggedRevision() {
        return Stream.concat(Stream.ofNullable(host.replica(0)), host.replicas().stream())
                .mapToLong(replica -> replica.store().state().log().state().nextRevision() - 1)
                .max()
                .orElse(0);
    }

    @Override
    public CompletableFuture<ClockReport> exchange(String node, ClockReport report) {
        Peers peers = host.peers();
        return peers.send(node, NodeHost.NODE, EXCHANGE, report, null, peers.in(ANSWER_MILLIS));
    }

    @Override
    public void later(Runnable task, long millis) {
        host.nodeHost().timers().schedule(task, millis);
    }
}
