package dev.varve.sequencer.operations;

import dev.varve.storage.KeyRange;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;

/** A numbered database. Key {@code k} of database 3 is {@code @redis-db/3/k} in the store; database 0 has no prefix. */
public final class Database {

    public static final int COUNT = 16;

    /** The beginning of the keys of all databases but the first. */
    public static final String PREFIX = "@redis-db/";

    private static final KeyRange OTHERS = KeyRange.prefix(PREFIX.getBytes(StandardCharsets.US_ASCII));

    /** By the number of databases of the server, less one, and by their own number. */
    private static final List<List<Database>> ALL = IntStream.rangeClosed(1, COUNT)
            .mapToObj(count -> IntStream.range(0, count)
                    .mapToObj(number -> new Database(number, count))
                    .toList())
            .toList();

    /** No key has so many bytes. */
    public static final int COPIED_BYTES_MAX = 1 << 16;

    public static final Database FIRST = of(0);

    private final int number;
    private final int count;
    private final byte[] prefix;

    private Database(int number, int count) {
        this.number = number;
        this.count = count;
        this.prefix = (number == 0 ? "" : PREFIX + number + "/").getBytes(StandardCharsets.US_ASCII);
    }

    public static Database of(int number) {
        return of(number, COUNT);
    }

    /** Returns a database of a server that has so many. If it has only one, that is the whole store. */
    public static Database of(int number, int count) {
        return ALL.get(count - 1).get(number);
    }

    /** Returns the database that has a key of the store, on a server with so many. */
    public static Database ofKey(byte[] key, int count) {
        for (int number = 1; number < count && OTHERS.contains(key); number++) {
            byte[] prefix = of(number).prefix;
            if (Arrays.equals(key, 0, Math.min(key.length, prefix.length), prefix, 0, prefix.length)) {
                return of(number, count);
            }
        }
        return of(0, count);
    }

    /** The number of databases of the server. */
    public int count() {
        return count;
    }

    /** Returns the ranges of the keys whose names begin with these bytes, in order. */
    public List<KeyRange> ranges(byte[] beginning) {
        KeyRange all = beginning.length == 0 && number == 0 ? KeyRange.all() : KeyRange.prefix(key(beginning));
        if (number != 0 || count == 1) {
            return List.of(all);
        }
        byte[] others = Objects.requireNonNull(OTHERS.start());
        int common = Math.min(beginning.length, others.length);
        if (!Arrays.equals(beginning, 0, common, others, 0, common)) {
            return List.of(all);
        }
        return common == others.length
                ? List.of()
                : List.of(new KeyRange(all.start(), others), new KeyRange(OTHERS.end(), all.end()));
    }

    public int number() {
        return number;
    }

    /** Returns the key in the store for a name that clients use. A name that is too long for any key is cut. */
    public byte[] key(byte[] name) {
        if (number == 0) {
            return name;
        }
        int length = Math.min(name.length, COPIED_BYTES_MAX);
        byte[] key = Arrays.copyOf(prefix, prefix.length + length);
        System.arraycopy(name, 0, key, prefix.length, length);
        return key;
    }

    /** Returns the name that clients use for a key of this database. */
    public byte[] name(byte[] key) {
        return number == 0 ? key : Arrays.copyOfRange(key, prefix.length, key.length);
    }
}
