package dev.varve.redis;

import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/**
 * The registers of a HyperLogLog [1], and the string in which Redis keeps them.
 *
 * <pre>
 * string = "HYLL" encoding:u8 0:u8{3} count:u64 (dense | sparse)  the highest bit of count marks it as stale
 * dense  = register:u6{16384}                                     encoding 0; little-endian, as count is
 * sparse = (00xxxxxx | 01xxxxxx yyyyyyyy | 1vvvvvxx)*             encoding 1; x+1 or xy+1 zeros; x+1 times v+1
 * </pre>
 *
 * <p>[1] Flajolet et al., "HyperLogLog: the analysis of a near-optimal cardinality estimation algorithm", 2007.
 *
 * <p>[2] Ertl, "New cardinality estimation algorithms for HyperLogLog sketches", 2017, arXiv:1702.01284.
 */
final class HyperLogLog {

    private static final int INDEX_BITS = 14;
    static final int REGISTERS = 1 << INDEX_BITS;

    /** The bits of a hash in which zeros are counted. */
    private static final int RANK_BITS = Long.SIZE - INDEX_BITS;

    private static final byte[] MAGIC = {'H', 'Y', 'L', 'L'};
    static final int HEADER_BYTES = 16;
    private static final int COUNT_OFFSET = 8;
    private static final byte DENSE = 0;
    private static final byte SPARSE = 1;
    private static final int DENSE_BYTES = HEADER_BYTES + REGISTERS * 6 / 8;

    /** The default of Redis's {@code hll-sparse-max-bytes}. */
    private static final int SPARSE_BYTES_MAX = 3000;

    private static final int SPARSE_VALUE_MAX = 32;
    private static final int VALUE_RUN_MAX = 4;

    private static final long SEED = 0xadc83b19L;
    private static final long MULTIPLIER = 0xc6a4a7935bd1e995L;
    private static final int SHIFT = 47;

    /** 1 / (2 ln 2). */
    private static final double ALPHA = 0.7213475204444817;

    private final byte[] registers = new byte[REGISTERS];

    /** Whether a dense string was merged. The result then stays dense, as in Redis. */
    private boolean dense;

    /** Refuses a string that does not begin like a HyperLogLog. */
    static void checkHeader(byte[] string) {
        if (string.length < HEADER_BYTES
                || !Arrays.equals(string, 0, MAGIC.length, MAGIC, 0, MAGIC.length)
                || (string[MAGIC.length] == DENSE ? string.length != DENSE_BYTES : string[MAGIC.length] != SPARSE)) {
            throw new CommandException("WRONGTYPE Key is not a valid HyperLogLog string value.");
        }
    }

    /** Returns the count that the header of a string holds, or null if it is stale. */
    static @Nullable Long storedCount(byte[] string) {
        checkHeader(string);
        long count = littleEndian(string).getLong(COUNT_OFFSET);
        return count < 0 ? null : count;
    }

