package dev.varve.replication.transfer;

import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transfer.StateMessages.Offer;
import dev.varve.replication.transfer.StateMessages.PieceRequest;
import dev.varve.replication.transfer.StateMessages.RefusedException;
import dev.varve.replication.transport.CallFuture;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.files.ShippedState;
import dev.varve.storage.files.ShippedState.ShippedFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.jspecify.annotations.Nullable;

/** A checkpoint that another member offers, and the pieces of its files. Used by one thread. */
final class OfferedState {

    private static final long CALL_MILLIS = 10_000;

    /** Longer than for other calls, because a piece may wait for several others at a low rate. */
    private static final long PIECE_MILLIS = 30_000;

    /** Number of pieces requested in advance. They arrive while earlier ones are written, or a file is verified. */
    private static final int PIECES_AHEAD = 8;

    private final RaftTransport transport;
    private final String from;
    private final CompletableFuture<byte[]> stopping;
    private final Offer offer;

    /** The files from which pieces are still to be requested, with the offset of the first one. */
    private Iterator<Map.Entry<ShippedFile, Long>> files =
            Map.<ShippedFile, Long>of().entrySet().iterator();

    private final Deque<Asked> ahead = new ArrayDeque<>();
    private @Nullable ShippedFile file;

    /** The offset in the file up to which pieces were requested. */
    private long at;

    private record Asked(PieceRequest request, CompletableFuture<byte[]> answer) {}

    /** A call got no answer. */
    static final class NoAnswerException extends Exception {

        private static final long serialVersionUID = 1L;

        NoAnswerException(String words) {
            super(words);
        }
    }

    /**
     * Asks a member for its checkpoint.
     *
     * @param lastIndex the last entry of this node's log
     * @param stopping ends each wait for an answer when it fails
     */
    OfferedState(RaftTransport transport, String from, long lastIndex, CompletableFuture<byte[]> stopping)
            throws RefusedException, NoAnswerException, IOException {
        this.transport = transport;
        this.from = from;
        this.stopping = stopping;
        byte[] body = new BodyWriter(8).i64(lastIndex).bytes();
        this.offer = StateMessages.decodeOffer(await(call(MessageIds.CHECKPOINT, body, CALL_MILLIS)));
    }

    /** Returns the contents of the checkpoint. */
    ShippedState contents() {
        return offer.checkpoint();
    }

    /**
     * Chooses the files whose pieces {@link #next} returns.
     *
     * @param missing incomplete files, in this order, with the number of bytes of each that are here
     */
    void request(Map<ShippedFile, Long> missing) {
        files = missing.entrySet().iterator();
    }

    /** Returns the next piece of the requested files. */
    ByteBuffer next() throws RefusedException, NoAnswerException, IOException {
        while (ahead.size() < PIECES_AHEAD && askForMore()) {}
        Asked first = ahead.remove();
        PieceRequest request = first.request();
        ByteBuffer piece = StateMessages.decodePiece(await(first.answer()));
        if (piece.remaining() != request.length()) {
            throw new IOException("'" + from + "' sent " + piece.remaining() + " bytes of " + request.file() + " at "
                    + request.offset() + ", not " + request.length());
        }
        return piece;
    }

    private boolean askForMore() {
        while (file == null || at == file.sizeBytes()) {
            if (!files.hasNext()) {
                return false;
            }
            Map.Entry<ShippedFile, Long> next = files.next();
            file = next.getKey();
            at = next.getValue();
        }
        int length = (int) Math.min(StateSender.PIECE_BYTES, file.sizeBytes() - at);
        PieceRequest request = new PieceRequest(offer.id(), file.name(), at, length);
        ahead.add(new Asked(request, call(MessageIds.PIECE, request.encode(), PIECE_MILLIS)));
        at += length;
        return true;
    }

    /** Tells the member that it need not keep the checkpoint any longer. If that is lost, it notices by itself. */
    void release() {
        var _ = call(MessageIds.FETCHED, new BodyWriter(8).i64(offer.id()).bytes(), CALL_MILLIS);
    }

    private CallFuture call(int number, byte[] body, long timeoutMillis) {
        CallFuture answer = new CallFuture();
        transport.call(from, number, body, timeoutMillis, answer);
        return answer;
    }

    private byte[] await(CompletableFuture<byte[]> answer) throws NoAnswerException {
        try {
            return (byte[]) CompletableFuture.anyOf(answer, stopping).get();
        } catch (ExecutionException e) {
            throw new NoAnswerException(
                    String.valueOf(e.getCause() == null ? e : e.getCause().getMessage()));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new NoAnswerException("interrupted");
        }
    }
}
