package dev.varve.sharding.leader;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.Slice;
import dev.varve.storage.format.CommitRevision;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The Raft group of one shard in {@link SimulatedShards}: its committed log, and its leader. It checks revisions. */
final class SimulatedGroup {

    /** One write, or a raise without frames. */
    record LogEntry(long revision, ByteBuffer frames, long settledLimit) {}

    final SimulatedShards cluster;
    final int id;
    final List<LogEntry> log;
    List<SimulatedReplica> replicas;

    /** The revisions of the shards lie seconds apart, so that only floors keep them in order. */
    final long revisionSkew;

    long term;

    /** The only replica whose entries can commit. */
    @Nullable
    SimulatedReplica leader;

    /** The clock of a child is not behind that of its parent, so no time goes back. */
    long clockSkewMicros;

    /** The difference between the time that counts generations and the clock. It stands for the shard's jumps. */
    long steadySkewMicros;

    boolean isFull;
    boolean isGone;

    private long settledRevision;
    private boolean elects;

    /** @param inherited the log of the parent up to the split */
    SimulatedGroup(SimulatedShards cluster, int id, List<LogEntry> inherited) {
        this.cluster = cluster;
        this.id = id;
        this.log = new ArrayList<>(inherited);
        this.revisionSkew = cluster.random.nextLong(5_000_000);
        this.replicas = newReplicas();
    }

    private List<SimulatedReplica> newReplicas() {
        return Stream.generate(() -> new SimulatedReplica(this)).limit(3).toList();
    }

    /** Replaces all replicas by new ones, which have only the log. The former ones send nothing more. */
    void cutPower() {
        elect();
        replicas.forEach(replica -> replica.node.hasPower = false);
        replicas = newReplicas();
    }

    /** Ends the group of a retired shard. */
    void delete() {
        cutPower();
        isGone = true;
    }

    long revision() {
        return log.isEmpty() ? 0 : log.getLast().revision;
    }

    /** Returns a replica that decides commands. It may have been deposed. */
    @Nullable
    SimulatedReplica believedLeader() {
        List<SimulatedReplica> deciding =
                replicas.stream().filter(replica -> replica.decides).toList();
        return deciding.isEmpty() ? null : deciding.get(cluster.random.nextInt(deciding.size()));
    }

    /** Ends the epoch of the leader, by a failed transfer or by an election. */
    void upset() {
        if (leader != null && cluster.random.nextBoolean()) {
            leader.failTransfer();
        } else {
            elect();
        }
    }

    /** Deposes the leader, which learns of that later, and elects another one. */
    void elect() {
        if (elects) {
            return;
        }
        elects = true;
        SimulatedReplica former = leader;
        leader = null;
        if (former != null) {
            former.depose();
        }
        findWinner();
    }

    private void findWinner() {
        cluster.after(cluster.random.nextDouble(80), () -> {
            SimulatedReplica winner = replicas.get(cluster.random.nextInt(replicas.size()));
            if (isGone) {
                return;
            } else if (winner.isFollower()) {
                elects = false;
                leader = winner;
                winner.lead(++term);
            } else {
                findWinner();
            }
        });
    }

    void commit(LogEntry entry) {
        log.add(entry);
        long[] commitRevision = {entry.revision};
        boolean[] isPage = {false};
        Slice.forEach(entry.frames, frame -> {
            isPage[0] |= Intake.isPut(frame);
            if (frame.kind() == FrameKind.COMMIT_REVISION) {
                commitRevision[0] = CommitRevision.namedBy(frame, 0);
                check(commitRevision[0] < entry.revision, "a finish does not exceed its decision");
            } else if (frame.kind() == FrameKind.PUT && frame.keyspace() == Frames.USER && !isPage[0]) {
                Long before = cluster.commitRevisions.put(new String(frame.key(), UTF_8), commitRevision[0]);
                check(before == null || before < commitRevision[0], "the commit revisions of a key do not ascend");
                check(commitRevision[0] > settledRevision, "a write has a commit revision that was settled");
            } else if (frame.kind() == FrameKind.SPLIT) {
                SimulatedGroup child =
                        new SimulatedGroup(cluster, frame.payload().getInt(frame.valueOffset()), log);
                child.clockSkewMicros = clockSkewMicros + 3000L * (child.id - id);
                child.steadySkewMicros = steadySkewMicros;
                check(cluster.groups.put(child.id, child) == null, "a child is split off twice");
                child.elect();
            }
        });
        settledRevision = Math.max(settledRevision, Math.min(entry.settledLimit, entry.revision));
        cluster.onCommit.accept(this, entry);
    }

    private void check(boolean holds, String violation) {
        if (!holds) {
            cluster.violations.add("in shard " + id + ", " + violation);
        }
    }
}
