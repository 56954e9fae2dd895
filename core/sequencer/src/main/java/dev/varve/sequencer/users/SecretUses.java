package dev.varve.sequencer.users;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * When each secret was last used. A request only sets a flag, and usually finds it set: it reads no clock, takes no
 * lock, and writes nothing to the log. {@link #sweep} turns the flags into times. The times are in memory only, and
 * there is at most one for each secret that exists. Thread-safe.
 */
public final class SecretUses {

    private final LongSupplier wallMicros;
    private final Supplier<UserTable> table;
    private final long sinceMicros;
    private final Map<Long, Use> uses = new ConcurrentHashMap<>();

    /** Shared by all requests that have no secret of a user. */
    private final Use ignored = new Use();

    private volatile Others others = (ids, callback) -> callback.accept(Report.NONE);

    /** The uses of one secret on this node. */
    public static final class Use {

        private volatile boolean seen = true;
        private volatile long lastMicros;

        private Use() {}

        /** Records that the secret is being used. */
        public void note() {
            if (!seen) { // A write for each request would move the cache line between the processors.
                seen = true;
            }
        }
    }

    /**
     * The last uses of some secrets, in microseconds since 1970 on the wall clocks of the nodes.
     *
     * @param lastMicros the last use of each secret that was used, by id
     * @param sinceMicros from when on all nodes that have answered know of every use
     * @param silent the names of the nodes that have not answered
     */
    public record Report(Map<Long, Long> lastMicros, long sinceMicros, List<String> silent) {

        /** The report of no node. */
        public static final Report NONE = new Report(Map.of(), 0, List.of());

        /** Combines the reports of different nodes. */
        public Report and(Report other) {
            Map<Long, Long> last = new HashMap<>(lastMicros);
            other.lastMicros.forEach((id, micros) -> last.merge(id, micros, Math::max));
            List<String> nodes = new ArrayList<>(silent);
            nodes.addAll(other.silent);
            return new Report(last, Math.max(sinceMicros, other.sinceMicros), nodes);
        }
    }

    /** Asks the other nodes of a cluster. Never blocks, and calls the callback once. */
    @FunctionalInterface
    public interface Others {
        void ask(List<Long> ids, Consumer<Report> callback);
    }

    SecretUses(LongSupplier wallMicros, Supplier<UserTable> table) {
        this.wallMicros = wallMicros;
        this.table = table;
        this.sinceMicros = wallMicros.getAsLong();
    }

    /**
     * Records that a valid secret is being used, and returns where to record its further uses.
     *
     * @param id the id of the secret; 0 for a request without the secret of a user
     */
    public Use begin(long id) {
        Use use = id == 0 ? ignored : uses.computeIfAbsent(id, added -> new Use());
        use.note();
        return use;
    }

    /** Dates the uses since the last call, and forgets removed secrets. Should be called every second. */
    public void sweep() {
        long now = wallMicros.getAsLong();
        uses.forEach((id, use) -> {
            if (use.seen) {
                use.lastMicros = now; // First, so that a report never misses the use.
                use.seen = false;
            } else if (!table.get().hasSecret(id)) { // Read only now: an earlier table may lack a new secret.
                uses.remove(id);
            }
        });
    }

    /** Returns the uses on this node. */
    public Report here(List<Long> ids) {
        Map<Long, Long> last = new HashMap<>();
        for (long id : ids) {
            Use use = uses.get(id);
            if (use != null) {
                last.put(id, use.seen ? wallMicros.getAsLong() : use.lastMicros);
            }
        }
        return new Report(last, sinceMicros, List.of());
    }

    /** Makes {@link #everywhere} ask the other nodes of a cluster. */
    public void include(Others nodes) {
        others = nodes;
    }

    /** Collects the uses on all nodes. Never blocks; the callback is called once, on any thread. */
    public void everywhere(List<Long> ids, Consumer<Report> callback) {
        others.ask(ids, report -> callback.accept(here(ids).and(report)));
    }
}
