package dev.varve.replication.node;

import dev.varve.commands.shards.AttemptId;
import dev.varve.commands.shards.Descriptor;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.storage.StoreException;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.SplitMark;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.log.LogState;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/**
 * A replica with data, from which its group could be recovered.
 *
 * @param runs false if it was closed, because its group has a higher epoch
 * @param lastTerm the term of the last entry in its log, committed or not
 * @param lastMicros the cluster time of that entry
 * @param voters those of the newest configuration in its log
 * @param oldVoters those that an unfinished change replaces; otherwise none
 * @param descriptor as far as it has applied its log
 * @param unappliedChildren the children of the splits in the rest of its log
 * @param frozenTerm the term of the target's leader that has frozen it for a merge; 0 if it is not frozen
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
        long frozenTerm) {

    /** Raft's order of logs: the higher one has all committed entries of the lower one. */
    public static final Comparator<Survivor> BY_LOG =
            Comparator.comparingLong(Survivor::lastTerm).thenComparingLong(Survivor::lastIndex);

    /** Looks at an open replica, and reads the entries that it has not applied. */
    static Survivor of(ReplicatedStore replica, boolean runs) throws IOException {
        StateMachine state = replica.store().state();
        LogState end = state.log().state();
        List<Integer> children = new ArrayList<>();
        for (long index = state.appliedIndex() + 1; index <= end.lastIndex(); index++) {
            LogEntry entry = state.log().entry(index);
            if (entry != null && entry.type() == RecordType.WRITES && SplitMark.isIn(entry.payload())) {
                for (FrameCursor frames = FrameCursor.trusted(entry.payload()); frames.next(); ) {
                    if (frames.kind() == FrameKind.SPLIT) {
                        children.add(SplitMark.decode(frames.value()).child());
                    }
                }
            }
        }
        if (replica.shardView().trouble() != null) {
            throw new StoreException(StoreException.Kind.IO, "the replica cannot read its descriptor");
        }
        AttemptId freeze = replica.shardView().prepared().frozenBy();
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
                replica.shardView().descriptor(),
                children,
                freeze == null ? 0 : freeze.term());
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
        return (frozenTerm == 0 ? out : out.i64(frozenTerm)).bytes(); // Only from level 9 on.
    }

    /** Reads what {@link #encode} has written. Throws an {@link IllegalArgumentException} if it is invalid. */
    public static Survivor decode(byte[] bytes) {
        BodyReader in = new BodyReader(bytes);
        return new Survivor(
                in.text(),
                in.i32(),
                in.u8() != 0,
                in.u8() != 0,
                in.i64(),
                in.i64(),
                in.i64(),
                in.texts(),
                in.texts(),
                Descriptor.decode(in.longBytes()),
                readChildren(in),
                in.i64Or(0));
    }

    private static List<Integer> readChildren(BodyReader in) {
        List<Integer> children = new ArrayList<>();
        for (int left = in.i32(); left > 0; left--) {
            children.add(in.i32());
        }
        return children;
    }
}
