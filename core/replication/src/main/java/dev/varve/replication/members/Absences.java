package dev.varve.replication.members;

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Reports nodes that a leader cannot reach. A node is reported once when it is unreachable at two checks in a row, and
 * once when it is reachable again. A restart is normal, so only a longer absence gets a warning. Not thread-safe.
 */
final class Absences {

    /** An absence that lasts this long is more than a restart. */
    static final long WARN_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final Consumer<String> warn;
    private final Consumer<String> inform;
    private final Map<String, Absence> absences = new HashMap<>();

    private static final class Absence {

        private final long sinceNanos;
        private boolean reported;
        private boolean warned;

        Absence(long sinceNanos) {
            this.sinceNanos = sinceNanos;
        }
    }

    /**
     * @param warn receives a message about a node that stays unreachable
     * @param inform receives a message about a node that has become unreachable, or is reachable again
     */
    Absences(Consumer<String> warn, Consumer<String> inform) {
        this.warn = warn;
        this.inform = inform;
    }

    /** Checks the nodes that are unreachable now, each with the reason. */
    void look(Map<String, String> gone, long nowNanos) {
        gone.forEach((node, reason) -> {
            Absence absence = absences.get(node);
            if (absence == null) {
                absences.put(node, new Absence(nowNanos));
            } else if (!absence.reported) {
                absence.reported = true;
                inform.accept("node " + node + " gets no log: " + reason);
            } else if (!absence.warned && nowNanos - absence.sinceNanos >= WARN_NANOS) {
                absence.warned = true;
                warn.accept("node " + node + " gets no log, and has been unreachable for a minute: " + reason);
            }
        });
        absences.forEach((node, absence) -> {
            if (absence.reported && !gone.containsKey(node)) {
                inform.accept("node " + node + " gets log again");
            }
        });
        absences.keySet().retainAll(gone.keySet());
    }

    /** Forgets all reports. Called while this node does not lead; the next leadership starts afresh. */
    void forget() {
        absences.clear();
    }
}
