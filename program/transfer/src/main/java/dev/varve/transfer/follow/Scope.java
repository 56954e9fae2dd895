package dev.varve.transfer.follow;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.client.Keys;
import dev.varve.client.RangeQuery;
import dev.varve.protocol.RequestTarget;
import dev.varve.sequencer.operations.Database;
import dev.varve.transfer.InvalidOptionException;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.dump.RdbSource;
import dev.varve.transfer.redis.KeyMapping;
import java.net.URLDecoder;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The databases that a move reads, and the keys of the target that belong to it. It deletes no other keys.
 *
 * @param onlyDatabase the one that is read, unless the mapping has all
 */
public record Scope(KeyMapping mapping, int onlyDatabase) implements RdbSource.Placement {

    private static final Pattern IDENTITY = Pattern.compile("(all|one)/([^/]*)/");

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

    boolean overlaps(RangeQuery other) {
        return ranges().stream()
                .anyMatch(own -> Arrays.compareUnsigned(own.start(), other.end()) <= 0
                        && Arrays.compareUnsigned(other.start(), own.end()) <= 0);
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

    /** Is the same for moves that write the same keys. It ends with a slash, and so begins no other identity. */
    String identity() {
        return identity(mapping);
    }

    static String identity(KeyMapping mapping) {
        return (mapping.allDatabases() ? "all/" : "one/") + RequestTarget.encode(mapping.prefix()) + "/";
    }

    /** Returns a scope with the same keys of the target; null if this is no {@link #identity}. */
    static @Nullable Scope ofIdentity(String identity) {
        Matcher words = IDENTITY.matcher(identity);
        if (!words.matches()) {
            return null;
        }
        try {
            byte[] prefix = URLDecoder.decode(words.group(2), ISO_8859_1).getBytes(ISO_8859_1);
            return new Scope(new KeyMapping(prefix, words.group(1).equals("all")), 0);
        } catch (IllegalArgumentException | InvalidOptionException e) {
            return null;
        }
    }

    /** Returns the options of import that give this identity, each behind a blank. */
    String options() {
        return (mapping.allDatabases() ? " --all-databases" : "")
                + (mapping.prefix().length == 0 ? "" : " --prefix " + Keys.show(mapping.prefix()));
    }
}
