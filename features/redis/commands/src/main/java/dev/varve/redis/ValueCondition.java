package dev.varve.redis;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.dynatrace.hash4j.hashing.Hashing;
import dev.varve.sequencer.operations.KeyView;
import java.util.Arrays;
import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/** A condition of {@code SET} and {@code DELEX}: a string, or its digest, equals an argument or differs from it. */
enum ValueCondition {
    IFEQ,
    IFNE,
    IFDEQ,
    IFDNE;

    private static final ValueCondition[] ALL = values();
    private static final int DIGEST_CHARACTERS = 16;

    /** Returns the condition that an argument names, or null. */
    static @Nullable ValueCondition named(Arguments arguments, int index) {
        for (ValueCondition condition : ALL) {
            if (arguments.is(index, condition.name())) {
                return condition;
            }
        }
        return null;
    }

    /** Returns the 64 bits of XXH3 in hexadecimal digits, as Redis does. */
    static String digest(KeyView view, byte[] value) {
        Costs.pass(view, value.length);
        return HexFormat.of().toHexDigits(Hashing.xxh3_64().hashBytesToLong(value));
    }

    /**
     * Returns whether the condition holds.
     *
     * @param value null for a missing key, which differs from everything
     * @throws CommandException if a digest is compared, and the argument has another length
     */
    boolean holds(KeyView view, byte @Nullable [] value, byte[] argument) {
        return (value != null && matches(view, value, argument)) == (this == IFEQ || this == IFDEQ);
    }

    private boolean matches(KeyView view, byte[] value, byte[] argument) {
        if (this == IFEQ || this == IFNE) {
            return Arrays.equals(value, argument);
        } else if (argument.length != DIGEST_CHARACTERS) {
            throw new CommandException("ERR must be exactly 16 hexadecimal characters");
        }
        return digest(view, value).equalsIgnoreCase(new String(argument, ISO_8859_1));
    }
}