    private static ByteBuffer littleEndian(byte[] bytes) {
        return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    /**
     * Adds the elements of the HyperLogLog in a string.
     *
     * @throws CommandException if the string is no HyperLogLog, or is damaged
     */
    void merge(byte[] string) {
        checkHeader(string);
        if (string[MAGIC.length] == SPARSE) {
            mergeSparse(string);
            return;
        }
        dense = true;
        for (int index = 0, next = HEADER_BYTES; index < REGISTERS; next += 3) {
            int four = (string[next] & 0xff) | (string[next + 1] & 0xff) << 8 | (string[next + 2] & 0xff) << 16;
            for (int shift = 0; shift < 24; shift += 6) {
                raise(index++, (four >> shift) & 0x3f);
            }
        }
    }

    private void mergeSparse(byte[] string) {
        SparseRuns runs = new SparseRuns(string);
        while (runs.next()) {
            for (int index = runs.first; runs.value > 0 && index < Math.min(runs.end, REGISTERS); index++) {
                raise(index, runs.value);
            }
        }
        if (!runs.wereComplete()) {
            throw SparseRuns.damaged();
        }
    }

    private boolean raise(int index, int rank) {
        boolean higher = rank > registers[index];
        if (higher) {
            registers[index] = (byte) rank;
        }
        return higher;
    }

    /** Adds an element, and returns whether a register has changed. */
    boolean add(byte[] element) {
        long hash = murmur64a(element);
        return raise(index(hash), rank(hash));
    }

    /** Returns whether a string is a HyperLogLog in the dense encoding. */
    static boolean isDense(StringValue string) {
        byte[] start = string.part(0, MAGIC.length + 1);
        return string.length() == DENSE_BYTES
                && Arrays.equals(start, 0, MAGIC.length, MAGIC, 0, MAGIC.length)
                && start[MAGIC.length] == DENSE;
    }

    /** Adds an element to a dense string. Returns whether that has raised a register, and so edited the string. */
    static boolean addToDense(Call call, StringValue string, byte[] element) {
        long hash = murmur64a(element);
        int at = HEADER_BYTES + index(hash) / 4 * 3;
        int shift = index(hash) % 4 * 6;
        byte[] bytes = string.part(at, 3);
        int four = (bytes[0] & 0xff) | (bytes[1] & 0xff) << 8 | (bytes[2] & 0xff) << 16;
        boolean raises = rank(hash) > ((four >> shift) & 0x3f);
        if (raises) {
            four = (four & ~(0x3f << shift)) | (rank(hash) << shift);
            string.write(call, at, new byte[] {(byte) four, (byte) (four >> 8), (byte) (four >> 16)});
        }
        return raises;
    }

    /** Marks the count in the header of a string as stale. */
    static void invalidateCount(Call call, StringValue string) {
        byte[] rest = new byte[HEADER_BYTES - MAGIC.length - 1];
        rest[rest.length - 1] = (byte) 0x80;
        string.write(call, MAGIC.length + 1, rest);
    }

    /** Returns whether a string is sparse, and its runs do not add up to all registers. */
    static boolean isDamaged(byte[] string) {
        checkHeader(string);
        return string[MAGIC.length] == SPARSE && !new SparseRuns(string).skipAll();
    }

    /**
     * Adds an element to a damaged string. As in Redis, that works if the runs reach the element's register, and the
     * string stays sparse. The damage stays too.
     *
     * @return the changed string, or null if no register has changed
     */
    static byte @Nullable [] addToDamaged(byte[] string, byte[] element) {
        long hash = murmur64a(element);
        if (rank(hash) > SPARSE_VALUE_MAX) {
            throw SparseRuns.damaged();
        }
        byte[] changed = new SparseRuns(string).raise(index(hash), rank(hash));
        if (changed == null) {
            return null;
        } else if (changed.length > Math.max(string.length, SPARSE_BYTES_MAX)) {
            throw SparseRuns.damaged();
        }
        changed[HEADER_BYTES - 1] |= (byte) 0x80;
        return changed;
    }

    private static int index(long hash) {
        return (int) hash & (REGISTERS - 1);
    }

    private static int rank(long hash) {
        return 1 + Long.numberOfTrailingZeros((hash >>> INDEX_BITS) | 1L << RANK_BITS);
    }

    /** Austin Appleby's MurmurHash64A. */
    private static long murmur64a(byte[] bytes) {
        long hash = SEED ^ (bytes.length * MULTIPLIER);
        ByteBuffer source = littleEndian(bytes);
        while (source.remaining() >= Long.BYTES) {
            long word = source.getLong() * MULTIPLIER;
            hash = (hash ^ ((word ^ (word >>> SHIFT)) * MULTIPLIER)) * MULTIPLIER;
        }
        if (source.hasRemaining()) {
            for (int shift = 0; source.hasRemaining(); shift += 8) {
                hash ^= (source.get() & 0xffL) << shift;
            }
            hash *= MULTIPLIER;
        }
        hash = (hash ^ (hash >>> SHIFT)) * MULTIPLIER;
        return hash ^ (hash >>> SHIFT);
    }

    /** Estimates the number of distinct elements, by algorithm 6 of [2]. */
    long count() {
        int[] histogram = new int[1 << 6];
        for (byte register : registers) {
            histogram[register]++;
        }
        double m = REGISTERS;
        double z = m * tau((m - histogram[RANK_BITS + 1]) / m);
        for (int rank = RANK_BITS; rank >= 1; rank--) {
            z = (z + histogram[rank]) / 2;
        }
        return Math.round(ALPHA * m * m / (z + m * sigma(histogram[0] / m)));
    }

    /** The sum of x and all x^(2^k) 2^(k-1). */
    private static double sigma(double x) {
        if (x == 1) {
            return Double.POSITIVE_INFINITY;
        }
        double sum = x;
        for (double power = x * x, weight = 1; sum + power * weight != sum; power *= power, weight *= 2) {
            sum += power * weight;
        }
        return sum;
    }

    /** A third of 1 - x less all (1 - x^(2^-k))^2 2^-k. */
    private static double tau(double x) {
        if (x == 0 || x == 1) {
            return 0;
        }
        double sum = 1 - x;
        double before = Double.NaN;
        for (double root = Math.sqrt(x), weight = 0.5; sum != before; root = Math.sqrt(root), weight /= 2) {
            before = sum;
            sum -= (1 - root) * (1 - root) * weight;
        }
        return sum / 3;
    }

    /** Returns the string, with a stale count. It is sparse for as long as that is possible and short. */
    byte[] encode() {
        byte[] string = dense ? null : encodeSparse();
        if (string == null) {
            string = encodeDense();
        }
        System.arraycopy(MAGIC, 0, string, 0, MAGIC.length);
        string[HEADER_BYTES - 1] = (byte) 0x80;
        return string;
    }

    private byte[] encodeDense() {
        byte[] string = new byte[DENSE_BYTES];
        for (int index = 0, next = HEADER_BYTES; index < REGISTERS; index += 4) {
            int four = registers[index]
                    | registers[index + 1] << 6
                    | registers[index + 2] << 12
                    | registers[index + 3] << 18;
            string[next++] = (byte) four;
            string[next++] = (byte) (four >> 8);
            string[next++] = (byte) (four >> 16);
        }
        return string;
    }

    private byte @Nullable [] encodeSparse() {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.writeBytes(new byte[HEADER_BYTES]);
        for (int index = 0, run; index < REGISTERS; index += run) {
            int value = registers[index];
            int runMax = Math.min(REGISTERS - index, value == 0 ? REGISTERS : VALUE_RUN_MAX);
            run = 1;
            while (run < runMax && registers[index + run] == value) {
                run++;
            }
            SparseRuns.write(out, value, run);
            if (value > SPARSE_VALUE_MAX || out.size() > SPARSE_BYTES_MAX) {
                return null;
            }
        }
        byte[] string = out.toByteArray();
        string[MAGIC.length] = SPARSE;
        return string;
    }
}
