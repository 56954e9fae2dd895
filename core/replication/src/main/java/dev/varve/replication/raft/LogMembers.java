package dev.varve.replication.raft;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.storage.format.RaftConfiguration;
import java.util.Map;
import java.util.NavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The newest configuration in this node's log, which is in effect whether it is committed or not (Raft, section 6).
 * JRaft does not report all changes to a state machine: those of learners alone are missing. Thread-safe.
 */
public final class LogMembers {

    private final Consumer<RaftConfiguration> listener;

    /** The configurations by index. One is removed once a newer one is in effect at the start of the log. */
    private final NavigableMap<Long, RaftConfiguration> configurations = new ConcurrentSkipListMap<>();

    @GuardedBy("this")
    private @Nullable RaftConfiguration reported;

    /** @param listener receives the newest configuration whenever it changes; must not block */
    public LogMembers(Consumer<RaftConfiguration> listener) {
        this.listener = listener;
    }

    /** Adds a configuration from an entry of the log, or from the checkpoint after an entry. */
    synchronized void add(long index, RaftConfiguration members) {
        configurations.put(index, members);
        report();
    }

    /** Removes the entries above this index, which are being replaced. */
    synchronized void truncateSuffix(long lastIndexKept) {
        configurations.tailMap(lastIndexKept, false).clear();
        report();
    }

    /** Removes the entries below this index. They are no longer in the log, and cannot be replaced. */
    synchronized void truncatePrefix(long firstIndexKept) {
        Long last = configurations.floorKey(firstIndexKept);
        if (last != null) {
            configurations.headMap(last, false).clear();
        }
    }

    /** Returns whether a configuration has this index. Takes no lock, since the caller may hold those of JRaft. */
    boolean hasEntry(long index) {
        return configurations.containsKey(index);
    }

    /** Returns whether a node is a member, voting or not, after the entry with this index. */
    synchronized boolean include(String member, long index) {
        Map.Entry<Long, RaftConfiguration> then = configurations.floorEntry(index);
        return then != null
                && (then.getValue().voters().contains(member)
                        || then.getValue().learners().contains(member));
    }

    @GuardedBy("this")
    private void report() {
        Map.Entry<Long, RaftConfiguration> newest = configurations.lastEntry();
        if (newest != null && !newest.getValue().equals(reported)) {
            reported = newest.getValue();
            listener.accept(newest.getValue());
        }
    }
}
