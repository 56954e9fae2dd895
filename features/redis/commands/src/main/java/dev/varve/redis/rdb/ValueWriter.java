package dev.varve.redis.rdb;

import dev.varve.redis.streams.Stream;
import dev.varve.redis.types.ElementList;
import dev.varve.redis.types.End;
import dev.varve.redis.types.Hash;
import dev.varve.redis.types.NamedCollection;
import dev.varve.redis.types.SortedSet;
import dev.varve.sequencer.collections.HashRows;
import dev.varve.sequencer.collections.HashRows.Deadline;
import dev.varve.sequencer.operations.Rows;
import java.util.function.LongConsumer;

/** Writes the dump of one value, with the oldest version that has its encoding. So older servers can read it too. */
public final class ValueWriter {

    private final LongConsumer memory;
    private final RdbOutput out;

    /** @param memory see {@link RdbOutput} */
    public ValueWriter(LongConsumer memory) {
        this.memory = memory;
        this.out = new RdbOutput(memory);
    }

    public byte[] dump(byte[] string) {
        return dump(Encoding.STRING, () -> out.string(string));
    }

    public byte[] dump(Rows rows) {
        return switch (rows.type()) {
            case LIST -> dump(Encoding.LIST, () -> list(new ElementList(rows)));
            case SET -> dump(Encoding.SET, () -> members(NamedCollection.of(rows)));
            case ZSET -> dump(Encoding.ZSET, () -> members(NamedCollection.of(rows)));
            case HASH -> {
                Hash hash = new Hash(rows);
                long earliest = rows instanceof HashRows ? earliestMillis(hash) : Long.MAX_VALUE;
                yield earliest == Long.MAX_VALUE
                        ? dump(Encoding.HASH, () -> members(hash))
                        : dump(Encoding.EXPIRING_HASH, () -> expiringHash(hash, earliest));
            }
            case STREAM -> {
                Stream stream = new Stream(rows);
                Encoding encoding = StreamWriter.encoding(stream);
                yield dump(encoding, () -> new StreamWriter(out, memory).write(stream, encoding));
            }
            case STRING -> throw new IllegalArgumentException("a string has no rows");
        };
    }

    private byte[] dump(Encoding encoding, Runnable contents) {
        out.unsignedByte(encoding.number);
        contents.run();
        return Payload.seal(out, encoding.version);
    }

    private void list(ElementList list) {
        out.length(list.size());
        list.visit(End.FIRST, 0, list.size(), row -> {
            out.string(row.value());
            return true;
        });
    }

    private static long earliestMillis(Hash hash) {
        long[] earliest = {Long.MAX_VALUE};
        hash.forEach(row -> {
            Deadline deadline = hash.deadline(hash.name(row));
            earliest[0] = Math.min(earliest[0], deadline == null ? Long.MAX_VALUE : deadline.wallMillis());
            return true;
        });
        return earliest[0];
    }

    private void expiringHash(Hash hash, long earliestMillis) {
        out.littleEndian(earliestMillis, Long.BYTES);
        out.length(hash.size());
        hash.forEach(row -> {
            Deadline deadline = hash.deadline(hash.name(row));
            out.length(deadline == null ? 0 : deadline.wallMillis() - earliestMillis + 1);
            out.string(hash.name(row));
            out.string(Hash.value(row));
            return true;
        });
    }

    private void members(NamedCollection members) {
        out.length(members.size());
        members.forEach(row -> {
            out.string(members.name(row));
            if (members instanceof Hash) {
                out.string(Hash.value(row));
            } else if (members instanceof SortedSet) {
                out.littleEndian(Double.doubleToLongBits(SortedSet.score(row)), Long.BYTES);
            }
            return true;
        });
    }
}
