package dev.varve.redisserver.resp;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/** Counts the different keys that blocked commands of a node wait for, for {@code INFO}. Thread-safe. */
final class BlockingKeys {

    /** The number of waits for each key. */
    private final Map<ByteBuffer, Integer> waits = new ConcurrentHashMap<>();

    /** @param change 1 if a wait for these keys begins, and -1 if it ends */
    void add(List<byte[]> keys, int change) {
        for (byte[] key : keys) {
            waits.merge(ByteBuffer.wrap(key), change, (before, added) -> before + added == 0 ? null : before + added);
        }
    }

    int count() {
        return waits.size();
    }
}
