package dev.varve.redis;

import static dev.varve.redis.RedisCommand.Flag.BLOCKING;
import static dev.varve.redis.RedisCommand.Flag.DENY_OOM;
import static dev.varve.redis.RedisCommand.Flag.FAST;
import static dev.varve.redis.RedisCommand.Flag.TAKES;
import static dev.varve.redis.types.End.FIRST;
import static dev.varve.redis.types.End.LAST;

import dev.varve.redis.types.ElementList;
import dev.varve.redis.types.End;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Rows;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The commands on lists. The blocking ones answer at once here. */
final class ListCommands {

    private ListCommands() {}

    static Family family() {
        Keys waited = MultiPop.KEYS_BEFORE_TIMEOUT;
        return new Family("list")
                .write("lpush", -3, Keys.FIRST, (call, out) -> push(call, out, FIRST, true), DENY_OOM, FAST)
                .write("rpush", -3, Keys.FIRST, (call, out) -> push(call, out, LAST, true), DENY_OOM, FAST)
                .write("lpushx", -3, Keys.FIRST, (call, out) -> push(call, out, FIRST, false), DENY_OOM, FAST)
                .write("rpushx", -3, Keys.FIRST, (call, out) -> push(call, out, LAST, false), DENY_OOM, FAST)
                .write("lpop", -2, Keys.FIRST, (call, out) -> pop(call, out, FIRST), FAST, TAKES)
                .write("rpop", -2, Keys.FIRST, (call, out) -> pop(call, out, LAST), FAST, TAKES)
                .write("blpop", -3, waited, (call, out) -> popOne(call, out, FIRST), BLOCKING, TAKES)
                .write("brpop", -3, waited, (call, out) -> popOne(call, out, LAST), BLOCKING, TAKES)
                .write("lmpop", -4, Keys.NONE.andCounted(1), (call, out) -> popMany(call, out, false), TAKES)
                .write("blmpop", -5, Keys.NONE.andCounted(2), (call, out) -> popMany(call, out, true), BLOCKING, TAKES)
                .write("lmove", 5, Keys.FIRST_TWO, ListCommands::lmove, DENY_OOM, TAKES)
                .write("blmove", 6, Keys.FIRST_TWO, ListCommands::lmove, DENY_OOM, BLOCKING, TAKES)
                .write("rpoplpush", 3, Keys.FIRST_TWO, ListCommands::rpoplpush, DENY_OOM, TAKES)
                .write("brpoplpush", 4, Keys.FIRST_TWO, ListCommands::rpoplpush, DENY_OOM, BLOCKING, TAKES)
                .write("lset", 4, Keys.FIRST, ListCommands::lset, DENY_OOM)
                .write("linsert", 5, Keys.FIRST, ListCommands::linsert, DENY_OOM)
                .write("lrem", 4, Keys.FIRST, ListCommands::lrem)
                .write("ltrim", 4, Keys.FIRST, ListCommands::ltrim)
                .read("llen", 2, Keys.FIRST, ListCommands::llen, FAST)
                .read("lindex", 3, Keys.FIRST, ListCommands::lindex)
                .read("lrange", 4, Keys.FIRST, ListCommands::lrange)
                .read("lpos", -3, Keys.FIRST, ListCommands::lpos);
    }

    private static void push(Call call, ReplyWriter out, End end, boolean creates) {
        ElementList list = creates ? listOrNew(call, 1) : list(call, 1);
        for (int i = 2; list != null && i < call.size(); i++) {
            list.push(end, call.bytes(i));
        }
        out.integer(call.emitIfAny(pushed(end), list == null ? 0 : list.size()));
    }

    private static KeyEvent pushed(End end) {
        return end == FIRST ? KeyEvent.LPUSH : KeyEvent.RPUSH;
    }

    private static KeyEvent popped(End end) {
        return end == FIRST ? KeyEvent.LPOP : KeyEvent.RPOP;
    }

