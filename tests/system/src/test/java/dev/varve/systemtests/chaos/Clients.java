package dev.varve.systemtests.chaos;

import dev.varve.systemtests.ClusterProcesses;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** Makes the {@link Session}s of a run, and their threads. Thread-safe. */
final class Clients implements AutoCloseable {

    private static final long THINKING_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(60);

    private final Chaos chaos;
    private final List<Session.Node> nodes;
    private final SplittableRandom random;
    private final List<Session> sessions = new ArrayList<>();

    /** The work of a client. */
    @FunctionalInterface
    interface Work {
        void run(Session session) throws InterruptedException;
    }

    Clients(Chaos chaos, ClusterProcesses cluster, Map<String, Integer> redisPorts, SplittableRandom random) {
        this.chaos = chaos;
        this.nodes = cluster.names().stream()
                .map(node -> new Session.Node(cluster.node(node).url(), Objects.requireNonNull(redisPorts.get(node))))
                .toList();
        this.random = random;
    }

    List<String> urls() {
        return nodes.stream().map(Session.Node::url).toList();
    }

    synchronized Session newSession() {
        sessions.add(new Session("w" + sessions.size(), chaos, nodes, random.split()));
        return sessions.getLast();
    }

    /** Starts a client that repeats a call until the run is stopped. */
    Thread repeat(Work call) {
        return start(session -> {
            while (!chaos.stopped()) {
                session.wander();
                call.run(session);
                LockSupport.parkNanos(session.random().nextLong(THINKING_NANOS_MAX));
            }
        });
    }

    Thread start(Work work) {
        return start(newSession(), work);
    }

    /** Lends a session to a new thread, until that thread ends. */
    Thread start(Session session, Work work) {
        return Thread.startVirtualThread(() -> {
            try {
                work.run(session);
            } catch (InterruptedException ended) {
                // A watch has not ended in time, and that is reported.
            } catch (RuntimeException e) {
                chaos.violation(Check.HARNESS, "a client failed: " + e + " at " + List.of(e.getStackTrace()));
            }
        });
    }

    @Override
    public synchronized void close() {
        sessions.forEach(Session::close);
    }
}
