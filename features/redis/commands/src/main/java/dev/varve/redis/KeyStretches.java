package dev.varve.redis;

import dev.varve.storage.KeyRange;
import java.util.List;
import java.util.random.RandomGenerator;

/** Tells {@code RANDOMKEY} in transactions and scripts where to look for a key. Thread-safe. */
@FunctionalInterface
public interface KeyStretches {

    /** For a store that no server serves. */
    KeyStretches NONE = (_, _, _) -> KeyRange.all();

    /**
     * Returns a short stretch of keys. Its chance is its share of the keys that the user could lately read in the
     * ranges. May wait for a count of these keys.
     */
    KeyRange draw(String user, List<KeyRange> ranges, RandomGenerator random);
}