    private static void pop(Call call, ReplyWriter out, End end) {
        if (call.size() > 3) {
            throw CommandException.arity(end == FIRST ? "lpop" : "rpop");
        } else if (call.size() == 2) {
            ElementList list = list(call, 1);
            if (list == null) {
                out.nil();
            } else {
                out.bulk(list.pop(end));
                call.emit(popped(end), 1);
            }
            return;
        }
        long count = Counts.positive(call, 2);
        ElementList list = list(call, 1);
        if (list == null) {
            out.nilArray();
        } else {
            pop(out, list, end, count);
            call.emitIfAny(popped(end), count);
        }
    }

    private static void pop(ReplyWriter out, ElementList list, End end, long countMax) {
        int count = Math.clamp(Math.min(countMax, list.size()), 0, Integer.MAX_VALUE);
        out.array(count);
        list.pop(end, count, out::bulk);
    }

    private static void popOne(Call call, ReplyWriter out, End end) {
        MultiPop.ofOne(call, end)
                .reply(call, out, KeyType.LIST, popped(end), 2, rows -> out.bulk(new ElementList(rows).pop(end)));
    }

    private static void popMany(Call call, ReplyWriter out, boolean hasTimeout) {
        MultiPop pop = MultiPop.parse(call, hasTimeout, "LEFT", "RIGHT");
        pop.reply(
                call,
                out,
                KeyType.LIST,
                popped(pop.end()),
                2,
                rows -> pop(out, new ElementList(rows), pop.end(), pop.count()));
    }

    private static void lmove(Call call, ReplyWriter out) {
        move(call, out, MultiPop.end(call, 3, "LEFT", "RIGHT"), MultiPop.end(call, 4, "LEFT", "RIGHT"), 5);
    }

    private static void rpoplpush(Call call, ReplyWriter out) {
        move(call, out, LAST, FIRST, 3);
    }

    /** @param timeoutIndex where the blocking form has its timeout */
    private static void move(Call call, ReplyWriter out, End from, End to, int timeoutIndex) {
        if (timeoutIndex < call.size()) {
            Timeouts.millis(call, timeoutIndex);
        }
        ElementList source = list(call, 1);
        if (source == null) {
            out.nil();
            return;
        }
        // A list that is rotated may be empty in between. A look at its key would then delete it, with its deadline.
        ElementList target = Arrays.equals(call.bytes(1), call.bytes(2)) ? source : listOrNew(call, 2);
        byte[] element = source.pop(from);
        target.push(to, element);
        call.emit(pushed(to), 2);
        call.emit(popped(from), 1);
        out.bulk(element);
    }

    private static void lset(Call call, ReplyWriter out) {
        ElementList list = list(call, 1);
        if (list == null) {
            throw new CommandException("ERR no such key");
        }
        long index = index(call.number(2), list);
        if (index < 0 && list.size() <= Integer.MAX_VALUE) {
            index = index(call.number(2) << 32 >> 32, list); // Redis uses only the lower 32 bits.
        }
        if (index < 0) {
            throw new CommandException("ERR index out of range");
        }
        list.set(index, call.bytes(3));
        call.emit(KeyEvent.LSET, 1);
        out.ok();
    }

    private static void lindex(Call call, ReplyWriter out) {
        ElementList list = list(call, 1);
        long index = list == null ? -1 : index(call.number(2), list);
        if (list == null || index < 0) {
            out.nil();
        } else {
            out.bulk(list.get(index));
        }
    }

    /** Returns an index, counted from the left; negative if the list has no such element. */
    private static long index(long index, ElementList list) {
        return index >= list.size() ? -1 : index < 0 ? list.size() + index : index;
    }

    private static void linsert(Call call, ReplyWriter out) {
        End side = MultiPop.end(call, 2, "BEFORE", "AFTER");
        ElementList list = list(call, 1);
        if (list == null) {
            out.integer(0);
        } else {
            out.integer(call.emitIfAny(
                    KeyEvent.LINSERT, list.insert(call.bytes(3), side, call.bytes(4)) ? list.size() : -1));
        }
    }

