package dev.varve.replication.repair;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.StoreException;
import dev.varve.storage.maintenance.RepairSource;
import dev.varve.storage.versions.RangeDigest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** The store of another node as of one revision: see {@link SharedSnapshots}. Its calls block. Not thread-safe. */
final class PeerSnapshot implements RepairSource {

    private static final long CALL_MILLIS = 5_000;
    private static final Tenant TENANT = Tenant.user("(repairs)");

    private final Peers calls;
    private final int shard;
    private final String peer;
    private final long id;
    private final long revision;

    /** The other node refused a call, for example because it does not have the requested revision. */
    static final class RefusedException extends IOException {

        private static final long serialVersionUID = 1L;

        private final long visibleRevision;

        RefusedException(String message, long visibleRevision) {
            super(message);
            this.visibleRevision = visibleRevision;
        }

        /** Returns the revision that is visible on the other node. */
        long visibleRevision() {
            return visibleRevision;
        }
    }

    /** Takes the answer to a {@link #request}. Fails like {@link #open}. */
    PeerSnapshot(Peers calls, int shard, String peer, CompletableFuture<byte[]> answer) throws IOException {
        BodyReader in = await(peer, answer);
        this.calls = calls;
        this.shard = shard;
        this.peer = peer;
        this.id = in.i64();
        this.revision = in.i64();
    }

    /**
     * Makes another node keep a revision readable.
     *
     * @param at the revision, current or soon to come; {@link SharedSnapshots#NOW} for the current one
     * @param timeoutMillis how long the other node may wait for the revision
     * @throws RefusedException if the other node has passed the revision, or does not reach it in time
     */
    static PeerSnapshot open(Peers calls, int shard, String peer, long at, int timeoutMillis) throws IOException {
        return new PeerSnapshot(calls, shard, peer, request(calls, shard, peer, at, timeoutMillis));
    }

    /** Like {@link #open}, but does not wait. */
    static CompletableFuture<byte[]> request(Peers calls, int shard, String peer, long at, int timeoutMillis) {
        return send(
                calls,
                shard,
                peer,
                MessageIds.SNAPSHOT,
                new BodyWriter(12).i64(at).i32(timeoutMillis));
    }

    String peer() {
        return peer;
    }

    @Override
    public long revision() {
        return revision;
    }

    @Override
    public List<Row> rows(byte[] start, byte[] end) throws IOException {
        BodyReader in = ask(MessageIds.ROWS, start, end);
        List<Row> rows = new ArrayList<>();
        try {
            for (int kind = in.u8(); kind != 0; kind = in.u8()) {
                rows.add(new Row(
                        in.shortBytes(),
                        in.i64(),
                        in.i32(),
                        in.longBytes(),
                        kind == SharedSnapshots.ROW ? 0 : in.i64(),
                        kind == SharedSnapshots.COPIED_ROW ? in.i64() : 0));
            }
        } catch (IllegalArgumentException e) {
            throw new IOException("cannot decode the answer of '" + peer + "': " + e.getMessage(), e);
        }
        return rows;
    }

    /** Returns the digest of a range. */
    RangeDigest digest(byte[] start, byte[] end) throws IOException {
        BodyReader in = ask(MessageIds.DIGEST, start, end);
        return new RangeDigest(in.i64(), in.i64(), null);
    }

    private BodyReader ask(int number, byte[] start, byte[] end) throws IOException {
        BodyWriter range = new BodyWriter(64).i64(id).shortBytes(start).shortBytes(end);
        return await(peer, send(calls, shard, peer, number, range));
    }

    private static CompletableFuture<byte[]> send(Peers calls, int shard, String peer, int number, BodyWriter body) {
        Rpc<byte[], byte[]> rpc = Rpc.of(number, Codec.BYTES, Codec.BYTES);
        return calls.tasks().start(TENANT, () -> calls.call(peer, shard, rpc, body.bytes(), calls.in(CALL_MILLIS)));
    }

    private static BodyReader await(String peer, CompletableFuture<byte[]> answer) throws IOException {
        try {
            BodyReader in = new BodyReader(Tasks.join(answer));
            if (in.u8() == 0) {
                String why = in.text();
                throw new RefusedException("'" + peer + "' refused the request: " + why, in.i64());
            }
            return in;
        } catch (StoreException e) {
            throw new IOException(e.getMessage(), e);
        } catch (IllegalArgumentException e) {
            throw new IOException("cannot decode the answer of '" + peer + "': " + e.getMessage(), e);
        }
    }

    @Override
    public void close() {
        // Without an answer, the other node releases the revision itself when nobody has asked for a while.
        var _ = send(calls, shard, peer, MessageIds.RELEASE, new BodyWriter(8).i64(id));
    }
}
