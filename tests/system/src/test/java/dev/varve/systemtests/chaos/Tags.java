package dev.varve.systemtests.chaos;

import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The {@code ETag}s of values that were read lately. Each value is written once, so it has one. Thread-safe.
 */
final class Tags {

    private static final int ENTRIES_MAX = 20_000;

    /** The last value of each key, and the tag of each value. No name of a key is that of a value. */
    private final Map<String, String> known = new LinkedHashMap<>(16, 0.75F, true) {
        private static final long serialVersionUID = 1L;

        @Override
        protected boolean removeEldestEntry(Map.Entry<String, String> eldest) {
            return size() > ENTRIES_MAX;
        }
    };

    synchronized void read(String key, String value, String tag) {
        known.put(key, value);
        known.put(value, tag);
    }

    synchronized @Nullable String lastRead(String key) {
        return known.get(key);
    }

    /** The tag of a value; one that no value has if it was forgotten. */
    synchronized String of(String value) {
        return known.getOrDefault(value, "\"0-1\"");
    }
}
