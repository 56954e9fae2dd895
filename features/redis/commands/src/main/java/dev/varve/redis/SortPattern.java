package dev.varve.redis;

import dev.varve.redis.types.Hash;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.StoredValue;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * A pattern of {@code SORT}, which finds a value for an element. The element takes the place of the first star:
 * {@code weight:*} names a string, and {@code user:*->age} a field of a hash. {@code #} is the element itself.
 */
final class SortPattern {

    private final byte[] pattern;

    /** The index of the star; -1 if there is none. */
    private final int star;

    /** The index of the arrow, or the length of the pattern if it names no field. */
    private final int arrow;

    SortPattern(byte[] pattern) {
        this.pattern = pattern;
        int at = 0;
        while (at < pattern.length && pattern[at] != '*') {
            at++;
        }
        this.star = at < pattern.length ? at : -1;
        while (at + 2 < pattern.length && !(pattern[at] == '-' && pattern[at + 1] == '>')) {
            at++;
        }
        this.arrow = at + 2 < pattern.length ? at : pattern.length;
    }

    boolean hasStar() {
        return star >= 0;
    }

    /** Returns the value for an element; null if the key is missing or has another type. */
    byte @Nullable [] find(Call call, byte[] element) {
        KeyView view = call.view();
        Costs.pass(view, (long) pattern.length + element.length);
        if (!hasStar()) {
            return pattern.length == 1 && pattern[0] == '#' ? element : null;
        }
        Costs.beforeCopy(view, (long) pattern.length + element.length);
        byte[] name = ByteBuffer.allocate(arrow - 1 + element.length)
                .put(pattern, 0, star)
                .put(element)
                .put(pattern, star + 1, arrow - star - 1)
                .array();
        if (name.length == 0) {
            return null;
        }
        byte[] key = call.database().key(name);
        if (arrow == pattern.length) {
            StoredValue value = view.get(key);
            return value != null && value.isString() ? value.bytes() : null;
        }
        Rows rows = call.visible(key);
        return rows == null || rows.type() != KeyType.HASH
                ? null
                : new Hash(rows).get(Arrays.copyOfRange(pattern, arrow + 2, pattern.length));
    }
}
