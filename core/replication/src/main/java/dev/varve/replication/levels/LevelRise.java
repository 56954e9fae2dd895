package dev.varve.replication.levels;

import dev.varve.replication.members.KnownMembers;
import dev.varve.replication.members.PeerStatusTable;
import dev.varve.replication.members.PeerStatusTable.PeerStatus;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.RaftConfiguration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets the cluster rise to the highest level that all members can read and allow. Every node looks, since the leader
 * may have an older version. A node goes by the members' statuses, and asks the leader only if the request can succeed:
 * no node can join while the leader checks it.
 *
 * <p>Below the {@linkplain ClusterLevel#BASE base level} a node votes and replicates, but serves no client.
 * Thread-safe.
 */
public final class LevelRise {

    private static final Logger logger = LoggerFactory.getLogger(LevelRise.class);

    private static final long LOOK_MILLIS = 1000;

    /** Longer than the leader waits for the members, so that its refusal arrives. */
    private static final long REQUEST_MILLIS = 2 * LevelRequests.ASK_MILLIS;

    private final KnownMembers known;
    private final PeerStatusTable statuses;
    private final LevelRaising levels;
    private final IntSupplier level;
    private final IntSupplier allowed;
    private final AtomicBoolean asking = new AtomicBoolean();

    /** Why the leader has refused the last request, or null. */
    private volatile @Nullable String refusal;

    private volatile @Nullable String logged;
    private volatile boolean closed;

    /**
     * @param level returns the level of the cluster, as far as this node has applied its log
     * @param allowed returns the highest level that this node can read and allows
     */
    public LevelRise(
            KnownMembers known, PeerStatusTable statuses, LevelRaising levels, IntSupplier level, IntSupplier allowed) {
        this.known = known;
        this.statuses = statuses;
        this.levels = levels;
        this.level = level;
        this.allowed = allowed;
    }

    /** Starts to look, until the cluster has the highest level. */
    public void start(RaftTransport transport) {
        transport.repeatOnWorker(() -> closed || level.getAsInt() >= ClusterLevel.HIGHEST, LOOK_MILLIS, this::look);
    }

    private void look() {
        String obstacle = obstacle();
        String trouble = obstacle == null && refusal != null ? unready() : obstacle;
        if (trouble != null && !trouble.equals(logged)) {
            logger.warn("this node serves no client: {}", trouble);
        }
        logged = trouble;
        if (obstacle == null && known.isMember() && wanted() > level.getAsInt() && asking.compareAndSet(false, true)) {
            request(_ -> asking.set(false));
        }
    }

    /**
     * Asks the leader, which may be this node, for the highest level that seems possible.
     *
     * @param callback receives null once the cluster has at least the base level, or why it may not have it
     */
    public void request(Consumer<@Nullable StoreException> callback) {
        levels.require(wanted(), REQUEST_MILLIS, failure -> {
            boolean isRefused = failure != null && failure.kind() == StoreException.Kind.UNSUPPORTED_VERSION;
            refusal = isRefused ? Objects.requireNonNull(failure).getMessage() : null;
            callback.accept(failure);
        });
    }

    /** Returns the level that all members report, but at least the base level, for which silence does not matter. */
    private int wanted() {
        List<String> members = members();
        Collection<PeerStatus> others = statuses.reachable(members).values();
        int lowest = others.stream().mapToInt(PeerStatus::level).reduce(allowed.getAsInt(), Math::min);
        return others.size() < members.size() - 1 ? ClusterLevel.BASE : Math.max(ClusterLevel.BASE, lowest);
    }

    private List<String> members() {
        RaftConfiguration now = known.members();
        return Stream.concat(now.voters().stream(), now.learners().stream()).toList();
    }

    /** Returns which other member keeps the cluster below the base level, with the remedy; or null. */
    public @Nullable String obstacle() {
        if (level.getAsInt() >= ClusterLevel.BASE) {
            return null;
        }
        for (Map.Entry<String, PeerStatus> other : statuses.reachable(members()).entrySet()) {
            StoreException objection = LevelRaising.objection(ClusterLevel.BASE, other.getKey(), other.getValue());
            if (objection != null) {
                return tooLow() + ", but " + objection.getMessage();
            }
        }
        return null;
    }

    /** Returns null from the base level on, and otherwise what this node waits for. */
    public @Nullable String unready() {
        String why = refusal;
        return level.getAsInt() >= ClusterLevel.BASE ? null : tooLow() + (why == null ? "" : ": " + why);
    }

    private String tooLow() {
        return "the cluster must rise from level " + level.getAsInt() + " to " + ClusterLevel.BASE;
    }

    public void close() {
        closed = true;
    }
}
