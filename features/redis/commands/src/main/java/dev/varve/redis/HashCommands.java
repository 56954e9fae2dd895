package dev.varve.redis;

import static dev.varve.redis.MemberFunction.ofFields;
import static dev.varve.redis.MemberFunction.ofNames;
import static dev.varve.redis.RedisCommand.Flag.DENY_OOM;
import static dev.varve.redis.RedisCommand.Flag.FAST;

import dev.varve.redis.types.Hash;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Numbers;
import dev.varve.sequencer.operations.Rows;
import java.math.BigDecimal;
import org.jspecify.annotations.Nullable;

/** The commands on hashes. */
final class HashCommands {

    private HashCommands() {}

    static Family family() {
        return new Family("hash")
                .write("hset", -4, Keys.FIRST, ofFields(HashCommands::hset), DENY_OOM, FAST)
                .write("hmset", -4, Keys.FIRST, ofFields(HashCommands::hmset), DENY_OOM, FAST)
                .write("hsetnx", 4, Keys.FIRST, ofFields(HashCommands::hsetnx), DENY_OOM, FAST)
                .write("hincrby", 4, Keys.FIRST, ofFields(HashCommands::hincrby), DENY_OOM, FAST)
                .write("hincrbyfloat", 4, Keys.FIRST, ofFields(HashCommands::hincrbyfloat), DENY_OOM, FAST)
                .write(
                        "hdel",
                        -3,
                        Keys.FIRST,
                        ofNames((call, out) -> Members.remove(call, out, KeyType.HASH, KeyEvent.HDEL)),
                        FAST)
                .read("hget", 3, Keys.FIRST, ofNames((call, out) -> write(out, hash(call), call.bytes(2))), FAST)
                .read("hmget", -3, Keys.FIRST, ofNames(HashCommands::hmget), FAST)
                .read("hexists", 3, Keys.FIRST, ofNames((call, out) -> Members.contains(call, out, KeyType.HASH)), FAST)
                .read("hlen", 2, Keys.FIRST, (call, out) -> Members.size(call, out, KeyType.HASH), FAST)
                .read("hstrlen", 3, Keys.FIRST, ofNames(HashCommands::hstrlen), FAST)
                .read("hgetall", 2, Keys.FIRST, (call, out) -> all(call, out, true, true))
                .read("hkeys", 2, Keys.FIRST, (call, out) -> all(call, out, true, false))
                .read("hvals", 2, Keys.FIRST, (call, out) -> all(call, out, false, true))
                .read("hrandfield", -2, Keys.FIRST, HashCommands::hrandfield)
                .read("hscan", -3, Keys.FIRST, (call, out) -> MemberScan.reply(call, out, KeyType.HASH));
    }

    private static void hset(Call call, ReplyWriter out) {
        out.integer(put(call, "hset"));
    }

    private static void hmset(Call call, ReplyWriter out) {
        put(call, "hmset");
        out.ok();
    }

    /** Sets the fields, and returns how many are new. */
    private static int put(Call call, String command) {
        if (call.size() % 2 != 0) {
            throw CommandException.arity(command);
        }
        Hash hash = hashOrNew(call);
        int added = 0;
        for (int i = 2; i < call.size(); i += 2) {
            added += hash.put(call.bytes(i), call.bytes(i + 1)) ? 1 : 0;
        }
        call.emit(KeyEvent.HSET, 1);
        return added;
    }

    private static void hsetnx(Call call, ReplyWriter out) {
        Hash hash = hashOrNew(call);
        boolean isNew = !hash.contains(call.bytes(2)) && hash.put(call.bytes(2), call.bytes(3));
        out.integer(call.emitIfAny(KeyEvent.HSET, isNew ? 1 : 0));
    }

    private static void hincrby(Call call, ReplyWriter out) {
        long by = call.number(3);
        Hash hash = hashOrNew(call);
        byte[] present = hash.get(call.bytes(2));
        Long number = present == null ? Long.valueOf(0) : Numbers.parse(present);
        if (number == null) {
            throw new CommandException("ERR hash value is not an integer");
        } else if (by < 0 ? number < Long.MIN_VALUE - by : number > Long.MAX_VALUE - by) {
            throw new CommandException("ERR increment or decrement would overflow");
        }
        hash.update(call.bytes(2), Numbers.text(number + by));
        call.emit(KeyEvent.HINCRBY, 1);
        out.integer(number + by);
    }

    private static void hincrbyfloat(Call call, ReplyWriter out) {
        BigDecimal by = decimal(call.bytes(3), "value is not a valid float", "value is NaN or Infinity");
        Hash hash = hash(call);
        byte[] present = hash == null ? null : hash.get(call.bytes(2));
        String infinite = "increment would produce NaN or Infinity";
        byte[] sum = Numbers.text(
                present == null
                        ? by
                        : decimal(present, "hash value is not a float", infinite)
                                .add(by));
        if (sum == null) {
            throw new CommandException("ERR " + infinite);
        }
        call.view().spend(sum.length);
        hashOrNew(call).update(call.bytes(2), sum);
        call.emit(KeyEvent.HINCRBYFLOAT, 1);
        out.bulk(sum);
    }

    /** Returns a finite number, or fails with one of two errors. */
    private static BigDecimal decimal(byte[] text, String invalid, String infinite) {
        BigDecimal exact = Numbers.parseDecimal(text);
        if (exact != null) {
            return exact;
        }
        Double number = Doubles.parse(text);
        if (number == null || number.isInfinite()) {
            throw new CommandException("ERR " + (number == null ? invalid : infinite));
        }
        return new BigDecimal(number);
    }

    private static void hmget(Call call, ReplyWriter out) {
        Hash hash = hash(call);
        out.array(call.size() - 2);
        for (int i = 2; i < call.size(); i++) {
            write(out, hash, call.bytes(i));
        }
    }

    private static void write(ReplyWriter out, @Nullable Hash hash, byte[] field) {
        out.bulkOrNil(hash == null ? null : hash.get(field));
    }

    private static void hstrlen(Call call, ReplyWriter out) {
        Hash hash = hash(call);
        out.integer(hash == null ? 0 : hash.length(call.bytes(2)));
    }

    private static void all(Call call, ReplyWriter out, boolean names, boolean values) {
        Hash hash = hash(call);
        int size = hash == null ? 0 : Pairs.length(hash.size());
        if (names && values) {
            out.map(size);
        } else {
            out.array(size);
        }
        if (hash != null) {
            hash.forEach(row -> {
                if (names) {
                    out.bulk(hash.name(row));
                }
                if (values) {
                    out.bulk(Hash.value(row));
                }
                return true;
            });
        }
    }

    private static void hrandfield(Call call, ReplyWriter out) {
        RandomMembers.reply(call, out, KeyType.HASH, "WITHVALUES", row -> out.bulk(Hash.value(row)));
    }

    private static @Nullable Hash hash(Call call) {
        Rows rows = call.rows(1, KeyType.HASH);
        return rows == null ? null : new Hash(rows);
    }

    private static Hash hashOrNew(Call call) {
        return new Hash(call.rowsOrNew(1, KeyType.HASH));
    }
}
