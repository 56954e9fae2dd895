package dev.varve.sequencer.operations;

import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** What a key holds: a string of bytes, or a collection with {@link Rows}. */
public enum KeyType {
    STRING(0),
    HASH(1),
    SET(2),
    LIST(3),
    ZSET(4),
    STREAM(5);

    private static final KeyType[] ALL = values();

    private final int number;

    KeyType(int number) {
        this.number = number;
    }

    /** Returns the number that stands for the type in the store. */
    public int number() {
        return number;
    }

    /** Returns the type with this number, or null. */
    public static @Nullable KeyType of(int number) {
        for (KeyType type : ALL) {
            if (type.number == number) {
                return type;
            }
        }
        return null;
    }

    /** Returns the name that clients see. */
    public String text() {
        return name().toLowerCase(Locale.ROOT);
    }
}
