package dev.varve.redis;

import dev.varve.commands.operations.KeyType;
import dev.varve.commands.operations.KeyView;
import dev.varve.redis.RedisCommand.Flag;
import dev.varve.storage.KeyRange;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What {@code KEYS} or {@code SCAN} looks for. This class also has the commands that find keys, as transactions and
 * scripts run them. There they have no cursor, so {@code SCAN} returns all keys at once.
 *
 * @param pattern null for all keys
 * @param type the name of the type in small letters; null for all types
 * @param count how many keys one call looks at
 */
public record KeySearch(
        long cursor, @Nullable Glob pattern, @Nullable String type, long count) {

    /** {@code RANDOMKEY} chooses among so many keys. */
    public static final int CHOICE = 10_000;

    private static final int COUNT_DEFAULT = 10;

    /** The memory of a key in a list, besides its bytes. */
    private static final int KEY_BYTES = 24;

    private static final KeySearch ALL = new KeySearch(0, null, null, 0);

    static Family family() {
        return new Family("keyspace", 0)
                .read("keys", 2, Keys.NONE, KeySearch::keys, Flag.DANGEROUS)
                .read("scan", -2, Keys.NONE, KeySearch::scan)
                .read("randomkey", 1, Keys.NONE, KeySearch::randomkey)
                .read("dbsize", 1, Keys.NONE, KeySearch::dbsize, Flag.FAST);
    }

    /** Parses {@code SCAN cursor [MATCH pattern] [COUNT count] [TYPE type]}. */
    public static KeySearch ofScan(Arguments arguments) {
        long cursor;
        try {
            cursor = Long.parseUnsignedLong(arguments.text(1));
        } catch (NumberFormatException e) {
            throw new CommandException("ERR invalid cursor");
        }
        Glob pattern = null;
        String type = null;
        long count = COUNT_DEFAULT;
        for (int i = 2; i < arguments.size(); i += 2) {
            if (i + 1 == arguments.size()) {
                throw CommandException.syntax();
            } else if (arguments.is(i, "MATCH")) {
                pattern = new Glob(arguments.bytes(i + 1));
            } else if (arguments.is(i, "COUNT")) {
                count = arguments.number(i + 1);
            } else if (arguments.is(i, "TYPE")) {
                type = arguments.shown(i + 1).toLowerCase(Locale.ROOT);
            } else {
                throw CommandException.syntax();
            }
        }
        if (count < 1) {
            throw CommandException.syntax();
        }
        return new KeySearch(cursor, pattern, type, count);
    }

    /** Returns the beginning that the names of all matching keys share. */
    public byte[] prefix() {
        return pattern == null ? new byte[0] : pattern.prefix();
    }

    public boolean matches(byte[] name, Supplier<KeyType> found) {
        return (pattern == null || pattern.matches(name))
                && (type == null || type.equals(found.get().text()));
    }

    // ---- In transactions and scripts ----

    private static void keys(Call call, ReplyWriter out) {
        write(new KeySearch(0, new Glob(call.bytes(1)), null, 0).find(call), out);
    }

    private static void scan(Call call, ReplyWriter out) {
        List<byte[]> names = ofScan(call).find(call);
        out.array(2);
        out.bulk("0");
        write(names, out);
    }

    private static void write(List<byte[]> names, ReplyWriter out) {
        out.array(names.size());
        names.forEach(out::bulk);
    }

    private static void randomkey(Call call, ReplyWriter out) {
        byte[][] chosen = new byte[1][];
        int[] seen = {0};
        ALL.visit(call, (key, type) -> {
            if (call.view().random().nextInt(++seen[0]) == 0) {
                chosen[0] = key;
            }
            return seen[0] < CHOICE;
        });
        if (seen[0] == 0) {
            out.nil();
        } else {
            out.bulk(call.database().name(chosen[0]));
        }
    }

    private static void dbsize(Call call, ReplyWriter out) {
        long[] keys = {0};
        ALL.visit(call, (key, type) -> ++keys[0] > 0);
        out.integer(keys[0]);
    }

    private List<byte[]> find(Call call) {
        List<byte[]> names = new ArrayList<>();
        visit(call, (key, found) -> {
            byte[] name = call.database().name(key);
            Costs.pass(call.view(), pattern == null ? 0 : pattern.work(name));
            if (matches(name, found)) {
                call.view().hold(KEY_BYTES + (long) name.length);
                names.add(name);
            }
            return true;
        });
        return names;
    }

    private void visit(Call call, KeyView.KeyVisitor visitor) {
        for (KeyRange range : call.database().ranges(prefix())) {
            call.view().scanKeys(range, visitor);
        }
    }
}
