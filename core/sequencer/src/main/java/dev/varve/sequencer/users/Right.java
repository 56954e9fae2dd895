package dev.varve.sequencer.users;

import dev.varve.storage.KeyRange;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * Something that a user may do.
 *
 * @param kind what
 * @param prefix the beginning of the keys that {@link Kind#READ} and {@link Kind#WRITE} are about; empty for all keys,
 *     and for the other kinds
 */
public record Right(Kind kind, byte[] prefix) {

    private static final byte[] NOTHING = {};

    /** Every right. */
    public static final Right ALL = new Right(Kind.ADMIN, NOTHING);

    /** The kinds of rights. Their numbers are stored on disk and never change. */
    public enum Kind {
        /** Reads keys. */
        READ(1),
        /** Reads and writes keys. */
        WRITE(2),
        /** Sees metrics, health, and the state of the cluster and its files. */
        MONITOR(3),
        /** Does everything. */
        ADMIN(4);

        private final int number;

        Kind(int number) {
            this.number = number;
        }

        /** Returns the number that stands for this kind on disk and in messages. */
        public int number() {
            return number;
        }

        /** Returns the kind with this number, or null. */
        public static @Nullable Kind of(int number) {
            return Arrays.stream(values())
                    .filter(kind -> kind.number == number)
                    .findFirst()
                    .orElse(null);
        }

        /** Returns whether this kind allows everything that the other one allows. */
        boolean includes(Kind other) {
            return this == other || this == ADMIN || (this == WRITE && other == READ);
        }
    }

    /** Creates a right that is not about keys. */
    public static Right of(Kind kind) {
        return new Right(kind, NOTHING);
    }

    /** Returns the right that allows what both allow; null if they have nothing in common. */
    public @Nullable Right intersection(Right other) {
        Kind common = kind.includes(other.kind) ? other.kind : kind;
        byte[] longer = prefix.length > other.prefix.length ? prefix : other.prefix;
        return allows(common, longer) && other.allows(common, longer) ? new Right(common, longer) : null;
    }

    /** Returns whether this right allows the kind of access to a key. */
    boolean allows(Kind wanted, byte[] key) {
        return kind.includes(wanted)
                && key.length >= prefix.length
                && Arrays.equals(key, 0, prefix.length, prefix, 0, prefix.length);
    }

    /** Returns whether this right allows the kind of access to every key that can belong to a range. */
    boolean allows(Kind wanted, KeyRange range) {
        if (!kind.includes(wanted) || prefix.length == 0) {
            return kind.includes(wanted);
        }
        byte[] start = range.start();
        byte[] end = range.end();
        byte[] beyond = KeyRange.prefix(prefix).end();
        return start != null
                && Arrays.compareUnsigned(start, prefix) >= 0
                && (beyond == null || (end != null && Arrays.compareUnsigned(end, beyond) <= 0));
    }

    @Override
    public boolean equals(@Nullable Object other) {
        return other instanceof Right right && kind == right.kind && Arrays.equals(prefix, right.prefix);
    }

    @Override
    public int hashCode() {
        return 31 * kind.hashCode() + Arrays.hashCode(prefix);
    }
}
