package dev.varve.replication.members;

import dev.varve.replication.members.MemberRegister.Standing;
import dev.varve.storage.StoreException;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.engine.SystemChanges;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.RaftConfiguration;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The nodes that were added to the cluster, and have not joined yet. The class keeps the rows of the {@link
 * MemberRegister} in memory, so that a status never waits for the disk. Thread-safe.
 */
public final class AwaitedNodes {

    private static final Logger logger = LoggerFactory.getLogger(AwaitedNodes.class);

    private final MemberRegister register;

    /** True at first, because an entry may have been applied, but not published, when the rows were first read. */
    private final AtomicBoolean stale = new AtomicBoolean(true);

    private volatile Map<String, Standing> standings = Map.of();

    /** Reads the rows, and follows them from now on. May wait for the disk. */
    public AwaitedNodes(StateMachine state, MemberRegister register) {
        this.register = register;
        state.listenToSystem(new SystemChanges() {
            @Override
            public void applying(FrameCursor frame) {
                if (MemberRegister.concerns(frame)) {
                    stale.set(true);
                }
            }

            @Override
            public void published(long revision) {
                if (stale.get() && stale.getAndSet(false)) {
                    read();
                }
            }
        });
        read();
    }

    private synchronized void read() {
        try {
            standings = register.standings();
        } catch (IOException | StoreException e) {
            logger.warn("cannot read which nodes were added; the status of the cluster may lack awaited nodes", e);
        }
    }

    /** Returns the nodes that may join and are not among some members, by name. */
    public List<ClusterView.Awaited> beside(RaftConfiguration members) {
        return standings.entrySet().stream()
                .filter(row -> row.getValue() != Standing.REMOVED && KnownMembers.member(members, row.getKey()) == null)
                .map(row -> new ClusterView.Awaited(row.getKey(), row.getValue() != Standing.VOTER))
                .toList();
    }
}
