package dev.varve.transfer.redis;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.varve.transfer.Prefix;
import java.util.Arrays;

/**
 * The name under which an export builds a collection. It begins with the name of the key, so the same rights cover it.
 * In a Redis Cluster, two further bytes put it into the hash slot of the key.
 */
final class TemporaryName {

    private static final byte[] SUFFIX = ".varve-export".getBytes(US_ASCII);

    /** The CRC16 of a slot is linear. So two last bytes change the slot by the slot that they have alone. */
    private static final byte[][] BYTES_OF_SLOT = bytesOfSlot();

    private TemporaryName() {}

    static byte[] of(byte[] name) {
        return Prefix.add(name, SUFFIX);
    }

    static byte[] inSlotOf(byte[] name) {
        byte[] stem = of(name);
        int change = RedisCluster.slot(name) ^ RedisCluster.slot(Arrays.copyOf(stem, stem.length + 2));
        return Prefix.add(stem, BYTES_OF_SLOT[change]);
    }

    /** Four pairs have each slot. Those with a closing brace are left out, since they could complete a hash tag. */
    private static byte[][] bytesOfSlot() {
        byte[][] pairs = new byte[RedisCluster.SLOTS][];
        for (int both = 0; both < 1 << Short.SIZE; both++) {
            byte[] pair = {(byte) (both >> Byte.SIZE), (byte) both};
            if (pair[0] != '}' && pair[1] != '}') {
                pairs[RedisCluster.slot(pair)] = pair;
            }
        }
        return pairs;
    }
}
