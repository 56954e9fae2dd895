package dev.varve.sequencer.operations;

import org.jspecify.annotations.Nullable;

/**
 * The result of an {@link Operation}, whose description says what {@code number} and {@code value} mean.
 *
 * @param failure why the operation changed nothing, or null.
 * @param number 1 or 0 for yes or no, a count, a length, a new number, or a time
 * @param value the bytes of a key, or null if there is none
 * @param type the type of the key that was read or deleted, or that has the wrong type. Nodes do not send it to each
 *     other
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public record Result(@Nullable Failure failure, long number, byte @Nullable [] value, KeyType type) {

    /** Creates a result that concerns no collection. */
    public Result(@Nullable Failure failure, long number, byte @Nullable [] value) {
        this(failure, number, value, KeyType.STRING);
    }

    /** Why an operation changed nothing. */
    public enum Failure {
        /** The value is not a whole number of 64 bits in decimal. */
        NOT_A_NUMBER(1),
        /** The result would not fit in 64 bits. */
        OUT_OF_RANGE(2),
        /** The value is not a decimal fraction. */
        NOT_A_DECIMAL(3),
        /** The key to rename does not exist. */
        NO_SUCH_KEY(4),
        /** The new value would exceed the maximum size of values. */
        TOO_LARGE(5),
        /**
         * The results of a command are larger than its sender has memory for, so none of its operations has taken
         * effect. This is its only result, and the number is the size that the results would have had.
         */
        RESULTS_TOO_LARGE(6),
        /** The operation needs a string, and the key holds a collection. */
        WRONG_TYPE(7),
        /**
         * An {@link EncodedOperation} must be sent again, alone and complete. None of the command's operations has
         * taken effect, and this is its only result.
         */
        SEND_AGAIN(8);

        private final int number;

        Failure(int number) {
            this.number = number;
        }

        /** The number that stands for the failure in messages between nodes. */
        public int number() {
            return number;
        }

        /** Returns the failure with this number, or null. */
        public static @Nullable Failure of(int number) {
            for (Failure failure : values()) {
                if (failure.number == number) {
                    return failure;
                }
            }
            return null;
        }
    }

    /** Returns the result of an operation that has failed. */
    public static Result of(Failure failure) {
        return new Result(failure, 0, null);
    }

    /** Returns the result of an operation on a string that has found a collection. */
    public static Result wrongType(KeyType type) {
        return new Result(Failure.WRONG_TYPE, 0, null, type);
    }

    /** Returns a result that is a number. */
    public static Result of(long number) {
        return new Result(null, number, null);
    }

    /** Returns the number 1 or 0. */
    public static Result of(boolean yes) {
        return of(yes ? 1 : 0);
    }
}
