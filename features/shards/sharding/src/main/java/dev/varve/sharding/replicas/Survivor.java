package dev.varve.sharding.replicas;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.ReplicatedStore;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.PreparedRow;
import dev.varve.storage.StoreException;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.SplitMark;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.log.LogState;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A replica with data, from which its group could be recovered.
 *
 * @param runs false if it was closed, because its group has a higher epoch
 * @param lastTerm the term of the last entry in its log, committed or not
 * @param lastMicros the cluster time of that entry
 * @param voters those of the newest configuration in its log
 * @param oldVoters those that an unfinished change replaces; otherwise none
 * @param descriptor as far as it has applied its log
 * @param unappliedChildren the children of the splits in the rest of its log, and one that it has yet to link
 * @param frozenTerm the term of the target's leader that has frozen it for a merge; 0 if it is not frozen at
 *     the end of its log
 * @param last its descriptor at the end of its log
 * @param splitMicros the cluster time of its last unapplied split, or else of its last entry
 */
public record Survivor(
        String member,
        int epoch,
        boolean runs,
        boolean leads,
        long lastTerm,
        long lastIndex,
        long lastMicros,
        List<String> voters,
        List<String> oldVoters,
        Descriptor descriptor,
        List<Integer> unappliedChildren,
        long frozenTerm,
        Descriptor last,
        long splitMicros) {

    /** Raft's order of logs: the higher one has all committed entries of the lower one. */
    public static final Comparator<Survivor> BY_LOG =
            Comparator.comparingLong(Survivor::lastTerm).thenComparingLong(Survivor::lastIndex);

    /** Looks at an open replica, and reads the entries that it has not applied. */
    static Survivor of(ReplicatedStore replica, boolean runs) throws IOException {
        StateMachine state = replica.store().state();
        LogState end = state.log().state();
        if (ShardParts.view(replica).trouble() != null) {
            throw new StoreException(StoreException.Kind.IO, "the replica cannot read its descriptor");
        }
        long applied = state.appliedIndex(); // First, so that no entry is missed while the replica applies its log.
        Descriptor descriptor = ShardParts.view(replica).descriptor();
        Rest rest = new Rest(descriptor, ShardParts.view(replica).prepared().frozenBy(), end.timeMicros());
        Optional.ofNullable(state.pendingSplit()).ifPresent(split -> rest.children.add(split.child()));
        for (long index = applied + 1; index <= end.lastIndex(); index++) {
            LogEntry entry = state.log().entry(index);
            if (entry != null && entry.type() == RecordType.WRITES) {
                rest.read(entry);
            }
        }
        RaftConfiguration members = replica.peers().configuration();
        return new Survivor(
                replica.store().nodeId(),
                replica.raft().epoch(),
                runs,
                runs && replica.leadingTerm() != 0,
                Math.max(end.lastTerm(), state.lastCheckpoint().appliedTerm()),
                end.lastIndex(),
                end.timeMicros(),
                members.voters(),
                members.oldVoters(),
                descriptor,
                rest.children,
                rest.freeze == null ? 0 : rest.freeze.term(),
                rest.last,
                rest.splitMicros);
    }

    /** What the unapplied entries change. */
    private static final class Rest {
        private final List<Integer> children = new ArrayList<>();
        private Descriptor last;
        private @Nullable AttemptId freeze;
        private long splitMicros;

        Rest(Descriptor applied, @Nullable AttemptId freeze, long lastMicros) {
            this.last = applied;
            this.freeze = freeze;
            this.splitMicros = lastMicros;
        }

        void read(LogEntry entry) throws IOException {
            for (FrameCursor frame = FrameCursor.trusted(entry.payload()); frame.next(); ) {
                Descriptor written = Descriptor.writtenBy(frame, last.id());
                if (written != null) {
                    last = last.newer(written);
                } else if (frame.kind() == FrameKind.SPLIT) {
                    children.add(SplitMark.decode(frame.value()).child());
                    splitMicros = entry.timeMicros();
                } else if (frame.keyspace() == Frames.SYSTEM
                        && frame.keyLength() > 0
                        && frame.key()[0] == PreparedRow.KIND) {
                    readPrepared(frame);
                }
            }
        }

        private void readPrepared(FrameCursor frame) {
            if (frame.kind() == FrameKind.PUT
                    && PreparedRow.decode(frame.key(), frame.value()).retired() != null) {
                freeze = AttemptId.ofKey(frame.key());
            } else if (frame.kind() == FrameKind.DELETE
                    && AttemptId.ofKey(frame.key()).equals(freeze)) {
                freeze = null;
            }
        }
    }

    public String node() {
        return MessageIds.node(member);
    }

    /** Returns whether it has the split that created a shard, applied or not. */
    public boolean hasSplitOff(int child) {
        return unappliedChildren.contains(child)
                || descriptor.children().stream().anyMatch(known -> known.id() == child);
    }

    /** Returns it as a part of a message. */
    public byte[] encode() {
        BodyWriter out = new BodyWriter(256)
                .text(member)
                .i32(epoch)
                .u8(runs ? 1 : 0)
                .u8(leads ? 1 : 0)
                .i64(lastTerm)
                .i64(lastIndex)
                .i64(lastMicros)
                .texts(voters)
                .texts(oldVoters)
                .longBytes(descriptor.encode())
                .i32(unappliedChildren.size());
        unappliedChildren.forEach(out::i32);
        if (!last.equals(descriptor)) {
            return out.i64(frozenTerm).longBytes(last.encode()).i64(splitMicros).bytes();
        }
        return (frozenTerm == 0 ? out : out.i64(frozenTerm)).bytes();
    }

    /** Reads what {@link #encode} has written. Throws an {@link IllegalArgumentException} if it is invalid. */
    public static Survivor decode(byte[] bytes) {
        BodyReader in = new BodyReader(bytes);
        String member = in.text();
        int epoch = in.i32();
        boolean runs = in.u8() != 0;
        boolean leads = in.u8() != 0;
        long lastTerm = in.i64();
        long lastIndex = in.i64();
        long lastMicros = in.i64();
        List<String> voters = in.texts();
        List<String> oldVoters = in.texts();
        Descriptor descriptor = Descriptor.decode(in.longBytes());
        return new Survivor(
                member,
                epoch,
                runs,
                leads,
                lastTerm,
                lastIndex,
                lastMicros,
                voters,
                oldVoters,
                descriptor,
                readChildren(in),
                in.i64Or(0),
                in.hasMore() ? Descriptor.decode(in.longBytes()) : descriptor,
                in.i64Or(lastMicros));
    }

    private static List<Integer> readChildren(BodyReader in) {
        List<Integer> children = new ArrayList<>();
        for (int left = in.i32(); left > 0; left--) {
            children.add(in.i32());
        }
        return children;
    }
}
