package dev.varve.redis;

import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/** A numbered database. Key {@code k} of database 3 is {@code @redis-db/3/k} in the store; database 0 has no prefix. */
public final class Database {

    public static final int COUNT = 16;

    /** The beginning of the keys of all databases but the first. */
    public static final String PREFIX = "@redis-db/";

    private static final List<Database> ALL =
            IntStream.range(0, COUNT).mapToObj(Database::new).toList();

    public static final Database FIRST = ALL.getFirst();

    private final int number;
    private final byte[] prefix;

    private Database(int number) {
        this.number = number;
        this.prefix = (number == 0 ? "" : PREFIX + number + "/").getBytes(StandardCharsets.US_ASCII);
    }

    public static Database of(int number) {
        return ALL.get(number);
    }

    public int number() {
        return number;
    }

    /** Returns the key in the store for a name that clients use. */
    public byte[] key(byte[] name) {
        if (number == 0) {
            return name;
        }
        byte[] key = Arrays.copyOf(prefix, prefix.length + name.length);
        System.arraycopy(name, 0, key, prefix.length, name.length);
        return key;
    }

    /** Returns the name that clients use for a key of this database. */
    public byte[] name(byte[] key) {
        return number == 0 ? key : Arrays.copyOfRange(key, prefix.length, key.length);
    }
}
