package dev.varve.sharding.catalogue;

import dev.varve.replication.messages.MessageIds;
import dev.varve.sequencer.shards.MergePlan;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A split, merge or move, as its row in the catalogue describes it. Immutable; the key must not be modified.
 *
 * @param number counts the jobs of the cluster, from 1
 * @param request identifies the operator's request, so that its repetition finds this job; 0 if there was none
 * @param shard the shard that is split or moved, or the target of a merge; 0 when shards are enabled
 * @param child the new shard of a split or merge; 0 in a move, and in a split that only pins a boundary
 * @param key the boundary that a split makes, or a merge removes; otherwise null
 * @param nodes the nodes that link the child
 * @param source the member that a move takes out of the group, such as {@code a:17}; null if it only adds one
 * @param to the node that gets a replica; null if the move only removes one
 * @param user the user who has requested it; empty if the cluster has started it
 * @param startedMicros in cluster time
 * @param endedMicros in cluster time; 0 while it runs
 * @param note why it was cancelled, or is to be; otherwise empty
 * @param rule the rule of the balancer that has begun it, or empty
 * @param reason the figures that made the rule act, in words without keys; or empty
 * @param merge null unless the kind is {@link Kind#MERGE}
 */
@SuppressWarnings("ArrayRecordComponent") // Jobs are compared by number and step.
public record Job(
        long number,
        long request,
        Kind kind,
        Step step,
        int shard,
        int child,
        byte @Nullable [] key,
        List<String> nodes,
        @Nullable String source,
        @Nullable String to,
        String user,
        long startedMicros,
        long endedMicros,
        String note,
        String rule,
        String reason,
        @Nullable MergePlan merge)
        implements Catalogue.Change {

    /** The kind of a job. Rows have these names. */
    public enum Kind {
        /** Splits the root, which gives all keys to the first shard. */
        ENABLE,
        SPLIT,
        /** Moves, adds or removes a replica. */
        MOVE,
        /** Replaces a missing replica on its own node. */
        REFILL,
        /** Retires two neighbours, and gives their keys to a new shard. */
        MERGE
    }

    /** The current step of a job, or its outcome. Rows have these names. */
    public enum Step {
        /** The target of a merge copies the source. */
        COPY,
        /** The replicas of the parent flush, so that the split halts them only briefly. */
        FLUSH,
        /** The leader of the parent writes the split, or decides the merge. */
        WRITE,
        /** The replicas link the child, which elects its leader. */
        LINK,
        /** The first shard gets the wanted number of voters. */
        MEMBERS,
        /** Parent and child delete their foreign keys. */
        TRIM,
        /** The target of a move fetches a checkpoint. */
        FETCH,
        /** The group changes its voters. */
        SWAP,
        DONE,
        /** The job has ended, and its shards are the same as before. */
        CANCELLED
    }

    /** Creates a job that the balancer has not begun. */
    public Job(
            long number,
            long request,
            Kind kind,
            Step step,
            int shard,
            int child,
            byte @Nullable [] key,
            List<String> nodes,
            @Nullable String source,
            @Nullable String to,
            String user,
            long startedMicros,
            long endedMicros,
            String note) {
        this(
                number,
                request,
                kind,
                step,
                shard,
                child,
                key,
                nodes,
                source,
                to,
                user,
                startedMicros,
                endedMicros,
                note,
                "",
                "",
                null);
    }

    public boolean isRunning() {
        return step != Step.DONE && step != Step.CANCELLED;
    }

    /** Returns the node that a move takes a replica from, or null. */
    public @Nullable String from() {
        return source == null ? null : MessageIds.node(source);
    }

    /** Returns whether this job changes a shard, or creates it. */
    public boolean concerns(int id) {
        return shard == id || (child != 0 && child == id) || (merge != null && partner() == id);
    }

    /** Returns whether the job may keep a shard from answering now. A copy goes on beside the clients' commands. */
    public boolean mayHold(int id) {
        return isRunning() && step != Step.COPY && step != Step.FETCH && concerns(id);
    }

    /** Returns the source of a merge; 0 in any other job. */
    public int partner() {
        return merge == null ? 0 : merge.source().id();
    }

    /** Returns this job at another step. */
    public Job at(Step next) {
        return with(next, 0, note);
    }

    /** Returns whether this is a split whose write the job has not seen yet. */
    public boolean isUnwrittenSplit() {
        return kind == Kind.SPLIT && isUnwritten();
    }

    /** Returns whether this is a split or a merge whose write the job has not seen yet. */
    public boolean isUnwritten() {
        return (kind == Kind.SPLIT || kind == Kind.MERGE)
                && (step == Step.COPY || step == Step.FLUSH || step == Step.WRITE);
    }

    /** Returns whether the write of the child has not been ordered yet. A cancelled split returns to its flush. */
    public boolean isPlanned() {
        return step == Step.COPY || (step == Step.FLUSH && (kind == Kind.MERGE || !isCancelling()));
    }

    /** Returns this split or merge after its write. A wish to cancel it has come too late. */
    public Job linking() {
        return with(Step.LINK, 0, "");
    }

    /** Returns this job with the wish to cancel it. It runs until its shard has confirmed that nothing has changed. */
    public Job cancelling(String why) {
        return with(step, 0, why);
    }

    public boolean isCancelling() {
        return isRunning() && !note.isEmpty();
    }

    public Job done(long nowMicros) {
        return with(Step.DONE, nowMicros, "");
    }

    public Job cancelled(long nowMicros, String why) {
        return with(Step.CANCELLED, nowMicros, why);
    }

    private Job with(Step next, long ended, String why) {
        return with(next, ended, why, reason);
    }

    private Job with(Step next, long ended, String why, String newReason) {
        return new Job(
                number,
                request,
                kind,
                next,
                shard,
                child,
                key,
                nodes,
                source,
                to,
                user,
                startedMicros,
                ended,
                why,
                rule,
                newReason,
                merge);
    }

    /** Returns what the job does, such as "move shard 2 from c to d". The words include no key. */
    public String describe() {
        return switch (kind) {
            case ENABLE -> "enable shards";
            case SPLIT ->
                child == 0 ? "pin the first key of shard " + shard : "split shard " + child + " off shard " + shard;
            case MERGE ->
                "merge the shards " + Math.min(shard, partner()) + " and " + Math.max(shard, partner()) + " into shard "
                        + child;
            case REFILL -> "refill the replica of shard " + shard + " on " + to;
            case MOVE ->
                source == null
                        ? "add a replica of shard " + shard + " on " + to
                        : to == null
                                ? "remove the replica of shard " + shard + " on " + from()
                                : "move shard " + shard + " from " + from() + " to " + to;
        };
    }
}
