package dev.varve.shardserver.reads;

import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.NumberedRead;
import dev.varve.sequencer.operations.Operation;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.jspecify.annotations.Nullable;

/** Encodes the operations of a read for another node: {@code docs/formats/shard-reads.md}. */
public final class ReadOperations {

    private static final byte GET = 1;
    private static final byte REVISION = 2;
    private static final byte ENCODED = 5;
    private static final byte READ_REVISION = 6;

    private static final int HEAD_BYTES = 1 + 2 * Long.BYTES;

    private ReadOperations() {}

    /** Returns the bytes of an operation, or null if nodes do not send it. */
    public static byte @Nullable [] encode(Operation operation) {
        return switch (operation) {
            case Operation.Get get -> encode(GET, get.returnsValue() ? 1 : 0, 0, get.key());
            case Operation.Revision revision -> encode(REVISION, 0, 0, revision.key());
            case Operation.ReadRevision revision -> encode(READ_REVISION, 0, 0, revision.key());
            case NumberedRead read -> encode(read.kind(), read.first(), read.second(), read.key());
            case EncodedOperation encoded -> encode(ENCODED, 0, 0, encoded.encode());
            default -> null;
        };
    }

    private static byte[] encode(byte kind, long first, long second, byte[] rest) {
        return ByteBuffer.allocate(HEAD_BYTES + rest.length)
                .put(kind)
                .putLong(first)
                .putLong(second)
                .put(rest)
                .array();
    }

    /**
     * Reads an operation.
     *
     * @throws IllegalArgumentException if the bytes are none
     */
    public static Operation decode(ByteBuffer in, EncodedOperation.Decoder decoder) {
        if (in.remaining() < HEAD_BYTES) {
            throw new IllegalArgumentException("an operation of a read is too short");
        }
        byte kind = in.order(ByteOrder.BIG_ENDIAN).get();
        long first = in.getLong();
        long second = in.getLong();
        if (kind == ENCODED) {
            return decoder.decode(in.slice());
        }
        byte[] rest = new byte[in.remaining()];
        in.get(rest);
        return switch (kind) {
            case GET -> new Operation.Get(rest, first != 0);
            case REVISION -> new Operation.Revision(rest);
            case READ_REVISION -> new Operation.ReadRevision(rest);
            default -> decoder.decodeRead(kind, first, second, rest);
        };
    }
}
