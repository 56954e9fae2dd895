package dev.varve.sharding.replicas;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.node.ShardReplica;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.DecisionRow;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import java.io.IOException;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * The decision of a spanning write, as a replica of its home has it.
 *
 * @param revision the commit revision
 */
public record Decision(DecisionRow row, long revision) {

    /**
     * Returns the decisions in the store and in the whole log of a replica. An unapplied entry that forgets a decision
     * is ignored, since the survivor of a participant may lack its finish. Waits for the disk.
     */
    public static List<Decision> allIn(ShardReplica replica) throws IOException {
        StateMachine state = replica.store().state();
        Set<Decision> found = new LinkedHashSet<>();
        long applied = state.appliedIndex(); // First, so that no entry is missed while the replica applies its log.
        long snapshot = state.openSnapshot();
        try (RangeReader rows = state.range(
                IndexKey.of(Frames.SYSTEM, DecisionRow.bound(replica.shard())),
                IndexKey.of(Frames.SYSTEM, DecisionRow.bound(replica.shard() + 1)),
                true,
                snapshot)) {
            for (RangeItem row = rows.next(); row != null; row = rows.next()) {
                found.add(new Decision(DecisionRow.decode(row.key(), row.value()), row.revision()));
            }
        } finally {
            state.releaseSnapshot(snapshot);
        }
        for (long index = applied + 1; index <= state.log().lastIndex(); index++) {
            LogEntry entry = state.log().entry(index);
            if (entry != null && entry.type() == RecordType.WRITES) {
                read(entry, found);
            }
        }
        return List.copyOf(found);
    }

    private static void read(LogEntry entry, Set<Decision> found) throws IOException {
        long revision = entry.firstRevision() - 1;
        for (FrameCursor frame = FrameCursor.trusted(entry.payload()); frame.next(); ) {
            revision = frame.revisionAfter(revision);
            if (frame.kind() == FrameKind.PUT
                    && frame.keyspace() == Frames.SYSTEM
                    && frame.keyLength() > 0
                    && frame.key()[0] == DecisionRow.KIND) {
                found.add(new Decision(DecisionRow.decode(frame.key(), frame.value()), revision));
            }
        }
    }

    /** Adds some decisions to a message. */
    public static BodyWriter write(BodyWriter out, List<Decision> decisions) {
        return out.list(decisions, decision -> {
            AttemptId attempt = decision.row.attempt();
            out.i32(attempt.home()).i64(attempt.term()).i64(attempt.number());
            out.list(decision.row.participants(), out::i32).i64(decision.revision);
        });
    }

    /** Reads what {@link #write} has written. */
    public static List<Decision> read(BodyReader in) {
        return in.list(() ->
                new Decision(new DecisionRow(new AttemptId(in.i32(), in.i64(), in.i64()), in.list(in::i32)), in.i64()));
    }
}