    private static void lrem(Call call, ReplyWriter out) {
        long count = Counts.signed(call, 2);
        ElementList list = list(call, 1);
        long countMax = count == 0 ? Long.MAX_VALUE : Math.abs(count);
        long removed = list == null ? 0 : list.remove(count < 0 ? LAST : FIRST, call.bytes(3), countMax);
        out.integer(call.emitIfAny(KeyEvent.LREM, removed));
    }

    private static void ltrim(Call call, ReplyWriter out) {
        Indexes kept = Indexes.parse(call, 2);
        ElementList list = list(call, 1);
        if (list != null) {
            long first = kept.first(list.size());
            long count = kept.count(list.size());
            if (count == 0) {
                call.view().delete(call.key(1));
            } else {
                list.trim(first, first + count - 1);
            }
            call.emit(KeyEvent.LTRIM, 1);
        }
        out.ok();
    }

    private static void llen(Call call, ReplyWriter out) {
        ElementList list = list(call, 1);
        out.integer(list == null ? 0 : list.size());
    }

    private static void lrange(Call call, ReplyWriter out) {
        Indexes range = Indexes.parse(call, 2);
        ElementList list = list(call, 1);
        long count = list == null ? 0 : range.count(list.size());
        out.array(Pairs.length(count));
        if (list != null) {
            list.visit(FIRST, range.first(list.size()), count, row -> {
                out.bulk(row.value());
                return true;
            });
        }
    }

    private static void lpos(Call call, ReplyWriter out) {
        long rank = 1;
        long count = -1;
        long compared = 0;
        for (int i = 3; i < call.size(); i += 2) {
            boolean hasValue = i + 1 < call.size();
            if (hasValue && call.is(i, "RANK")) {
                rank = Counts.signed(call, i + 1);
                if (rank == 0) {
                    throw new CommandException("ERR RANK can't be zero: use 1 to start from the first match, 2 from the"
                            + " second ... or use negative to start from the end of the list");
                }
            } else if (hasValue && call.is(i, "COUNT")) {
                count = Counts.atLeast(call, i + 1, 0, "COUNT can't be negative");
            } else if (hasValue && call.is(i, "MAXLEN")) {
                compared = Counts.atLeast(call, i + 1, 0, "MAXLEN can't be negative");
            } else {
                throw CommandException.syntax();
            }
        }
        ElementList list = list(call, 1);
        List<Long> found = list == null ? List.of() : find(call, list, rank, count < 0 ? 1 : count, compared);
        if (count >= 0) {
            out.array(found.size());
        } else if (found.isEmpty()) {
            out.nil();
        }
        found.forEach(out::integer);
    }

    /**
     * Returns the indexes of an element.
     *
     * @param rank the first match to return; negative to search from the right
     * @param countMax how many matches to return; 0 for all
     * @param comparedMax how many elements to compare; 0 for all
     */
    private static List<Long> find(Call call, ElementList list, long rank, long countMax, long comparedMax) {
        long size = list.size();
        List<Long> found = new ArrayList<>();
        var search = new Rows.Visitor() {
            long seen;
            long matches;

            @Override
            public boolean visit(Rows.Row row) {
                if (ElementList.holds(row, call.bytes(2)) && ++matches >= Math.abs(rank)) {
                    call.view().hold(4 * Long.BYTES);
                    found.add(rank < 0 ? size - 1 - seen : seen);
                }
                seen++;
                return countMax == 0 || found.size() < countMax;
            }
        };
        list.visit(rank < 0 ? LAST : FIRST, 0, comparedMax == 0 ? size : Math.min(size, comparedMax), search);
        return found;
    }

    private static @Nullable ElementList list(Call call, int index) {
        Rows rows = call.rows(index, KeyType.LIST);
        return rows == null ? null : new ElementList(rows);
    }

    private static ElementList listOrNew(Call call, int index) {
        return new ElementList(call.rowsOrNew(index, KeyType.LIST));
    }
}
