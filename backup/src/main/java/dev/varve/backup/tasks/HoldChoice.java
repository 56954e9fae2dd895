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
 * Chooses the node of a backup. Each member has its own files, so any node but that of the newest backup costs a full
 * copy. Not thread-safe.
 */
final class HoldChoice {

    /** The nodes that have not failed. The first one is the choice. */
    private final Deque<BackupSource> sources;

    private final TaskContext context;

    /** The id of the node to look for, if no address is that of the newest backup. */
    private @Nullable String wanted;

    /** True if the first node has files in the repository, and so is worth waiting for. */
    private boolean patient;

    HoldChoice(List<BackupSource> all, @Nullable Backup newest, TaskContext context) {
        this.sources = new ArrayDeque<>();
        this.context = context;
        for (BackupSource source : all) {
            if (newest != null && source.address().equals(newest.address())) {
                sources.addFirst(source);
                patient = all.size() > 1;
            } else {
                sources.addLast(source);
            }
        }
        wanted = newest == null || patient || all.size() == 1 ? null : newest.node();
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
                Hold hold = sources.getFirst().hold();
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
                return sources.getFirst().hold();
            } catch (UnavailableException e) {
                Pause.checkInterrupt();
                if (!patient || context.hasPassed(Downloads.PATIENCE, since)) {
                    throw e;
                }
                if (first) {
                    context.progress().note(TaskContext.sentence(e) + " Waiting a minute for it.");
                }
                context.pause().sleep(Downloads.RETRY);
            }
        }
    }

    /** Turns to the next node, or throws the failure if there is none. */
    void giveUp(UnavailableException failure) throws UnavailableException {
        sources.removeFirst();
        if (sources.isEmpty()) {
            throw failure;
        }
        context.progress()
                .note(TaskContext.sentence(failure) + " The backup uses " + address()
                        + (patient ? ", and copies all its files." : "."));
        patient = false;
    }
}
