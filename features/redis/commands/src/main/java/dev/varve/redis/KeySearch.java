package dev.varve.redis;

import dev.varve.redis.RedisCommand.Flag;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoredCursor;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * What {@code KEYS} or {@code SCAN} looks for. This class also has the commands that find keys, as transactions and
 * scripts run them.
 *
 * @param pattern null for all keys
 * @param type the name of the type in small letters; null for all types
 * @param count how many keys one call looks at. Deleted and expired keys count at each pause of the cursor
 */
public record KeySearch(
        long cursor, @Nullable Glob pattern, @Nullable String type, long count) {

    private static final int COUNT_DEFAULT = 10;

    /** The memory of a key in a list, besides its bytes. */
    private static final int KEY_BYTES = 24;

    private static final KeySearch ALL = new KeySearch(0, null, null, 0);

    static Family family() {
        return new Family("keyspace")
                .read("keys", 2, Keys.NONE, KeySearch::keys, Flag.DANGEROUS)
                .read("scan", -2, Keys.NONE, KeySearch::scan)
                .read("randomkey", 1, Keys.NONE, RandomKey::reply)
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
            if (arguments.is(i, "NOVALUES")) {
                throw MemberScan.misplacedNoValues();
            } else if (i + 1 == arguments.size()) {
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
        Page all = new Page(new KeySearch(0, new Glob(call.bytes(1)), null, Long.MAX_VALUE), call);
        all.read(null);
        write(all.names, out);
    }

    private static void scan(Call call, ReplyWriter out) {
        KeySearch search = ofScan(call);
        Cursors cursors = call.node().cursors();
        String user = call.view().tenant().user();
        byte[] after = null;
        boolean isOfSameRun = search.cursor != 0 && search.cursor == LastCursor.of(call).number;
        if (isOfSameRun) {
            after = LastCursor.of(call).key;
        } else if (search.cursor != 0) {
            call.view().spend(Integer.MAX_VALUE); // Another node may be asked, so this needs a thread and the clock.
            after = cursors.find(user, search.cursor);
            if (after == null) {
                throw new CommandException("ERR invalid cursor");
            }
        }
        Page page = new Page(search, call);
        byte[] key = page.read(after);
        long next = cursors.advance(user, search.cursor, isOfSameRun, key);
        LastCursor last = LastCursor.of(call);
        last.number = next;
        last.key = key;
        out.array(2);
        out.bulk(Long.toString(next));
        write(page.names, out);
    }

    private static void write(List<byte[]> names, ReplyWriter out) {
        out.array(names.size());
        names.forEach(out::bulk);
    }

    private static void dbsize(Call call, ReplyWriter out) {
        long[] keys = {0};
        ALL.visit(call, null, (key, type) -> ++keys[0] > 0);
        out.integer(keys[0]);
    }

    /** @param after only keys that follow this one; null for all */
    private void visit(Call call, byte @Nullable [] after, KeyView.KeyVisitor visitor) {
        List<KeyRange> ranges = call.database().ranges(prefix());
        call.view()
                .scanKeys(
                        after == null
                                ? ranges
                                : ranges.stream()
                                        .map(range -> range.after(after))
                                        .toList(),
                        visitor);
    }

    /** The cursor that the last {@code SCAN} on a view has returned, and its key. */
    private static final class LastCursor {
        long number;
        byte @Nullable [] key;

        static LastCursor of(Call call) {
            return call.view().shared(LastCursor.class, LastCursor::new);
        }
    }

    /** The matching names among as many keys as a search looks at. */
    private static final class Page implements KeyView.KeyVisitor {
        final List<byte[]> names = new ArrayList<>();
        private final KeySearch search;
        private final Call call;
        private long seen;
        private byte @Nullable [] last;
        private boolean hasMore;

        Page(KeySearch search, Call call) {
            this.search = search;
            this.call = call;
        }

        @Override
        public boolean pause(byte[] key) {
            last = key;
            seen += StoredCursor.PAUSE_KEYS;
            hasMore = seen > search.count;
            return !hasMore;
        }

        /** Returns the last key that it has looked at; null if no key follows. */
        byte @Nullable [] read(byte @Nullable [] after) {
            search.visit(call, after, this);
            return hasMore ? last : null;
        }

        @Override
        public boolean visit(byte[] key, Supplier<KeyType> type) {
            hasMore = seen++ == search.count;
            if (hasMore) {
                return false;
            }
            last = key;
            byte[] name = call.database().name(key);
            Costs.pass(call.view(), search.pattern == null ? 0 : search.pattern.work(name));
            if (search.matches(name, type)) {
                call.view().hold(KEY_BYTES + (long) name.length);
                names.add(name);
            }
            return true;
        }
    }
}
