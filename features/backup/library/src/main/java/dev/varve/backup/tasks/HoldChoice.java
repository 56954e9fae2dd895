package dev.varve.backup.tasks;

import dev.varve.backup.format.Backup;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.source.BackupSource;
import dev.varve.backup.source.Hold;
import dev.varve.backup.source.UnavailableException;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the node of one group's backup. Each member has its own files, so any node but that of the newest backup
 * costs a full copy. Not thread-safe.
 */
final class HoldChoice {

    /** The nodes that have not failed. The first one is the choice. */
    private final Deque<BackupSource> sources;

    private final Nodes nodes;
    private final int shard;
    private final TaskContext context;

    /** The id of the node to look for, if no address is that of the newest backup. */
    private @Nullable String wanted;

    /** True if the first node has files in the repository, and so is worth waiting for. */
    private boolean patient;

    /** The last failure of a node that may have a replica of the shard. */
    private String trouble = "";

    HoldChoice(Nodes nodes, int shard, @Nullable Backup newest, TaskContext context) {
        List<BackupSource> all = nodes.from(null);
        this.nodes = nodes;
        this.shard = shard;
        this.sources = new ArrayDeque<>();
        this.context = context;
        for (BackupSource source : all) {
            if (newest != null && source.address().equals(newest.address()) && !nodes.isSilent(source)) {
                sources.addFirst(source);
                patient = all.size() > 1;
            } else {
                sources.addLast(source);
            }
        }
        wanted = newest == null || shard != 0 || patient || all.size() == 1 ? null : newest.node();
    }

    /** The address of the node that granted the last hold. */
    String address() {
        return sources.getFirst().address();
    }

    /**
     * Takes a hold.
     *
     * @throws UnavailableException if no node grants one
     */
    Hold take() throws IOException {
        Hold hold = findWanted();
        while (hold == null) {
            try {
                hold = takeFirst();
            } catch (UnavailableException e) {
                giveUp(e);
            }
        }
        patient = true;
        return hold;
    }

    private @Nullable Hold findWanted() throws IOException {
        String node = wanted;
        wanted = null;
        for (int tried = 0; node != null && tried < sources.size(); tried++) {
            try {
                Hold hold = sources.getFirst().hold(shard);
                if (hold.state().identity().nodeId().equals(node)) {
                    return hold;
                }
                context.release("the hold on " + address(), hold);
            } catch (UnavailableException e) {
                // It is asked again if no other node is the wanted one.
            }
            sources.addLast(sources.removeFirst());
        }
        return null;
    }

    private Hold takeFirst() throws IOException {
        Duration since = context.elapsed();
        for (boolean first = true; ; first = false) {
            try {
                return sources.getFirst().hold(shard);
            } catch (UnavailableException e) {
                Pause.checkInterrupt();
                if (!patient || lacksReplica(e) || context.hasPassed(Downloads.PATIENCE, since)) {
                    throw e;
                }
                if (first) {
                    context.progress().note(TaskContext.sentence(e) + " Waiting a minute for it.");
                }
                context.pause().sleep(Downloads.RETRY);
            }
        }
    }

    private static boolean lacksReplica(UnavailableException failure) {
        return failure.reason() == UnavailableException.Reason.NO_REPLICA;
    }

    /** Turns to the next node, or throws the failure if there is none. */
    void giveUp(UnavailableException failure) throws UnavailableException {
        nodes.failed(sources.removeFirst(), failure);
        if (shard != 0 && !lacksReplica(failure)) {
            trouble = " " + TaskContext.sentence(failure);
        }
        if (sources.isEmpty()) {
            throw shard == 0
                    ? failure
                    : new UnavailableException("No node gives the files of shard " + shard + "." + trouble, failure);
        }
        if (shard == 0) {
            context.progress()
                    .note(TaskContext.sentence(failure) + " The backup uses " + address()
                            + (patient ? ", and copies all its files." : "."));
        } else if (patient) {
            context.progress()
                    .note("Shard " + shard + ": " + TaskContext.sentence(failure)
                            + " The backup copies all its files from another node.");
        }
        patient = false;
    }
}
