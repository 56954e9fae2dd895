package dev.varve.replication.repair;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.CallFuture;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.maintenance.RepairSource;
import dev.varve.storage.versions.RangeDigest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** The store of another node as of one revision: see {@link SharedSnapshots}. Its calls block. Not thread-safe. */
final class PeerSnapshot implements RepairSource {

    private static final long CALL_MILLIS = 5_000;

    private final RaftTransport transport;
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

    private PeerSnapshot(RaftTransport transport, String peer, long id, long revision) {
        this.transport = transport;
        this.peer = peer;
        this.id = id;
        this.revision = revision;
    }

    /**
     * Makes another node keep a revision readable.
     *
     * @param at the revision, current or soon to come; {@link SharedSnapshots#NOW} for the current one
     * @param timeoutMillis how long the other node may wait for the revision
     * @throws RefusedException if the other node has passed the revision, or does not reach it in time
     */
    static PeerSnapshot open(RaftTransport transport, String peer, long at, int timeoutMillis) throws IOException {
        return opened(transport, peer, request(transport, peer, at, timeoutMillis));
    }

    /** Like {@link #open}, but does not wait. {@link #opened} takes the answer. */
    static CallFuture request(RaftTransport transport, String peer, long at, int timeoutMillis) {
        return send(
                transport,
                peer,
                MessageIds.SNAPSHOT,
                new BodyWriter(12).i64(at).i32(timeoutMillis).bytes());
    }

    /** Waits for the answer to a {@link #request}. Fails like {@link #open}. */
    static PeerSnapshot opened(RaftTransport transport, String peer, CallFuture answer) throws IOException {
        BodyReader in = await(peer, answer);
        return new PeerSnapshot(transport, peer, in.i64(), in.i64());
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
        BodyReader in = call(transport, peer, MessageIds.ROWS, range(start, end));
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
        BodyReader in = call(transport, peer, MessageIds.DIGEST, range(start, end));
        return new RangeDigest(in.i64(), in.i64(), null);
    }

    private byte[] range(byte[] start, byte[] end) {
        return new BodyWriter(64).i64(id).shortBytes(start).shortBytes(end).bytes();
    }

    private static BodyReader call(RaftTransport transport, String peer, int number, byte[] body) throws IOException {
        return await(peer, send(transport, peer, number, body));
    }

    private static CallFuture send(RaftTransport transport, String peer, int number, byte[] body) {
        CallFuture answer = new CallFuture();
        transport.call(peer, number, body, CALL_MILLIS, answer);
        return answer;
    }

    private static BodyReader await(String peer, CallFuture answer) throws IOException {
        try {
            BodyReader in = new BodyReader(answer.get(2 * CALL_MILLIS, TimeUnit.MILLISECONDS));
            if (in.u8() == 0) {
                String why = in.text();
                throw new RefusedException("'" + peer + "' refused the request: " + why, in.i64());
            }
            return in;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IOException("interrupted while waiting for the answer of '" + peer + "'", e);
        } catch (TimeoutException e) {
            throw new IOException("'" + peer + "' did not answer", e);
        } catch (ExecutionException e) {
            Throwable cause = e.getCause() == null ? e : e.getCause();
            throw new IOException("'" + peer + "' did not answer: " + cause.getMessage(), e);
        } catch (IllegalArgumentException e) {
            throw new IOException("cannot decode the answer of '" + peer + "': " + e.getMessage(), e);
        }
    }

    @Override
    public void close() {
        // Without an answer, the other node releases the revision itself when nobody has asked for a while.
        var _ = send(
                transport, peer, MessageIds.RELEASE, new BodyWriter(8).i64(id).bytes());
    }
}
