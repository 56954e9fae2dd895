package dev.varve.sequencer.operations;

import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.List;

/**
 * An operation of a module above this one, such as a Redis command. It travels to the leader in bytes of its own. The
 * request row of a named command remembers its result.
 */
public interface EncodedOperation extends Operation {

    /** Reads operations on the leader. */
    @FunctionalInterface
    interface Decoder {

        /** For a node that is not part of a server. */
        Decoder NONE = bytes -> {
            throw new IllegalArgumentException("this node cannot read encoded operations");
        };

        /**
         * Returns the operation that has {@linkplain #encode written} these bytes.
         *
         * @throws IllegalArgumentException if they are no operation
         */
        EncodedOperation decode(byte[] bytes);

        /** Like the other method, for a slice of a message. A decoder of large operations overrides it. */
        default EncodedOperation decode(ByteBuffer slice) {
            byte[] bytes = new byte[slice.remaining()];
            slice.get(bytes);
            return decode(bytes);
        }

        /**
         * Returns the read that has these fields.
         *
         * @throws IllegalArgumentException if there is no such kind
         */
        default NumberedRead decodeRead(byte kind, long first, long second, byte[] key) {
            throw new IllegalArgumentException("unknown kind of operation of a read: " + kind);
        }
    }

    byte[] encode();

    /** Returns the bytes of {@link #encode} in pieces. A large piece may be an array of the operation. */
    default List<byte[]> encodeInPieces() {
        return List.of(encode());
    }

    /** Returns whether the result must survive a change of the leader, even if the command starts on the leader. */
    default boolean needsName() {
        return false;
    }

    /** Returns whether a command whose outcome is in doubt is repeated beyond its deadline, since its client waits. */
    default boolean isRepeatedUntilKnown() {
        return false;
    }

    /** Returns the longest {@link #extraNanos} of some operations, which they share. */
    static long extraNanosOf(List<Operation> operations) {
        long nanos = 0;
        for (int i = 0; i < operations.size(); i++) {
            nanos = Math.max(nanos, operations.get(i) instanceof EncodedOperation encoded ? encoded.extraNanos() : 0);
        }
        return nanos;
    }

    /** Returns how much longer than other writes the operation may take. */
    default long extraNanos() {
        return 0;
    }

    /** Returns the form for a write that has commands of others. It may fail as {@link Result.Failure#SEND_AGAIN}. */
    default EncodedOperation inPipeline() {
        return this;
    }

    /** Returns whether this is such a form. */
    default boolean isInPipeline() {
        return false;
    }

    /** Returns whether this sets many keys, and so has the limits of a transaction. */
    default boolean setsMany() {
        return false;
    }

    /**
     * Returns the form that is sent after {@link Result.Failure#SEND_AGAIN}, with everything that the leader may lack.
     *
     * @param carried the names of what earlier operations of the same write carry. The operation adds its own
     */
    default EncodedOperation complete(Collection<String> carried) {
        return this;
    }
}
