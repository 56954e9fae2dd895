package dev.varve.transfer.follow;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.client.RangeQuery;
import dev.varve.redis.Database;
import dev.varve.transfer.InvalidOptionException;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.dump.RdbSource;
import dev.varve.transfer.redis.KeyMapping;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/**
 * The databases that a move reads, and the keys of the target that belong to it. It deletes no other keys.
 *
 * @param onlyDatabase the one that is read, unless the mapping has all
 */
public record Scope(KeyMapping mapping, int onlyDatabase) implements RdbSource.Placement {

    public Scope {
        String prefix = new String(mapping.prefix(), ISO_8859_1);
        if (KeyMapping.isOfOtherDatabase(mapping.prefix())
                && (mapping.allDatabases() || !prefix.matches("(?s)" + Database.PREFIX + "[0-9]+/.*"))) {
            throw new InvalidOptionException("A prefix that begins with " + Database.PREFIX + " must name a database,"
                    + " as " + Database.PREFIX + "3/ does, and can take only one database of the source.");
        }
    }

    boolean has(int database) {
        return mapping.allDatabases() || database == onlyDatabase;
    }

    /** Whether the move owns every key of the target. */
    boolean isEverything() {
        return mapping.allDatabases() && mapping.prefix().length == 0;
    }

    @Override
    public boolean takes(int database, byte[] name) {
        if (has(database)) {
            var _ = key(database, name);
        }
        return has(database);
    }

    @Override
    public long deadline(long millis) {
        return FarDeadlines.postponed(millis);
    }

    /**
     * Returns the key of the target.
     *
     * @throws TransferException if it would lie outside the scope
     */
    byte[] key(int database, byte[] name) {
        if (mapping.allDatabases() && database >= Database.COUNT) {
            throw new TransferException("Redis uses its database " + database + ", and Varve has only " + Database.COUNT
                    + ". Move each database on its own, with a --prefix.");
        }
        byte[] key = mapping.key(database, name);
        boolean isInFirst =
                (database == 0 || !mapping.allDatabases()) && !KeyMapping.isOfOtherDatabase(mapping.prefix());
        String refusal = new KeyMapping(mapping.prefix(), isInFirst).refusal(0, name);
        if (refusal != null) {
            throw new TransferException(refusal);
        }
        return key;
    }

    /** Returns the name that Redis has for a key within the ranges of a database. */
    byte[] name(int database, byte[] key) {
        return Arrays.copyOfRange(key, mapping.key(database, new byte[0]).length, key.length);
    }

    /** The numbers of the source's databases that can have keys in the target. */
    List<Integer> databases() {
        return mapping.allDatabases()
                ? IntStream.range(0, Database.COUNT).boxed().toList()
                : List.of(onlyDatabase);
    }

    List<RangeQuery> ranges() {
        return databases().stream().flatMap(each -> ranges(each).stream()).toList();
    }

    /** Returns the keys of the target for a database of the source. */
    List<RangeQuery> ranges(int database) {
        byte[] prefix = mapping.key(database, new byte[0]);
        RangeQuery all = RangeQuery.prefix(prefix);
        if (!Database.PREFIX.startsWith(new String(prefix, ISO_8859_1))) {
            return List.of(all);
        }
        return List.of(
                RangeQuery.between(all.start(), RangeQuery.endOf(besideOthers(-1))),
                RangeQuery.between(besideOthers(1), all.end()));
    }

    /** Returns the prefix that precedes or follows that of the other databases. */
    private static byte[] besideOthers(int direction) {
        byte[] prefix = Database.PREFIX.getBytes(ISO_8859_1);
        prefix[prefix.length - 1] = (byte) (prefix[prefix.length - 1] + direction);
        return prefix;
    }

    /** Is the same for moves that write the same keys. */
    String identity() {
        return (mapping.allDatabases() ? "all " : "one ") + new String(mapping.prefix(), ISO_8859_1);
    }
}
