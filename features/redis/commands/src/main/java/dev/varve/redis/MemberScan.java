package dev.varve.redis;

import dev.varve.redis.types.Hash;
import dev.varve.redis.types.NamedCollection;
import dev.varve.redis.types.SortedSet;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.Rows.Row;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** One page of {@code HSCAN}, {@code SSCAN} or {@code ZSCAN}. A small collection is one page, as in Redis. */
final class MemberScan implements Rows.Visitor {

    private static final int COUNT_DEFAULT = 10;

    /** A page ends at this size, whatever its {@code COUNT}. */
    private static final int PAGE_BYTES = 4 << 20;

    /**
     * Matching takes up to the product of the lengths of pattern and name. A page ends when its products add up to
     * this, and a single larger product is refused.
     */
    private static final long MATCH_WORK_MAX = 1L << 30;

    private final KeyView view;
    private final NamedCollection members;
    private final List<byte[]> found = new ArrayList<>();
    private long remaining = COUNT_DEFAULT;
    private @Nullable Glob pattern;
    private int patternBytes;
    private boolean withValues = true;
    private long matchWork;
    private long foundBytes;

    private MemberScan(Call call, NamedCollection members) {
        this.view = call.view();
        this.members = members;
        for (int i = 3; i < call.size(); i++) {
            if (i + 1 < call.size() && call.is(i, "COUNT")) {
                remaining = call.number(++i);
                if (remaining < 1) {
                    throw CommandException.syntax();
                }
            } else if (i + 1 < call.size() && call.is(i, "MATCH")) {
                pattern = new Glob(call.bytes(++i));
                patternBytes = call.bytes(i).length;
            } else if (call.is(i, "NOVALUES")) {
                if (!(members instanceof Hash)) {
                    throw misplacedNoValues();
                }
                withValues = false;
            } else {
                throw CommandException.syntax();
            }
        }
    }

    static CommandException misplacedNoValues() {
        return new CommandException("ERR NOVALUES option can only be used in HSCAN");
    }

    static void reply(Call call, ReplyWriter out, KeyType type) {
        long cursor = cursor(call.text(2));
        Rows rows = call.rows(1, type);
        long next = 0;
        List<byte[]> found = List.of();
        if (rows != null) {
            MemberScan page = new MemberScan(call, NamedCollection.of(rows));
            next = page.read(cursor);
            found = type == KeyType.SET ? SetCommands.ordered(page.found) : page.found;
        }
        out.array(2);
        out.bulk(Long.toString(next));
        out.array(found.size());
        found.forEach(out::bulk);
    }

    /** An empty text is 0, and a negative number wraps around, as until Redis 7.2. Some clients send such cursors. */
    private static long cursor(String text) {
        try {
            boolean negative = text.startsWith("-") && !text.startsWith("-+");
            return text.isEmpty()
                    ? 0
                    : negative ? -Long.parseUnsignedLong(text.substring(1)) : Long.parseUnsignedLong(text);
        } catch (NumberFormatException e) {
            throw new CommandException("ERR invalid cursor");
        }
    }

    private long read(long cursor) {
        if (!members.isSmall()) {
            return members.scan(cursor, this);
        }
        members.forEach(row -> {
            visit(row);
            return true;
        });
        return 0;
    }

    @Override
    public boolean visit(Row row) {
        byte[] name = members.name(row);
        if (matches(name)) {
            add(name);
            if (members instanceof Hash && withValues) {
                add(Hash.value(row));
            } else if (members instanceof SortedSet) {
                add(Doubles.bytes(SortedSet.score(row)));
            }
        }
        return --remaining > 0 && foundBytes < PAGE_BYTES && matchWork < MATCH_WORK_MAX;
    }

    private boolean matches(byte[] name) {
        if (pattern == null) {
            return true;
        }
        long work = (long) patternBytes * name.length;
        if (work > MATCH_WORK_MAX) {
            throw new CommandException("ERR a member of " + name.length + " bytes is too long for a pattern of "
                    + patternBytes + " bytes. Use a pattern of at most " + MATCH_WORK_MAX / name.length + " bytes");
        }
        matchWork += work;
        Costs.pass(view, work);
        return pattern.matches(name);
    }

    private void add(byte[] bytes) {
        found.add(Costs.keep(view, bytes));
        foundBytes += bytes.length + Long.BYTES;
    }
}
