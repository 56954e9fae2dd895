package dev.varve.backup.tasks;

import dev.varve.backup.source.HoldEndedException;
import dev.varve.backup.source.UnavailableException;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Ends a backup whose passes make no progress. A pass makes progress if it is the first to copy all files of some
 * group, or if it copies files and leaves fewer bytes than the passes since then. Not thread-safe.
 */
final class Headway {

    /** How many holds in a row may end on one node without progress. It is less than the four that a node grants. */
    private static final int HOLDS_MAX = 3;

    /** The same for holds on changing nodes. A move says nothing about the next hold, so this limit is high. */
    private static final int MOVES_MAX = 20;

    /**
     * Why a group needs a new hold.
     *
     * @param address that of the hold; null if the group's log is lost, or leads to no shard of the backup
     * @param copied true if the hold has given some files
     */
    record Setback(IOException failure, @Nullable String address, boolean copied) {

        static Setback ofLog() {
            return new Setback(
                    new HoldEndedException("No replica has the entries that follow its files."), null, false);
        }

        static Setback ofMerge() {
            return new Setback(new HoldEndedException("It was merged while the holds were taken."), null, false);
        }

        String sentence(int shard) {
            String group = shard != 0 ? "Shard " + shard + ": " : address == null ? "The root: " : "";
            return group + TaskContext.sentence(failure);
        }

        private String remedy() {
            if (address == null) {
                return "Raise --log-retention-bytes on the nodes, or repeat the backup when clients write less.";
            }
            return address
                    + (copied
                            ? " replaces its files faster than they are copied. Free some space on its disk, or raise"
                                    + " --bytes-per-second."
                            : " may reach several nodes, as a load balancer does. Name each node in --url. A hold that"
                                    + " is left ends after five minutes.");
        }
    }

    /** The groups that any pass has copied. */
    private final Set<Integer> groups = new HashSet<>();

    private boolean newGroup;
    private boolean hadSetback;
    private long leastLackingBytes = Long.MAX_VALUE;

    /** The passes since the last progress, and those of them since a hold has changed its node. */
    private int fruitless;

    private int fruitlessInPlace;

    /** @param setbacks those of the last pass */
    void passBegins(List<ClusterHold.Part> holds, Map<Integer, Setback> setbacks) {
        newGroup = false;
        for (ClusterHold.Part hold : holds) {
            Setback last = setbacks.get(hold.shard());
            if (last != null && last.address() != null && !hold.address().equals(last.address())) {
                fruitlessInPlace = 0;
            }
        }
    }

    /** Records that all files of a group are copied. */
    void copied(int shard) {
        newGroup |= groups.add(shard);
    }

    /** True if an earlier pass has failed. */
    boolean hadSetback() {
        return hadSetback;
    }

    /**
     * Records a pass that has failed.
     *
     * @param lackingBytes what it has left. Copies are no progress if the store replaces them before the next hold
     * @throws HoldEndedException if no further pass should follow
     */
    void passEnded(NavigableMap<Integer, Setback> setbacks, long lackingBytes) throws HoldEndedException {
        hadSetback = true;
        boolean copied = setbacks.values().stream().anyMatch(Setback::copied);
        if (newGroup || (copied && lackingBytes < leastLackingBytes)) {
            leastLackingBytes = lackingBytes;
            fruitless = 0;
            fruitlessInPlace = 0;
            return;
        }
        Setback first = setbacks.firstEntry().getValue();
        String cause = first.sentence(setbacks.firstKey());
        if (++fruitlessInPlace >= HOLDS_MAX && !(first.failure() instanceof UnavailableException)) {
            throw new HoldEndedException(
                    cause + " That happened to " + HOLDS_MAX + " holds in a row. " + first.remedy());
        }
        if (++fruitless >= MOVES_MAX) {
            throw new HoldEndedException(cause + " " + MOVES_MAX + " holds in a row have ended before their files were"
                    + " copied. Raise --bytes-per-second, or run 'varve shards pause' for the backup.");
        }
    }
}
