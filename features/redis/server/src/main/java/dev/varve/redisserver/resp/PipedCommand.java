package dev.varve.redisserver.resp;

import dev.varve.protocol.Problem;
import dev.varve.redis.Plan;
import dev.varve.redis.RespEncoder;
import dev.varve.redis.Task;
import dev.varve.sequencer.Condition;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.Times;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A command or a transaction that a {@link Pipeline} carries out, and its reply. Used only on the event loop. */
class PipedCommand extends RespConnection.Reply {

    private static final int VALUE_HEAD_BYTES = 16;

    private final RespConnection connection;

    /** The user who sent the command. The connection may have another one when it is submitted. */
    final Caller caller;

    final Task task;
    final Plan direct;

    /** The conditions of the watched keys must hold; otherwise the reply is nil. */
    final List<Condition> watched;

    final Consistency consistency;

    /**
     * Whether the command is carried out as a read, on this node. That includes the scripts and the transactions of a
     * user who may write nothing, because a forwarded write costs an entry in the log even if it changes nothing.
     */
    final boolean onlyReads;

    /** The memory of the arguments. */
    final long sizeBytes;

    /** The part of that memory which is still reserved for this command. */
    long heldBytes;

    /** Whether the command forms a pipeline of its own. */
    boolean alone;

    /** Whether a {@link StreamedRead} has sent its reply. */
    boolean isStreamed;

    /** Whether invalidations wait for its reply. */
    boolean isTracked;

    /** Whether its operations are sent in their complete form. */
    boolean complete;

    /** The form in which the command was last submitted. */
    Plan submitted;

    /** Null if a watched key has changed. */
    private @Nullable List<Result> results;

    private int valueBytes;
    private @Nullable Times times;

    PipedCommand(
            RespConnection connection,
            Request request,
            Caller caller,
            Task task,
            Plan direct,
            List<Condition> watched,
            long leaseBytes) {
        super(connection, request, leaseBytes);
        this.connection = connection;
        this.caller = caller;
        this.task = task;

        this.watched = watched;
        boolean isRead = watched.isEmpty() && direct.onlyReads();
        // A stale replica of a shard could return a value whose invalidation has passed.
        boolean mayBeStale = isRead && connection.readsOwnCopy() && connection.tracking() == null;
        this.consistency = mayBeStale ? Consistency.STALE : connection.currentReads();
        this.onlyReads = isRead || (!caller.has(Permission.WRITE) && !namesChanges(direct));
        this.direct = onlyReads && !watched.isEmpty() ? withRevisions(direct, watched) : direct;
        this.submitted = this.direct;
        this.sizeBytes = leaseBytes;
        this.heldBytes = leaseBytes;
        this.alone = !watched.isEmpty();
    }

    /**
     * Returns a plan that also reads the revisions of the keys that were watched below level 10, and replies with nil
     * if one has changed. The {@link ReadPipeline} checks the other keys.
     */
    private static Plan withRevisions(Plan plan, List<Condition> watched) {
        List<Operation> operations = new ArrayList<>(plan.operations());
        List<Long> revisions = new ArrayList<>();
        for (Condition condition : watched) {
            if (!(condition instanceof Condition.Unchanged)) {
                operations.add(new Operation.Revision(condition.key()));
                revisions.add(condition instanceof Condition.RevisionIs is ? is.revision() : 0L);
            }
        }
        int own = plan.operations().size();
        return new Plan(operations, (results, times, out) -> {
            if (results.stream().skip(own).map(Result::number).toList().equals(revisions)) {
                plan.reply().write(results.subList(0, own), times, out);
            } else {
                out.nilArray();
            }
        });
    }

    /** Returns whether a plan names keys that it may change. Its sender needs the right for those in any case. */
    private static boolean namesChanges(Plan plan) {
        return plan.operations().stream()
                .anyMatch(operation ->
                        (!operation.onlyReads() && !operation.changedKeys().isEmpty())
                                || !operation.deletedRanges().isEmpty());
    }

    /**
     * Takes its part of the results of a pipeline, and returns the end of that part.
     *
     * @param all null if a watched key has changed
     */
    final int succeed(@Nullable List<Result> all, int begin) {
        int end = begin + submitted.operations().size();
        if (all != null) {
            results = end == begin + 1 ? List.of(all.get(begin)) : all.subList(begin, end);
            for (int i = begin; i < end; i++) {
                byte[] value = all.get(i).value();
                valueBytes += value == null || value.length == 0 ? 0 : VALUE_HEAD_BYTES + value.length;
            }
        }
        end(null);
        return end;
    }

    /** @param problem null if the command has succeeded */
    void end(@Nullable Problem problem) {
        settle(problem);
    }

    @Override
    protected final boolean isLate(long now) {
        return false; // Its pipeline has the deadline.
    }

    @Override
    protected final long submittedNanos(long otherwise) {
        return request().startNanos();
    }

    /** Returns the keys that the command names, as the store names them. */
    final List<byte[]> keys() {
        List<byte[]> keys = new ArrayList<>();
        direct.operations().forEach(operation -> keys.addAll(operation.keys()));
        return keys;
    }

    @Override
    final int valueBytes() {
        return valueBytes;
    }

    @Override
    final void write(RespWriter out) {
        if (!isStreamed) {
            encode(out);
        }
    }

    /** Called once. The results are no longer charged afterwards, so they must not wait for the command to be freed. */
    final void encode(RespEncoder out) {
        if (results == null) {
            out.nilArray();
        } else {
            submitted.reply().write(results, this::times, out);
            results = null;
        }
    }

    /** Stands in for {@link #encode} if the client wants no reply. A watched transaction has effects in its reply. */
    final void dropReply() {
        if (!watched.isEmpty()) {
            encode(new RespEncoder(false) {
                @Override
                public void encoded(byte[] bytes) {}

                @Override
                protected void put(char character) {}
            });
        }
    }

    /** All replies of a transaction have one time. */
    private Times times() {
        times = times == null ? connection.server().now() : times;
        return times;
    }
}
