package dev.varve.transfer.importer;

import dev.varve.client.Keys;
import dev.varve.transfer.Wording;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** The keys that a copy has not replaced, because the target has other values for them. Thread-safe. */
public final class Conflicts {

    private static final int LISTED_MAX = 1000;
    private static final int SHOWN_MAX = 20;

    // Guarded by this.
    private final Set<ByteBuffer> listed = new HashSet<>();
    private long unlisted;

    public synchronized void add(byte[] key) {
        if (listed.size() < LISTED_MAX) {
            listed.add(ByteBuffer.wrap(key));
        } else if (!listed.contains(ByteBuffer.wrap(key))) {
            unlisted++;
        }
    }

    /** A later entry of the source has the key too, and the target has the value of that entry. */
    synchronized void remove(byte[] key) {
        if (!listed.isEmpty()) {
            listed.remove(ByteBuffer.wrap(key));
        }
    }

    public synchronized long count() {
        return listed.size() + unlisted;
    }

    /** Returns at most 1,000 of the keys, in their order. */
    public synchronized List<byte[]> keys() {
        return listed.stream()
                .map(ByteBuffer::array)
                .sorted(Arrays::compareUnsigned)
                .toList();
    }

    /** Returns sentences that name the keys. The target is {@code Varve} or {@code Redis}. */
    public String describe(String target) {
        String shown = keys().stream().limit(SHOWN_MAX).map(Keys::show).collect(Collectors.joining(", "));
        return target + " has other values or deadlines for " + Wording.count(count(), "key") + ", and keeps them"
                + (count() > SHOWN_MAX ? ", such as " : ": ") + shown
                + ". They may be newer. Only if you can do without them, add --overwrite.";
    }
}
