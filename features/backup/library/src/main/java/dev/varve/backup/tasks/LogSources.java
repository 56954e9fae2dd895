package dev.varve.backup.tasks;

import dev.varve.backup.progress.Pause;
import dev.varve.backup.source.BackupSource;
import dev.varve.backup.source.LogAnswer;
import dev.varve.backup.source.LogGoneException;
import dev.varve.backup.source.UnavailableException;
import java.io.IOException;
import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Finds the node that gives the log of one group: its leader, or else a follower. Not thread-safe. */
final class LogSources {

    /** How long a gap waits for a node that may have the missing entries. */
    private static final Duration FOLLOWER_WAIT = Duration.ofSeconds(30);

    /** Returns the part of a follower's answer that can be archived; null if there is none. */
    @FunctionalInterface
    interface Filter {
        @Nullable
        LogAnswer usable(LogAnswer answer) throws IOException;
    }

    private final int shard;
    private final Nodes nodes;
    private final TaskContext context;

    private @Nullable BackupSource leader;

    /** Since when no node that answers has the next entry; null if one had it. */
    private @Nullable Duration goneSince;

    LogSources(int shard, Nodes nodes, TaskContext context) {
        this.shard = shard;
        this.nodes = nodes;
        this.context = context;
    }

    /** The address of the node that was last asked as the leader. */
    String address() {
        return Objects.requireNonNull(leader).address();
    }

    /** Asks each node at most once, the last leader first. */
    LogAnswer askLeader(long afterIndex, boolean raise, Map<BackupSource, UnavailableException> silent)
            throws IOException {
        Set<String> reasons = new TreeSet<>();
        Set<BackupSource> asked = new HashSet<>();
        do {
            for (BackupSource source : nodes.from(leader)) {
                try {
                    if (asked.add(source)) {
                        leader = source;
                        return request(source, silent, () -> source.log(shard, afterIndex, raise));
                    }
                } catch (UnavailableException e) {
                    if (shard == 0 || e.reason() != UnavailableException.Reason.NO_REPLICA) {
                        reasons.add(TaskContext.sentence(e));
                    }
                }
            }
        } while (nodes.discover());
        leader = null;
        String why = String.join(" ", reasons);
        throw new UnavailableException(
                shard == 0 ? why : ("No node that answers leads shard " + shard + ". " + why).strip(), null);
    }

    /**
     * Asks all replicas for entries that the leader lacks.
     *
     * @return null if no replica has the next entry, or the cluster has no shards
     * @throws UnavailableException for a while, if a node that may have the entry does not answer
     */
    @Nullable
    LogAnswer askFollowers(long afterIndex, Map<BackupSource, UnavailableException> silent, Filter filter)
            throws IOException {
        if (!nodes.expectsShards()) {
            return null;
        }
        var _ = nodes.discover();
        UnavailableException doubt = null;
        for (BackupSource source : nodes.from(null)) {
            try {
                LogAnswer answer = filter.usable(request(source, silent, () -> source.staleLog(shard, afterIndex)));
                if (answer != null) {
                    stopWaiting();
                    return answer;
                }
            } catch (LogGoneException e) {
                // Another replica may have kept more.
            } catch (UnavailableException e) {
                doubt = e.reason() == UnavailableException.Reason.NO_REPLICA ? doubt : e;
            }
        }
        Duration since = goneSince == null ? context.elapsed() : goneSince;
        goneSince = since;
        if (doubt != null && !context.hasPassed(FOLLOWER_WAIT, since)) {
            throw new UnavailableException(
                    "The leader of " + TaskContext.group(shard) + " lacks entries that another node may have. "
                            + TaskContext.sentence(doubt),
                    doubt);
        }
        return null;
    }

    /** Records that no entry is missing any more, so that the next gap gets the whole wait. */
    void stopWaiting() {
        goneSince = null;
    }

    private interface Request {
        LogAnswer send() throws IOException;
    }

    /** Each request to a node that hangs takes a whole timeout, and would delay the logs of all other groups. */
    private LogAnswer request(BackupSource source, Map<BackupSource, UnavailableException> silent, Request request)
            throws IOException {
        UnavailableException earlier = silent.get(source);
        if (earlier != null) {
            throw earlier;
        }
        try {
            LogAnswer answer = request.send();
            nodes.answered(source);
            return answer;
        } catch (UnavailableException e) {
            Pause.checkInterrupt();
            nodes.failed(source, e);
            if (e.reason() == UnavailableException.Reason.SILENT) {
                silent.put(source, e);
            }
            throw e;
        }
    }
}
