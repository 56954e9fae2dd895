package dev.varve.http.net;

import dev.varve.sequencer.sharing.Tenant;
import io.netty.channel.Channel;
import io.netty.util.AttributeKey;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Closes connections to free their descriptors: first the refused ones, then the newest ones of the tenants who have
 * the most. Thread-safe.
 */
final class ConnectionShedder {

    /** A loop may wait for a lock that the caller holds. */
    private static final long WAIT_SECONDS = 1;

    private static final AttributeKey<Arrival> ARRIVAL = AttributeKey.valueOf(ConnectionShedder.class, "arrival");

    private record Arrival(long nanos, boolean refused) {}

    record Candidate<T>(T connection, Tenant tenant, long openedNanos, boolean refused) {}

    private final Collection<EventLoopContext> loops;

    ConnectionShedder(Collection<EventLoopContext> loops) {
        this.loops = loops;
    }

    /** Notes when a connection was accepted, and whether it gets only a refusal. */
    static void accepted(Channel channel, long nowNanos, boolean refused) {
        channel.attr(ARRIVAL).set(new Arrival(nowNanos, refused));
    }

    private static Candidate<Connection> candidate(Connection connection) {
        Arrival arrival = connection.channel().attr(ARRIVAL).get();
        return new Candidate<>(connection, connection.tenant(), arrival.nanos(), arrival.refused());
    }

    /** Closes connections, and waits until their descriptors are free. An event loop does not wait. */
    void shed(int count) {
        Queue<Candidate<Connection>> all = new ConcurrentLinkedQueue<>();
        CompletableFuture<?> freed = onEachLoop(loop -> loop.connections().forEach(each -> all.add(candidate(each))))
                .thenRun(() -> choose(all, count).forEach(chosen -> chosen.later(chosen::abort)))
                // A selector releases the descriptor of a closed channel in its next round.
                .thenCompose(_ -> onEachLoop(_ -> {}))
                .thenCompose(_ -> onEachLoop(_ -> {}));
        if (loops.stream().noneMatch(loop -> loop.eventLoop().inEventLoop())) {
            var _ = freed.orTimeout(WAIT_SECONDS, TimeUnit.SECONDS)
                    .exceptionally(_ -> null)
                    .join();
        }
    }

    /** Runs a task in a later round of each loop. */
    private CompletableFuture<Void> onEachLoop(Consumer<EventLoopContext> task) {
        List<CompletableFuture<Void>> ends = new ArrayList<>();
        for (EventLoopContext loop : loops) {
            if (!loop.eventLoop().isShuttingDown()) {
                ends.add(CompletableFuture.runAsync(() -> task.accept(loop), step -> {
                    var _ = loop.eventLoop().schedule(step, 1, TimeUnit.MILLISECONDS);
                }));
            }
        }
        return CompletableFuture.allOf(ends.toArray(CompletableFuture[]::new));
    }

    /** Ranks the connections of each tenant by age, and returns those with the highest ranks; of equals, the newest. */
    static <T> List<T> choose(Collection<Candidate<T>> all, int count) {
        record Ranked<C>(C connection, int rank) {}
        List<Candidate<T>> oldestFirst = new ArrayList<>(all);
        oldestFirst.sort((one, other) -> Long.signum(one.openedNanos() - other.openedNanos()));
        Map<Tenant, Integer> counts = new HashMap<>();
        List<Ranked<T>> ranked = new ArrayList<>();
        for (Candidate<T> each : oldestFirst) {
            int rank = each.refused() ? Integer.MAX_VALUE : counts.merge(each.tenant(), 1, Integer::sum);
            ranked.add(new Ranked<>(each.connection(), rank));
        }
        ranked.sort(Comparator.comparingInt(Ranked::rank));
        return ranked.reversed().stream().limit(count).map(Ranked::connection).toList();
    }
}
