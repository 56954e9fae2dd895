package dev.varve.replication.node;

import dev.varve.replication.members.ClusterView;
import dev.varve.replication.members.NodeProfile;
import dev.varve.replication.reconfiguration.MemberChange;
import dev.varve.replication.repair.ReplicaDigests;
import dev.varve.replication.scans.ScanCursors;
import dev.varve.replication.users.LocalUsers;
import dev.varve.replication.users.ServedUsers;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.LocalSequencer;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.OverdueKeys;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.SequencerStats;
import dev.varve.sequencer.collections.StoredCounts;
import dev.varve.sequencer.operations.Times;
import dev.varve.storage.Durability;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreListener;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.io.Environment;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** A store without a cluster. This node always leads, and is always current. */
public final class StandaloneStore implements ServedStore, Replica {

    private final Store store;
    private final String node;
    private final NodeProfile profile;
    private final Environment environment;
    private final LocalSequencer sequencer;
    private final LocalUsers users;
    private final ScanCursors cursors;
    private volatile @Nullable String leader;

    /**
     * Serves a store, and owns it from now on.
     *
     * @param node the name of the node in its answers
     * @param coldReads runs reads of the sequencer that may wait for the disk
     */
    public StandaloneStore(Store store, String node, Executor coldReads) {
        this(store, node, NodeProfile.DEFAULT, coldReads);
    }

    /** @param profile the limits for values, and the certificates of the ports */
    public StandaloneStore(Store store, String node, NodeProfile profile, Executor coldReads) {
        this.store = store;
        this.profile = profile;
        this.environment = store.state().environment();
        this.node = node;
        profile.defineLimits(store);
        this.sequencer = new LocalSequencer(store, coldReads);
        sequencer.sequencer().onRangeDelete(profile.observer()::deleted);
        this.users = new LocalUsers(sequencer);
        this.cursors =
                new ScanCursors(node, environment, (giver, user, cursor, deadline, callback) -> callback.accept(null));
    }

    /** See {@link LocalSequencer#logTime}. */
    void logTime() {
        sequencer.logTime();
    }

    @Override
    public Replica replica() {
        return this;
    }

    @Override
    public Store store() {
        return store;
    }

    @Override
    public void addListener(StoreListener listener) {
        store.addListener(listener);
    }

    @Override
    public void submit(Command command, Durability durability, long deadlineNanos, Consumer<Outcome> callback) {
        sequencer.submit(command, durability, deadlineNanos, callback);
    }

    /** The next write brings the row with it. */
    @Override
    public int level() {
        return store.writer().level();
    }

    @Override
    public OverdueKeys overdue() {
        return sequencer.overdue();
    }

    @Override
    public StoredCounts counts() {
        return sequencer.counts();
    }

    @Override
    public Times times() {
        return sequencer.users().times(this::timeMicros);
    }

    @Override
    public void awaitTime(long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        sequencer.passTime(callback);
    }

    @Override
    public boolean isCurrent(Consistency consistency) {
        return true;
    }

    @Override
    public void awaitCurrent(Consistency consistency, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        callback.accept(null);
    }

    @Override
    public void change(
            MemberChange change,
            @Nullable String other,
            Sender sender,
            long deadlineNanos,
            Consumer<@Nullable StoreException> callback) {
        callback.accept(new StoreException(
                StoreException.Kind.INVALID_ARGUMENT,
                "the store belongs to no cluster; start the server with --raft and --peers"));
    }

    @Override
    public void awaitRevision(long revision, long deadlineNanos, Consumer<@Nullable StoreException> callback) {
        long has = store.revision();
        callback.accept(
                has >= revision
                        ? null
                        : new StoreException(
                                StoreException.Kind.INVALID_ARGUMENT,
                                "the store has not reached revision " + revision + "; its last one is " + has));
    }

    @Override
    public ScanCursors cursors() {
        return cursors;
    }

    @Override
    public ServedUsers users() {
        return users;
    }

    @Override
    public long lag() {
        return -1;
    }

    /** An fsync on this node counts as a majority, because there are no other nodes. */
    @Override
    public Durability durability(Durability asked) {
        return asked == Durability.ACCEPTED ? Durability.ACCEPTED : Durability.MAJORITY;
    }

    @Override
    public StoredKeys keys(Snapshot snapshot) {
        return StoredKeys.of(snapshot);
    }

    @Override
    public void compare(Comparing callback) {
        callback.compared(
                null,
                new StoreException(
                        StoreException.Kind.INVALID_ARGUMENT,
                        "the store belongs to no cluster; there are no other replicas"));
    }

    @Override
    public @Nullable ReplicaDigests lastCompared() {
        return null;
    }

    @Override
    public void stepAside() {}

    @Override
    public @Nullable String leader() {
        return leader;
    }

    @Override
    public void advertise(String httpAddress) {
        leader = node + "=" + httpAddress;
    }

    @Override
    public @Nullable String unready() {
        return null;
    }

    @Override
    public SequencerStats sequencerStats() {
        return sequencer.sequencer().stats();
    }

    @Override
    public ClusterView view() {
        String self = leader;
        String http = self == null ? null : self.substring(node.length() + 1);
        long revision = store.revision();
        int maxLevel = store.options().maxLevel();
        return new ClusterView(
                null,
                node,
                node,
                0,
                store.state().clusterLevel(),
                List.of(new ClusterView.MemberView(
                        node,
                        http,
                        true,
                        false,
                        true,
                        "leader",
                        revision,
                        revision,
                        0,
                        "",
                        ClusterView.BUILD,
                        maxLevel < ClusterLevel.HIGHEST ? maxLevel : null,
                        ClusterView.CertificateView.of(profile.certificates().get(), environment.wallMicros()))),
                List.of(),
                ClusterView.CatchUp.NONE);
    }

    @Override
    public void close() {
        sequencer.close();
        store.close();
    }
}
