package dev.varve.transfer.redis;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.client.RangeQuery;
import dev.varve.redis.Glob;
import dev.varve.sequencer.operations.Database;
import dev.varve.transfer.Prefix;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The keys of Varve that an import from Redis covers: those of its databases, with its prefix and its pattern. */
public final class RedisScope {

    /** The first key after all that begin with {@link Database#PREFIX}. */
    private static final String AFTER_DATABASES = Database.PREFIX.replace('/', '0');

    private final byte[] prefix;
    private final @Nullable Glob match;
    private final boolean allDatabases;

    /** What all names begin with: the prefix, and the pattern up to its first wildcard. */
    private final String beginning;

    /** @param match the pattern of the names in Redis; null for all */
    public RedisScope(byte[] prefix, byte @Nullable [] match, boolean allDatabases) {
        this.prefix = prefix;
        this.match = match == null ? null : new Glob(match);
        this.allDatabases = allDatabases;
        this.beginning = text(prefix) + (this.match == null ? "" : text(this.match.prefix()));
    }

    /** Returns whether the import covers all keys of all databases. */
    public boolean isEverything() {
        return allDatabases && prefix.length == 0 && match == null;
    }

    /** Returns the mapping of a move that has all these keys, and as few others as possible. */
    public KeyMapping mapping() {
        return new KeyMapping(bytes(beginning), allDatabases);
    }

    public boolean contains(byte[] key) {
        byte[] name = key;
        if (RedisKey.isState(key)) {
            return false;
        } else if (isInOtherDatabase(key)) {
            RedisKey split = RedisKey.of(key);
            if (!allDatabases || split.database() == 0) {
                return false;
            }
            name = split.name();
        }
        return text(name).startsWith(beginning) && (match == null || match.matches(Prefix.strip(prefix, name)));
    }

    /** Returns the name in Redis of a key that this scope {@link #contains}. */
    public byte[] name(byte[] key) {
        return Prefix.strip(prefix, isInOtherDatabase(key) ? RedisKey.of(key).name() : key);
    }

    /** Database 0 has no keys of other databases, unless the prefix of the import leads there. */
    private boolean isInOtherDatabase(byte[] key) {
        return text(key).startsWith(Database.PREFIX) && (allDatabases || !beginning.startsWith(Database.PREFIX));
    }

    /**
     * Returns whether an import writes this key outside the usual {@link #ranges}: into a database above 15, or from
     * database 0 into another one.
     */
    public boolean isUnusual(byte[] key) {
        return isInOtherDatabase(key) && !(allDatabases && RedisKey.of(key).database() < Database.COUNT);
    }

    /**
     * Returns ranges with all keys of the scope, in order. They may have other keys too.
     *
     * @param withUnusual whether they must have the {@linkplain #isUnusual unusual} keys
     */
    public List<RangeQuery> ranges(boolean withUnusual) {
        List<RangeQuery> ranges = new ArrayList<>();
        RangeQuery first = RangeQuery.prefix(bytes(beginning));
        if (Database.PREFIX.startsWith(beginning) && !beginning.equals(Database.PREFIX)) {
            ranges.add(RangeQuery.between(first.start(), bytes(Database.PREFIX)));
            ranges.add(RangeQuery.between(bytes(AFTER_DATABASES), first.end()));
        } else if (!isInOtherDatabase(bytes(beginning))) {
            ranges.add(first);
        }
        if (withUnusual) {
            ranges.add(RangeQuery.prefix(bytes(Database.PREFIX)));
        }
        for (int number = 1; allDatabases && !withUnusual && number < Database.COUNT; number++) {
            ranges.add(RangeQuery.prefix(Database.of(number).key(bytes(beginning))));
        }
        ranges.sort(Comparator.comparing(RangeQuery::start, Arrays::compareUnsigned));
        return ranges;
    }

    private static String text(byte[] bytes) {
        return new String(bytes, ISO_8859_1);
    }

    private static byte[] bytes(String text) {
        return text.getBytes(ISO_8859_1);
    }
}
