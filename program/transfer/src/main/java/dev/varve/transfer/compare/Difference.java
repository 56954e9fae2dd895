package dev.varve.transfer.compare;

import java.util.Locale;

/**
 * A key that is not the same in the source and in Varve.
 *
 * @param key as Varve has it, or would have it
 * @param detail how it differs, in a few words
 */
public record Difference(Kind kind, byte[] key, String detail) {

    /** The first of these that applies. */
    public enum Kind {
        /** Only the source has the key. */
        MISSING,
        /** Only Varve has the key. */
        SURPLUS,
        TYPE,
        VALUE,
        /** The consumer groups of a stream. */
        GROUPS,
        DEADLINE;

        /** Returns the name in reports. */
        public String text() {
            return name().toLowerCase(Locale.ROOT);
        }
    }
}
