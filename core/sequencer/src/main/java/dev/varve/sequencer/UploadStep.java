package dev.varve.sequencer;

import dev.varve.sequencer.collections.Generation;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.collections.StoredRows;
import dev.varve.sequencer.collections.UploadRows;
import dev.varve.sequencer.operations.ChunkedString;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.StoredValue;
import dev.varve.sequencer.quotas.QuotaMeter;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One command of an upload. The client's node sends the {@link UploadRows} of a long string piece by piece, and then
 * finishes or discards them. Between two steps the upload holds no key, and needs nothing in the leader's memory. So
 * the steps are routed and repeated like any write. {@code docs/formats/raft-messages.md} has their bytes.
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public sealed interface UploadStep extends Operation.OnKey, EncodedOperation {

    /** The first byte of an encoded step. */
    byte TAG = 6;

    /** Returns the random number under which the rows lie. */
    long generation();

    @Override
    default List<byte[]> keysWithValue() {
        return List.of();
    }

    /** A long upload must survive a change of the leader. */
    @Override
    default boolean needsName() {
        return true;
    }

    /**
     * Stores adjacent chunks, and renews the lease. A quota refuses the piece if it would refuse the chunks so far as
     * a value, and counts them until the upload ends. A piece without chunks announces the size of the whole value.
     *
     * @param chunks without the zeros at their ends
     * @param storedBytes the size of these chunks and all earlier ones
     */
    record PutChunks(byte[] key, long generation, int firstIndex, List<byte[]> chunks, int storedBytes)
            implements UploadStep {

        private static final byte KIND = 1;

        @Override
        public Result apply(KeyView keys) {
            WriteView view = (WriteView) keys;
            PriorState prior = view.prior();
            PriorState.Key present = prior.key(key, PriorState.Need.HEAD);
            if (isFinished(this, prior)) { // A delayed copy must not undo later edits.
                return Result.of(false);
            }
            QuotaMeter meter = prior.command.quotas.of(key);
            if (meter != null) {
                long replacedBytes = present.isHead ? prior.head(present).storedBytes() : present.length;
                meter.admitUpload(
                        generation, key, storedBytes, present.exists ? replacedBytes : 0, prior.command.submittedNanos);
            }
            view.changeRows(rows(this).piece(firstIndex, chunks, prior.nowMicros()));
            return Result.of(true);
        }

        @Override
        public long sizeBytes() {
            return chunks.stream()
                    .mapToLong(chunk -> Integer.BYTES + chunk.length)
                    .sum();
        }

        @Override
        @SuppressWarnings("ByteBufferBackingArray") // The buffer is allocated with its exact size.
        public byte[] encode() {
            ByteBuffer out = begin(this, KIND, 3 * Integer.BYTES + (int) sizeBytes());
            out.putInt(firstIndex).putInt(storedBytes).putInt(chunks.size());
            chunks.forEach(chunk -> out.putInt(chunk.length).put(chunk));
            return out.array();
        }

        private static PutChunks read(byte[] key, long generation, ByteBuffer in) {
            int firstIndex = in.getInt();
            int storedBytes = in.getInt();
            List<byte[]> chunks = new ArrayList<>();
            for (int left = in.getInt(); left > 0; left--) {
                chunks.add(bytes(in));
            }
            return new PutChunks(key, generation, firstIndex, chunks, storedBytes);
        }
    }

    /**
     * Makes the chunks the value of the key, or fails as {@link UploadLost} if one is missing. It is sent when all
     * pieces are committed.
     *
     * @param shift the binary logarithm of the size of a chunk
     * @param chunkCount the number of chunks that are not empty
     * @param timeToLiveMicros 0 for none, {@link #KEEP} or {@link #AFTER_SET}
     * @param digest stands for the value in the fingerprint of a named request. Nodes do not send it to each other
     */
    record Finish(
            byte[] key,
            long generation,
            int length,
            int shift,
            int chunkCount,
            long timeToLiveMicros,
            byte @Nullable [] digest)
            implements UploadStep {

        /**
         * The preceding operation sets the key to a placeholder, by its own conditions and with its own deadline. The
         * chunks replace the placeholder. If it was not set, they are deleted.
         */
        public static final long AFTER_SET = -1;

        /** The key keeps its deadline. Needs level 10. */
        public static final long KEEP = -2;

        private static final byte KIND = 2;

        @Override
        public Result apply(KeyView keys) {
            WriteView view = (WriteView) keys;
            leaveQuota(this, view.prior());
            if (timeToLiveMicros != AFTER_SET) {
                Expiry expiry = timeToLiveMicros == 0
                        ? Expiry.NEVER
                        : timeToLiveMicros == KEEP ? Expiry.KEEP : Expiry.in(timeToLiveMicros);
                var _ = new Operation.Set(key, new byte[0], expiry).apply(view);
            }
            StoredValue placeholder = view.hasChanged(key) ? view.find(key) : null;
            if (placeholder == null) {
                return new Discard(key, generation).apply(view);
            }
            UploadRows.endLease(view.adopt(key, count(view.prior()), placeholder.deadlineMicros()));
            return Result.of(true);
        }

        /**
         * No delete of the rows is pending during the count. A range delete is a pending write of the key, and a
         * sweep {@linkplain WriteView#dropRows keeps the key} until it is committed. Later ones wait for this command.
         */
        private Head count(PriorState prior) {
            prior.requireCommitted(prior.key(key, PriorState.Need.VERSION));
            Head head = rows(this).count(new StoredRows(prior.state.keys(), prior), length, shift);
            if (head.count() != chunkCount + 1L) {
                throw UploadLost.of("a part of the value was deleted before its upload ended: a range with the key"
                        + " was deleted, or the upload paused for minutes");
            }
            return head;
        }

        @Override
        public byte[] encode() {
            return begin(this, KIND, 2 * Integer.BYTES + 1 + Long.BYTES)
                    .putInt(length)
                    .put((byte) shift)
                    .putInt(chunkCount)
                    .putLong(timeToLiveMicros)
                    .array();
        }

        private static Finish read(byte[] key, long generation, ByteBuffer in) {
            Finish finish = new Finish(key, generation, in.getInt(), in.get(), in.getInt(), in.getLong(), null);
            var _ = ChunkedString.length(ChunkedString.fields(finish.length, finish.shift)); // Checks both.
            return finish;
        }
    }

    /** Deletes the rows despite their lease, unless the upload is finished. A full disk takes this write. */
    record Discard(byte[] key, long generation) implements UploadStep {

        private static final byte KIND = 3;

        @Override
        public Result apply(KeyView keys) {
            WriteView view = (WriteView) keys;
            leaveQuota(this, view.prior());
            if (!isFinished(this, view.prior())) {
                view.dropRows(new Generation(key, generation));
            }
            return Result.of(true);
        }

        @Override
        public byte[] encode() {
            return begin(this, KIND, 0).array();
        }
    }

    private static UploadRows rows(UploadStep step) {
        return new UploadRows(new Generation(step.key(), step.generation()));
    }

    private static void leaveQuota(UploadStep step, PriorState prior) {
        QuotaMeter meter = prior.command.quotas.of(step.key());
        if (meter != null) {
            meter.endUpload(step.generation());
        }
    }

    private static boolean isFinished(UploadStep step, PriorState prior) {
        PriorState.Key key = prior.key(step.key(), PriorState.Need.HEAD);
        return key.isHead && prior.head(key).generation() == step.generation();
    }

    private static ByteBuffer begin(UploadStep step, byte kind, int furtherBytes) {
        return ByteBuffer.allocate(2 + Integer.BYTES + step.key().length + Long.BYTES + furtherBytes)
                .put(TAG)
                .put(kind)
                .putInt(step.key().length)
                .put(step.key())
                .putLong(step.generation());
    }

    /**
     * Reads a step after its {@link #TAG}.
     *
     * @throws IllegalArgumentException if the bytes are no step
     */
    static UploadStep decode(ByteBuffer in) {
        try {
            byte kind = in.get();
            byte[] key = bytes(in);
            long generation = in.getLong();
            return switch (kind) {
                case PutChunks.KIND -> PutChunks.read(key, generation, in);
                case Finish.KIND -> Finish.read(key, generation, in);
                case Discard.KIND -> new Discard(key, generation);
                default -> throw new IllegalArgumentException("unknown step of an upload: " + kind);
            };
        } catch (BufferUnderflowException e) {
            throw new IllegalArgumentException("a forwarded step of an upload ends early", e);
        }
    }

    private static byte[] bytes(ByteBuffer in) {
        int length = in.getInt();
        if (length < 0 || length > in.remaining()) {
            throw new BufferUnderflowException();
        }
        byte[] bytes = new byte[length];
        in.get(bytes);
        return bytes;
    }
}
