package dev.varve.bench.peers;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.bench.harness.Report;
import java.util.concurrent.ThreadLocalRandom;

/** The size of a store in the part 'cold'. */
record ColdSize(int keys, int valueBytes) {

    static String key(long number) {
        return "c:" + RedisFill.digits(number);
    }

    /** Returns bytes that cannot be compressed. */
    String randomValue() {
        byte[] value = new byte[valueBytes];
        ThreadLocalRandom.current().nextBytes(value);
        return new String(value, ISO_8859_1);
    }

    /** Returns the bytes of so many keys and their values. */
    double bytes(double count) {
        return count * (key(0).length() + valueBytes);
    }

    /** Returns the title of a server's column. */
    String column(RedisServer server) {
        return server.title + ", " + Report.count(keys) + " keys";
    }
}
