package dev.varve.service.uploads;

import dev.varve.sequencer.UploadStep;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.ChunkedString;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.service.Caller;
import dev.varve.service.ServiceException;
import dev.varve.service.WriteOutcome;
import dev.varve.service.WriteTerms;
import dev.varve.service.keys.KeyValueService;
import dev.varve.storage.Durability;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One long string on its way into the store. It cuts the bytes into chunks, and sends these as {@link UploadStep}s. The
 * key keeps its value until the owner has written the {@link #finish}. The owner must {@link #close} every upload.
 *
 * <p>Used only on the thread of its {@link Owner}.
 */
public final class Upload {

    /** The pieces in flight, and the one that is being filled. */
    private static final int PIECES_MAX = 4;

    /** The memory that the owner must keep reserved. It suffices for one piece at a time, and so for a slow client. */
    public static final int MEMORY_BYTES = UploadSizes.PIECE_BYTES;

    /** The pause before a piece is sent again that the store had no room for. */
    private static final long RETRY_MILLIS = 50;

    /** The request that sends the string. It closes an upload of which no piece ends within its timeout. */
    public interface Owner {

        /** Reserves memory until the upload has this many bytes. Returns false if they are not free. */
        boolean tryHold(long bytes);

        /** Returns the deadline of a write that is submitted now. */
        long deadlineNanos();

        /** Runs a task after a pause, on the owner's thread. Called on any thread. */
        void later(Runnable task, long millis);

        /** Called when a piece is stored or has failed, unless the upload is closed. */
        void pieceEnded();
    }

    private final KeyValueService keys;
    private final Caller caller;
    private final byte[] key;
    private final int pieceChunks;
    private final @Nullable Durability durability;
    private final Owner owner;
    private final long generation;

    /** Null unless the request has an idempotency key. */
    private final @Nullable MessageDigest digest;

    private final ByteBuffer chunk;
    private List<byte[]> piece = new ArrayList<>();

    private int length;
    private int sentChunks;

    // The chunks that are not empty.
    private int storedChunks;
    private int storedBytes;

    private int piecesInFlight;
    private @Nullable ServiceException failure;

    /** Whether the store may have chunks that no key owns. */
    private boolean needsDiscard;

    /** Null until the upload is closed. */
    private @Nullable Runnable whenIdle;

    /**
     * Begins an upload.
     *
     * @param terms those of the request. Each piece gets its own deadline from the owner
     * @throws ServiceException if the store is being replaced
     */
    public Upload(KeyValueService keys, Caller caller, byte[] key, UploadSizes sizes, WriteTerms terms, Owner owner) {
        this.keys = keys;
        this.caller = caller;
        this.key = key;
        this.pieceChunks = sizes.pieceChunks();
        this.durability = terms.durability();
        this.owner = owner;
        this.generation = keys.newGeneration();
        this.digest = terms.idempotencyKey() == null ? null : sha256();
        this.chunk = ByteBuffer.allocate(sizes.chunkBytes());
    }

    private static MessageDigest sha256() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java has SHA-256", e);
        }
    }

    /** Asks the quota for room for the whole value, before its first byte. That counts as a piece in flight. */
    public void announce(int valueBytes) {
        piecesInFlight++;
        send(new UploadStep.PutChunks(key, generation, 0, List.of(), valueBytes));
    }

    /** Takes as many bytes as there is room for. The rest must wait until a piece has ended. */
    public void take(ByteBuffer bytes) {
        while (bytes.hasRemaining() && failure == null && hasRoom()) {
            int count = Math.min(bytes.remaining(), chunk.remaining());
            bytes.get(chunk.array(), chunk.position(), count);
            chunk.position(chunk.position() + count);
            length += count;
            if (!chunk.hasRemaining()) {
                endChunk();
            }
            if (piece.size() == pieceChunks) {
                sendPiece();
            }
        }
    }

    private boolean hasRoom() {
        return piecesInFlight < PIECES_MAX && owner.tryHold((piecesInFlight + 1L) * MEMORY_BYTES);
    }

    /** Returns the memory that the upload needs now. */
    public long memoryBytes() {
        boolean isFilling = chunk.position() > 0 || !piece.isEmpty();
        return (long) Math.max(1, piecesInFlight + (isFilling ? 1 : 0)) * MEMORY_BYTES;
    }

    /** Sends the rest after the last byte. Returns whether all pieces have ended. May be called again. */
    public boolean flush() {
        if (chunk.position() > 0) {
            endChunk();
        }
        if (!piece.isEmpty() && failure == null) {
            sendPiece();
        }
        return piecesInFlight == 0;
    }

    private void endChunk() {
        if (digest != null) {
            digest.update(chunk.array(), 0, chunk.position());
        }
        byte[] stored = ChunkedString.withoutEndZeros(chunk.array(), 0, chunk.position());
        chunk.clear();
        piece.add(stored);
        storedChunks += stored.length > 0 ? 1 : 0;
        storedBytes += stored.length;
    }

    /** A piece of zeros is sent too, since it renews the lease. */
    private void sendPiece() {
        UploadStep step = new UploadStep.PutChunks(key, generation, sentChunks, piece, storedBytes);
        sentChunks += piece.size();
        piece = new ArrayList<>(pieceChunks);
        piecesInFlight++;
        send(step);
    }

    /** A moment of overload must not waste all earlier pieces, so it only delays this one. */
    private void send(UploadStep step) {
        submit(step, refusal -> {
            boolean mayPass = refusal != null && refusal.kind() == ServiceException.Kind.OVERLOADED;
            Runnable next = () -> {
                if (mayPass && whenIdle == null) {
                    send(step);
                } else {
                    pieceEnded(refusal);
                }
            };
            owner.later(next, mayPass ? RETRY_MILLIS : 0);
        });
    }

    private void pieceEnded(@Nullable ServiceException refusal) {
        piecesInFlight--;
        boolean isUnknown = refusal != null && refusal.kind() == ServiceException.Kind.OUTCOME_UNKNOWN;
        needsDiscard |= refusal == null || isUnknown;
        if (failure == null) { // Whatever became of a piece, the key is unchanged.
            failure = isUnknown
                    ? new ServiceException(
                            ServiceException.Kind.UPLOAD_LOST, "the store did not confirm a piece of the value")
                    : refusal;
        }
        if (whenIdle == null) {
            owner.pieceEnded();
        } else {
            close(whenIdle);
        }
    }

    /** Returns why the upload cannot be finished, or null. The key is unchanged then. */
    public @Nullable ServiceException failure() {
        return failure;
    }

    /**
     * Returns the operation that sets the key. Called once, when all pieces have ended without a failure.
     *
     * @param expiry a time to live, {@link Expiry#NEVER} or {@link Expiry#KEEP}
     */
    public Operation finish(Expiry expiry) {
        return finish(expiry.equals(Expiry.KEEP) ? UploadStep.Finish.KEEP : expiry.micros());
    }

    private Operation finish(long timeToLiveMicros) {
        int shift = Integer.numberOfTrailingZeros(chunk.capacity());
        byte[] hash = digest == null ? null : digest.digest();
        return new UploadStep.Finish(key, generation, length, shift, storedChunks, timeToLiveMicros, hash);
    }

    /** Like {@link #finish}, for a write whose preceding operation may set the key to a placeholder. */
    public Operation finishAfterSet() {
        return finish(UploadStep.Finish.AFTER_SET);
    }

    /** Notes that the finish has succeeded. A repeated request may have had the answer of an earlier upload. */
    public void finished() {
        needsDiscard = digest != null;
    }

    /**
     * Deletes the chunks unless the key has them. If that fails, the sweeper deletes them after their lease.
     *
     * @param freed runs when no piece holds memory any more
     */
    public void close(Runnable freed) {
        whenIdle = freed;
        if (piecesInFlight == 0) {
            freed.run();
            if (needsDiscard) {
                needsDiscard = false;
                submit(new UploadStep.Discard(key, generation), _ -> {});
            }
        }
    }

    private void submit(UploadStep step, Consumer<@Nullable ServiceException> ended) {
        WriteTerms terms = new WriteTerms(durability, null, owner.deadlineNanos());
        keys.write(caller, new Write().add(step), terms, new StepOutcome(ended));
    }

    private record StepOutcome(Consumer<@Nullable ServiceException> ended) implements WriteOutcome {

        @Override
        public void committed(long revision, List<Result> results) {
            ended.accept(null);
        }

        @Override
        public void conditionFailed(int condition, long keyRevision) {
            failed(new ServiceException(ServiceException.Kind.DEFECT, "a step of an upload has no condition"));
        }

        @Override
        public void failed(ServiceException failure) {
            ended.accept(failure);
        }
    }
}
