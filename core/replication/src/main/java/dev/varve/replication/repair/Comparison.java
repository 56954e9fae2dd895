package dev.varve.replication.repair;

import dev.varve.replication.rpc.Peers;
import dev.varve.storage.Store;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.index.KeyStretch;
import dev.varve.storage.versions.RangeDigest;
import dev.varve.storage.versions.RangeReader;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * Compares the replicas as of one revision. It compares digests of a few thousand keys at a time and reads no values.
 * While there are writes, the nodes agree on a revision that is still to come, so that each can register it in time.
 * Blocks. For one thread, once.
 */
final class Comparison {

    /** The number of keys per digest. */
    private static final int KEYS = 8192;

    private static final int DIFFERENCES_MAX = 16;
    private static final int TRIES = 8;
    private static final int TIMEOUT_MILLIS = 2_000;

    /** After every key of every keyspace. */
    private static final byte[] END = IndexKey.endOf(0xffff);

    private final StateMachine state;
    private final Peers calls;
    private final BooleanSupplier cancelled;
    private final Map<String, PeerSnapshot> snapshots = new TreeMap<>();
    private final Map<String, String> failures = new TreeMap<>();
    private final Map<String, long[]> sums = new TreeMap<>();
    private final List<ReplicaDigests.Difference> differences = new ArrayList<>();

    /**
     * Creates a comparison.
     *
     * @param cancelled checked repeatedly
     */
    Comparison(Store store, Peers calls, BooleanSupplier cancelled) {
        this.state = store.state();
        this.calls = calls;
        this.cancelled = cancelled;
    }

    /**
     * Compares this node with others.
     *
     * @param peers the names of the other nodes
     * @throws IOException if the nodes could not agree on a revision, or this node cannot read its own store
     */
    ReplicaDigests run(List<String> peers) throws IOException {
        long revision = agree(peers);
        try {
            return compare(revision);
        } finally {
            snapshots.values().forEach(PeerSnapshot::close);
            state.releaseSnapshot(revision);
        }
    }

    private void throwIfCancelled() throws IOException {
        if (cancelled.getAsBoolean()) {
            throw new IOException("the node is closing");
        }
    }

    /**
     * Makes all nodes register one revision. Without writes, that is the current one. If a node has already passed a
     * revision, the next attempt looks further ahead. If a node does not reach it in time, the next one is nearer.
     */
    private long agree(List<String> peers) throws IOException {
        long newest = state.visibleRevision();
        long ahead = 0;
        for (int i = 0; i < TRIES; i++) {
            throwIfCancelled();
            long before = newest;
            long wanted = newest + ahead;
            boolean passed = !state.openSnapshotAt(wanted);
            if (!passed) {
                long refusedAt = register(peers, wanted);
                passed = refusedAt > wanted;
                // A node that stays behind is left out in the end, so that the others can be compared.
                boolean enough = refusedAt < 0 || (!passed && i >= TRIES / 2);
                if (enough && awaitVisible(wanted)) {
                    return wanted;
                }
                snapshots.values().forEach(PeerSnapshot::close);
                snapshots.clear();
                state.releaseSnapshot(wanted);
                newest = Math.max(newest, refusedAt);
            }
            newest = Math.max(newest, state.visibleRevision());
            long least = state.isSharded() ? Math.max(4, newest - before) : 4; // A shard counts microseconds.
            ahead = passed ? Math.max(least, 4 * ahead) : Math.min(ahead, newest - before) / 2;
        }
        throw new IOException("the nodes could not agree on a common revision; try again");
    }

    /**
     * Registers the revision on the peers. Asks all at once, because a peer answers only when it has reached the
     * revision, and others may have passed it by then. Returns -1 if all peers that answered have registered it.
     * Otherwise returns the newest revision of those that refused.
     */
    private long register(List<String> peers, long wanted) {
        Map<String, CompletableFuture<byte[]>> answers = new TreeMap<>();
        peers.forEach(
                peer -> answers.put(peer, PeerSnapshot.request(calls, state.shard(), peer, wanted, TIMEOUT_MILLIS)));
        failures.clear();
        long refusedAt = -1;
        for (Map.Entry<String, CompletableFuture<byte[]>> answer : answers.entrySet()) {
            String peer = answer.getKey();
            try {
                snapshots.put(peer, new PeerSnapshot(calls, state.shard(), peer, answer.getValue()));
            } catch (PeerSnapshot.RefusedException e) {
                refusedAt = Math.max(refusedAt, e.visibleRevision());
                failures.put(peer, String.valueOf(e.getMessage()));
            } catch (IOException e) {
                failures.put(peer, String.valueOf(e.getMessage()));
            }
        }
        return refusedAt;
    }

    private boolean awaitVisible(long revision) {
        for (int i = 0; i < TIMEOUT_MILLIS && state.visibleRevision() < revision; i++) {
            LockSupport.parkNanos(this, TimeUnit.MILLISECONDS.toNanos(1));
        }
        return state.visibleRevision() >= revision;
    }

    private ReplicaDigests compare(long revision) throws IOException {
        String self = calls.node();
        sums.put(self, new long[2]);
        snapshots.keySet().forEach(peer -> sums.put(peer, new long[2]));
        byte[] start = new byte[0];
        while (start != null) {
            throwIfCancelled();
            RangeDigest own = own(start, revision);
            byte[] last = own.lastKey();
            byte[] end = last == null ? END : KeyStretch.behind(last);
            add(self, own);
            for (PeerSnapshot peer : snapshots.values()) {
                compare(peer, own, start, end);
            }
            start = last == null ? null : end;
        }
        List<ReplicaDigests.NodeDigest> nodes = new ArrayList<>();
        sums.forEach((node, sum) -> nodes.add(new ReplicaDigests.NodeDigest(node, sum[0], sum[1], failures.get(node))));
        failures.forEach((node, failure) -> {
            if (!sums.containsKey(node)) {
                nodes.add(new ReplicaDigests.NodeDigest(node, 0, 0, failure));
            }
        });
        return new ReplicaDigests(revision, nodes, differences);
    }

    private RangeDigest own(byte[] start, long revision) throws IOException {
        try (RangeReader range = state.index(start, END, true, revision)) {
            return RangeDigest.of(range, KEYS);
        } catch (CorruptionException e) {
            state.damages().met(e);
            throw e;
        }
    }

    private void compare(PeerSnapshot peer, RangeDigest own, byte[] start, byte[] end) {
        if (failures.containsKey(peer.peer())) {
            return;
        }
        try {
            RangeDigest other = peer.digest(start, end);
            add(peer.peer(), other);
            if ((other.entries() != own.entries() || other.sum() != own.sum())
                    && differences.size() < DIFFERENCES_MAX) {
                differences.add(new ReplicaDigests.Difference(peer.peer(), start, end));
            }
        } catch (IOException e) {
            failures.put(peer.peer(), String.valueOf(e.getMessage()));
        }
    }

    private void add(String node, RangeDigest digest) {
        long[] sum = sums.computeIfAbsent(node, name -> new long[2]);
        sum[0] += digest.entries();
        sum[1] += digest.sum();
    }
}
