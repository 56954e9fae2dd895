package dev.varve.bench.peers;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.bench.harness.Commands;
import dev.varve.bench.harness.Report;
import dev.varve.cli.Failure;
import java.util.concurrent.ThreadLocalRandom;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The size of a store in the part 'cold'. */
record ColdSize(int keys, int valueBytes) {

    private static final Pattern FORM = Pattern.compile("(\\d{1,9})x(\\d{1,9})");

    /** Three times this number still fits into an int. */
    private static final int KEYS_MAX = 700_000_000;

    /** Varve keeps values of up to this size in its tables. */
    private static final int INLINE_BYTES_MAX = 256;

    /** Parses a size of {@code --cold-sizes}, such as {@code 2000000x1024}. */
    static ColdSize parse(String text) {
        Matcher form = FORM.matcher(text);
        if (!form.matches()) {
            throw new Failure("--cold-sizes takes KEYSxBYTES, such as 2000000x1024, but got '" + text + "'.");
        }
        ColdSize size = new ColdSize(Integer.parseInt(form.group(1)), Integer.parseInt(form.group(2)));
        Commands.bounds("KEYS of --cold-sizes", size.keys, 4_000, KEYS_MAX);
        Commands.bounds("BYTES of --cold-sizes", size.valueBytes, 1, 64 << 10);
        return size;
    }

    static String key(long number) {
        return "c:" + RedisFill.digits(number);
    }

    /** Returns whether Varve leaves the values in its log, where only garbage collection frees them. */
    boolean needsGarbageCollection() {
        return valueBytes > INLINE_BYTES_MAX;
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
        return server.title + ", " + Report.count(keys) + " x " + Report.count(valueBytes) + " B";
    }
}
