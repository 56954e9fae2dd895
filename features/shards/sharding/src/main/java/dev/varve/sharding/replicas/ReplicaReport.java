package dev.varve.sharding.replicas;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.node.ReplicatedStore;
import dev.varve.replication.raft.MemberStatus;
import dev.varve.replication.transfer.StateFetcher;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.maintenance.StateSizes;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A node's report on its replica of a group.
 *
 * @param shard the id of the shard; 0 for the root
 * @param member the id of the replica as a member; empty while its store has never been open
 * @param leader the node that leads, as far as the replica knows
 * @param term the newest term that the replica knows
 * @param voters the ids of the voters in the newest configuration of its log, which may not be committed
 * @param learners the ids of the learners in that configuration
 * @param joint true if that configuration belongs to an unfinished change
 * @param commitIndex the last entry that the replica knows to be committed
 * @param appliedIndex the last entry that it has applied
 * @param upToDate true if it is a member, and has applied what the leader had about a second ago
 * @param sizeBytes the size of its files
 * @param liveBytes the part of these that is still needed, before compression
 * @param usableBytes the free space of its disk that no store reserves
 * @param fetchedBytes how much it has of the checkpoint that it fetches
 * @param fetchTotalBytes the size of that checkpoint; 0 while none is offered
 * @param trouble what keeps the replica from taking its full part, or empty
 */
public record ReplicaReport(
        int shard,
        String member,
        State state,
        @Nullable String leader,
        long term,
        List<String> voters,
        List<String> learners,
        boolean joint,
        long commitIndex,
        long appliedIndex,
        boolean upToDate,
        long sizeBytes,
        long liveBytes,
        long usableBytes,
        long fetchedBytes,
        long fetchTotalBytes,
        String trouble) {

    private static final Logger logger = LoggerFactory.getLogger(ReplicaReport.class);

    /** The trouble of a replica whose group has a higher epoch. */
    static final String OUTDATED = "the replica is from before the recovery of its shard";

    private static final int TROUBLE_CHARS_MAX = 1000;

    /** The states of a replica. Their names are used in messages. */
    public enum State {
        /** Its store is being opened or replaced. */
        OPENING,
        /** It has no data, and no node to fetch them from. */
        EMPTY,
        /** It fetches a checkpoint. */
        FETCHING,
        /** It has data. It may still wait to become a member. */
        RUNNING,
        /** Its store cannot be opened, or has failed. */
        FAILED
    }

    public ReplicaReport {
        voters = List.copyOf(voters);
        learners = List.copyOf(learners);
        trouble = trouble.substring(0, Math.min(trouble.length(), TROUBLE_CHARS_MAX));
    }

    /** Returns the report of a replica whose store is not open. */
    static ReplicaReport closed(int shard, String member, State state, String trouble) {
        return new ReplicaReport(
                shard, member, state, null, 0, List.of(), List.of(), false, 0, 0, false, 0, 0, 0, 0, 0, trouble);
    }

    /** Returns the report that the replica will give once it knows that its group has a higher epoch. */
    public ReplicaReport asOutdated() {
        return closed(shard, member, State.FAILED, OUTDATED);
    }

    /** Returns whether the replica is a voter or learner in its own configuration. */
    public boolean isMember() {
        return voters.contains(member) || learners.contains(member);
    }

    /** Returns the report as a part of a message. */
    public byte[] encode() {
        BodyWriter out = new BodyWriter(256)
                .i32(shard)
                .text(member)
                .text(state.name())
                .text(leader == null ? "" : leader)
                .i64(term);
        for (List<String> members : List.of(voters, learners)) {
            out.i32(members.size());
            members.forEach(out::text);
        }
        return out.u8(joint ? 1 : 0)
                .i64(commitIndex)
                .i64(appliedIndex)
                .u8(upToDate ? 1 : 0)
                .i64(sizeBytes)
                .i64(liveBytes)
                .i64(usableBytes)
                .i64(fetchedBytes)
                .i64(fetchTotalBytes)
                .text(trouble)
                .bytes();
    }

    /** Reads what {@link #encode} has written. Throws an {@link IllegalArgumentException} if it is invalid. */
    public static ReplicaReport decode(byte[] bytes) {
        BodyReader in = new BodyReader(bytes);
        return new ReplicaReport(
                in.i32(),
                in.text(),
                State.valueOf(in.text()),
                orNull(in.text()),
                in.i64(),
                members(in),
                members(in),
                in.u8() != 0,
                in.i64(),
                in.i64(),
                in.u8() != 0,
                in.i64(),
                in.i64(),
                in.i64(),
                in.i64(),
                in.i64(),
                in.text());
    }

    private static @Nullable String orNull(String text) {
        return text.isEmpty() ? null : text;
    }

    private static List<String> members(BodyReader in) {
        List<String> members = new ArrayList<>();
        for (int left = in.i32(); left > 0; left--) {
            members.add(in.text());
        }
        return members;
    }

    /** Looks at a replica. May wait for the disk, and for the lock of the Raft node. */
    static ReplicaReport of(ReplicatedStore replica) {
        String reason = replica.retirement();
        if (reason != null || replica.isClosed()) {
            return closed(replica.shard(), replica.store().nodeId(), State.OPENING, reason == null ? "" : reason);
        }
        MemberStatus status = replica.raft().status();
        RaftConfiguration members = replica.peers().configuration();
        StateFetcher.Progress progress = replica.fetcher().progress();
        StateSizes.Space space = replica.store().state().sizes().space();
        Throwable failure = replica.raft().failure();
        String leader = replica.raft().leader();
        long leaderIndex = leader == null
                ? Long.MAX_VALUE
                : replica.peers().statuses().leaderIndex(leader).orElse(Long.MAX_VALUE);
        State state = State.RUNNING;
        String trouble =
                replica.store().state().pendingSplit() != null ? "links the child of a split" : replica.hindrance();
        if (failure != null) {
            state = State.FAILED;
            trouble = "has failed: " + failure.getMessage();
        } else if (progress != null) {
            state = State.FETCHING;
            trouble = progress.toString();
        } else if (replica.isEmpty()) {
            state = State.EMPTY;
        } else if (replica.raft().waitsForSpace() || replica.store().needsSpace()) {
            trouble = "has a full disk";
        }
        return new ReplicaReport(
                replica.shard(),
                replica.store().nodeId(),
                state,
                leader,
                status.term(),
                members.voters(),
                members.learners(),
                !members.oldVoters().isEmpty(),
                status.commitIndex(),
                status.appliedIndex(),
                replica.isServing() && (replica.leadingTerm() != 0 || status.appliedIndex() >= leaderIndex),
                space.fileBytes(),
                space.liveBytes(),
                usableBytes(replica),
                progress == null ? 0 : progress.bytes(),
                progress == null ? 0 : progress.totalBytes(),
                trouble);
    }

    private static long usableBytes(ReplicatedStore replica) {
        try {
            return replica.node().resources().roomBytes();
        } catch (IOException e) {
            logger.warn("cannot read the free space of {}", replica.store().directory(), e);
            return 0;
        }
    }
}
