package dev.varve.replication.members;

import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.RaftConfiguration;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Shares the addresses at which the members listen for each other. Each node reports its own address to the others. The
 * leader keeps the addresses of all members in a row of the {@link MemberRegister}. Every node copies that row into its
 * {@link PeerAddressBook}. So a node that joined through some members finds all of them, whichever node leads, and
 * notices when a member moves.
 *
 * <p>Thread-safe.
 */
public final class MemberAddresses {

    private static final Logger logger = LoggerFactory.getLogger(MemberAddresses.class);
    private static final long LOOK_MILLIS = 500;

    private final ReplicaNode replica;
    private final MemberRegister register;
    private final PeerAddressBook book;
    private final RaftTransport transport;
    private final Executor blocking;
    private final String own;

    /** True while the row is being written. */
    private final AtomicBoolean writing = new AtomicBoolean();

    private volatile RaftConfiguration members = KnownMembers.NONE;
    private volatile boolean closed;

    /** The row as last read. Owned by {@link #look}, which runs on one thread at a time. */
    private Map<String, String> known = Map.of();

    /**
     * @param blocking runs tasks that may wait for the disk or for a name server
     * @param own the address that this node reports to others; empty if it does not know it
     */
    public MemberAddresses(
            ReplicaNode replica,
            MemberRegister register,
            PeerAddressBook book,
            RaftTransport transport,
            Executor blocking,
            String own) {
        this.replica = replica;
        this.register = register;
        this.book = book;
        this.transport = transport;
        this.blocking = blocking;
        this.own = own;
    }

    /** Starts to check the row regularly. */
    public void start() {
        if (closed) {
            return;
        }
        try {
            blocking.execute(() -> {
                try {
                    look();
                } finally {
                    transport.schedule(this::start, LOOK_MILLIS);
                }
            });
        } catch (RejectedExecutionException e) {
            logger.debug("no thread is free to read the addresses of the members; retrying soon", e);
            transport.schedule(this::start, LOOK_MILLIS);
        }
    }

    public void close() {
        closed = true;
    }

    /** Called when the members have changed. */
    public void members(RaftConfiguration now) {
        members = now;
    }

    /**
     * Called when a node reports its address.
     *
     * @param member the id of the node as a member; empty if its version does not report it
     * @param address {@code HOST:PORT}, or empty if the node does not know it
     */
    public void heard(String node, String member, String address) {
        String present = KnownMembers.member(members, node);
        // A second process with the name of a member must not attract that member's messages.
        if (!address.isEmpty() && (present == null || member.isEmpty() || member.equals(present))) {
            book.learn(node, address, blocking);
        }
    }

    private void look() {
        try {
            Map<String, String> now = register.addresses();
            if (!now.equals(known)) {
                now.forEach((node, address) -> {
                    if (!address.equals(known.get(node))) {
                        book.learn(node, address, blocking);
                    }
                });
                blocking.execute(this::flush);
                known = now; // Only now, so that a rejected flush is tried again.
            }
            if (replica.leadingTerm() != 0 && !writing.get()) {
                update(now);
            }
        } catch (RejectedExecutionException e) { // A server that stops ends its threads before it closes its node.
            logger.debug("no thread is free to store the addresses of the members; retrying soon", e);
        } catch (IOException | StoreException e) {
            if (!closed) {
                logger.warn("cannot read the addresses of the members: {}", e.toString());
            }
        }
    }

    /**
     * Flushes the row to a table. After a restart, a node sees only what is in tables until there is a leader, and may
     * need the addresses to elect one.
     */
    private void flush() {
        try {
            replica.state().flush();
        } catch (IOException | RuntimeException e) {
            logger.debug("cannot flush the addresses of the members now", e);
        }
    }

    /** Writes the row if the members have reported other addresses than it contains. A single member needs no row. */
    private void update(Map<String, String> now) {
        RaftConfiguration present = members;
        Map<String, String> wanted = new TreeMap<>();
        for (List<String> ids : List.of(present.voters(), present.learners())) {
            for (String id : ids) {
                String node = MessageIds.node(id);
                String address = node.equals(transport.identity().node()) ? own : book.told(node);
                String written = address == null || address.isEmpty() ? now.get(node) : address;
                if (written != null) {
                    wanted.put(node, written);
                }
            }
        }
        if (present.voters().size() + present.learners().size() > 1 && !wanted.equals(now)) {
            writing.set(true);
            register.setAddresses(wanted, failure -> writing.set(false));
        }
    }
}
