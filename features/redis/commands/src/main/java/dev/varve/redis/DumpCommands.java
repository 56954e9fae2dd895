package dev.varve.redis;

import static dev.varve.redis.RedisCommand.Flag.DANGEROUS;
import static dev.varve.redis.RedisCommand.Flag.DENY_OOM;

import dev.varve.redis.rdb.Payload;
import dev.varve.redis.rdb.RdbException;
import dev.varve.redis.rdb.RdbInput;
import dev.varve.redis.rdb.ValueReader;
import dev.varve.redis.rdb.ValueWriter;
import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.StoredValue;
import java.util.List;

/** {@code DUMP} and {@code RESTORE}. The package {@code rdb} has the format. */
final class DumpCommands {

    /** Compression, and the names that the entries of a stream share, let a small payload stand for far more. */
    private static final long RESTORED_BYTES_MAX = 1L << 30;

    /** What an item counts for that limit, besides its strings. */
    private static final int ITEM_BYTES = 64;

    private DumpCommands() {}

    static Family family() {
        return new Family("keyspace")
                .read("dump", 2, Keys.FIRST, DumpCommands::dump)
                .write("restore", -4, Keys.FIRST, DumpCommands::restore, DENY_OOM, DANGEROUS)
                // MIGRATE sends this form from a node of a Redis Cluster.
                .write("restore-asking", -4, Keys.FIRST, DumpCommands::restore, DENY_OOM, DANGEROUS);
    }

    private static void dump(Call call, ReplyWriter out) {
        KeyView view = call.view();
        StoredValue value = view.get(call.key(1));
        Rows rows = value == null || value.isString() ? null : call.rows(1, value.type());
        if (value == null || (rows == null && !value.isString())) {
            out.nil();
            return;
        }
        ValueWriter writer = new ValueWriter(bytes -> {
            Costs.pass(view, bytes);
            view.hold(bytes);
        });
        out.bulk(rows == null ? writer.dump(value.bytes()) : writer.dump(rows));
    }

    /** {@code RESTORE key ttl payload [REPLACE] [ABSTTL] [IDLETIME seconds | FREQ count]}. */
    private static void restore(Call call, ReplyWriter out) {
        boolean replaces = false;
        boolean absolute = false;
        boolean hasIdleTime = false;
        boolean hasFrequency = false;
        for (int i = 4; i < call.size(); i++) {
            if (call.is(i, "REPLACE")) {
                replaces = true;
            } else if (call.is(i, "ABSTTL")) {
                absolute = true;
            } else if (i + 1 < call.size() && !hasFrequency && call.is(i, "IDLETIME")) {
                within(call, ++i, Long.MAX_VALUE, "IDLETIME value, must be >= 0");
                hasIdleTime = true;
            } else if (i + 1 < call.size() && !hasIdleTime && call.is(i, "FREQ")) {
                within(call, ++i, 255, "FREQ value, must be >= 0 and <= 255");
                hasFrequency = true;
            } else {
                throw CommandException.syntax();
            }
        }
        KeyView view = call.view();
        byte[] key = call.key(1);
        boolean existed = view.find(key) != null;
        if (!replaces && existed) {
            throw new CommandException("BUSYKEY Target key name already exists.");
        }
        long micros = StringCommands.micros(within(call, 2, Long.MAX_VALUE, "TTL value, must be >= 0"), false);
        check(view, call.bytes(3));
        store(view, key, call.bytes(3));
        boolean exists = view.find(key) != null; // All fields of a hash may be overdue.
        if (exists && (micros == 0 || (absolute ? Expiry.at(micros) : Expiry.in(micros)).applyTo(view, key))) {
            view.emit(KeyEvent.NEW, key); // Also if it replaces a key.
            view.emit(KeyEvent.RESTORE, key);
        } else if (existed) {
            view.emit(KeyEvent.DEL, key);
        }
        out.ok();
    }

    private static long within(Call call, int index, long max, String invalid) {
        long number = call.number(index);
        if (number < 0 || number > max) {
            throw new CommandException("ERR Invalid " + invalid);
        }
        return number;
    }

    /** Reads the whole payload, because a command that fails must have changed nothing. */
    private static void check(KeyView view, byte[] payload) {
        Costs.pass(view, 4L * payload.length);
        if (!Payload.isIntact(payload)) {
            throw new CommandException("ERR DUMP payload version or checksum are wrong");
        }
        try {
            RdbInput in = open(view, payload);
            ValueReader value = new ValueReader(in, in.unsignedByte());
            long[] totalBytes = {0};
            value.read(item -> {
                long bytes = check(view, value.type(), item);
                Costs.pass(view, bytes);
                totalBytes[0] += ITEM_BYTES + bytes;
                if (totalBytes[0] > RESTORED_BYTES_MAX) {
                    throw new CommandException("ERR the value has more than 1 GiB. Use varve import redis://HOST");
                }
            });
            if (totalBytes[0] == 0 || in.hasRemaining()) {
                throw new RdbException(in.hasRemaining() ? "bytes follow the value" : "the collection is empty");
            }
        } catch (RdbException e) {
            throw new CommandException("ERR Bad data format: " + e.getMessage());
        }
    }

    /** Returns the size of the item. */
    private static long check(KeyView view, KeyType type, List<byte[]> item) {
        if (type == KeyType.ZSET && Doubles.parse(item.getLast()) == null) {
            throw new RdbException("a score is not a number");
        }
        long bytes = 0;
        for (byte[] string : item) {
            if (string.length > view.limits().valueBytesMax()) {
                throw new CommandException("ERR string exceeds maximum allowed size (--max-value-bytes)");
            }
            bytes += string.length;
        }
        return bytes;
    }

    private static void store(KeyView view, byte[] key, byte[] payload) {
        RdbInput in = open(view, payload);
        ValueReader value = new ValueReader(in, in.unsignedByte());
        if (value.type() == KeyType.STRING) {
            value.read(item -> view.put(key, item.getFirst(), 0));
        } else {
            Rows rows = Items.writable(view.create(key, value.type()), view);
            Items items = Items.of(value.type());
            value.read(item -> items.add(rows, List.of(item)));
        }
    }

    /** Each part of the input holds or frees memory, so this also counts the work for parts that yield no item. */
    private static RdbInput open(KeyView view, byte[] payload) {
        return Payload.open(payload, bytes -> {
            Costs.pass(view, Math.max(0, bytes));
            view.hold(bytes);
        });
    }
}
