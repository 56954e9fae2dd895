package dev.varve.redis.rdb;

import static dev.varve.redis.rdb.Elements.Form.INTSET;
import static dev.varve.redis.rdb.Elements.Form.LISTPACK;
import static dev.varve.redis.rdb.Elements.Form.ZIPLIST;
import static dev.varve.redis.rdb.Elements.Form.ZIPMAP;
import static dev.varve.redis.rdb.RdbException.require;
import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Numbers;
import java.util.List;
import java.util.function.Consumer;

/**
 * Reads one value as the items that {@code dev.varve.redis.Items} describes. A string is one item. Scores are passed on
 * unchecked.
 */
public final class ValueReader {

    private static final int NODE_OF_ONE_ELEMENT = 1;
    private static final int NODE_OF_LISTPACK = 2;

    private final RdbInput in;
    private final Encoding encoding;

    /**
     * @param number the byte that names the encoding. In a file, the key stands between that byte and the value
     * @throws RdbException if Varve has no such type
     */
    public ValueReader(RdbInput in, int number) {
        this.in = in;
        this.encoding = Encoding.of(number, in.isOfValkey());
    }

    public KeyType type() {
        return encoding.type;
    }

    /**
     * Passes on the items.
     *
     * @throws RdbException at the first flaw, after the items before it
     */
    public void read(Consumer<List<byte[]>> items) {
        in.briefly(() -> {
            switch (encoding) {
                case STRING -> items.accept(List.of(in.string()));
                case LIST, SET -> in.repeat(() -> items.accept(List.of(in.string())));
                case HASH -> in.repeat(() -> items.accept(List.of(in.string(), in.string())));
                case ZSET -> in.repeat(() -> items.accept(List.of(in.string(), binaryScore())));
                case ZSET_OF_TEXTS -> in.repeat(() -> items.accept(List.of(in.string(), textScore())));
                case HASH_ZIPMAP -> unpack(ZIPMAP, items);
                case SET_INTSET -> unpack(INTSET, items);
                case LIST_ZIPLIST, ZSET_ZIPLIST, HASH_ZIPLIST -> unpack(ZIPLIST, items);
                case HASH_LISTPACK, ZSET_LISTPACK, SET_LISTPACK -> unpack(LISTPACK, items);
                case LIST_OF_ZIPLISTS -> in.repeat(() -> unpack(ZIPLIST, items));
                case LIST_OF_LISTPACKS -> in.repeat(() -> nodeOfList(items));
                case EXPIRING_HASH -> expiringHash(items);
                case EXPIRING_HASH_LISTPACK -> expiringListpack(items);
                case EXPIRING_HASH_OF_VALKEY ->
                    in.repeat(() -> items.accept(field(in.string(), in.string(), in.littleEndian(Long.BYTES))));
                case STREAM,
                        STREAM_WITH_COUNTERS,
                        STREAM_WITH_ACTIVE_TIMES,
                        STREAM_WITH_PRODUCERS,
                        STREAM_WITH_RELEASED_ENTRIES -> new StreamReader(in, encoding, items).read();
            }
        });
    }

    private void unpack(Elements.Form form, Consumer<List<byte[]>> items) {
        boolean inPairs = type() == KeyType.HASH || type() == KeyType.ZSET;
        for (Elements elements = new Elements(form, in.string()); elements.hasNext(); ) {
            items.accept(inPairs ? List.of(elements.next(), elements.next()) : List.of(elements.next()));
        }
    }

    private void nodeOfList(Consumer<List<byte[]>> items) {
        long kind = in.length();
        require(kind == NODE_OF_ONE_ELEMENT || kind == NODE_OF_LISTPACK, "a node of a list has an unknown form");
        if (kind == NODE_OF_LISTPACK) {
            unpack(LISTPACK, items);
        } else {
            items.accept(List.of(in.string()));
        }
    }

    private byte[] binaryScore() {
        return Double.toString(Double.longBitsToDouble(in.littleEndian(Long.BYTES)))
                .getBytes(US_ASCII);
    }

    private byte[] textScore() {
        int length = in.unsignedByte();
        return length < 253
                ? in.bytes(length)
                : List.of("nan", "inf", "-inf").get(length - 253).getBytes(US_ASCII);
    }

    /** Each field begins with 0, or with 1 more than the distance of its deadline from the earliest one. */
    private void expiringHash(Consumer<List<byte[]>> items) {
        long earliestMillis = in.littleEndian(Long.BYTES);
        in.repeat(() -> {
            long distance = in.length();
            items.accept(field(in.string(), in.string(), distance == 0 ? 0 : earliestMillis + distance - 1));
        });
    }

    private void expiringListpack(Consumer<List<byte[]>> items) {
        in.littleEndian(Long.BYTES); // The earliest deadline.
        for (Elements elements = new Elements(LISTPACK, in.string()); elements.hasNext(); ) {
            items.accept(field(elements.next(), elements.next(), elements.nextNumber()));
        }
    }

    /** For a field without a deadline, Redis has 0 and Valkey -1. */
    private static List<byte[]> field(byte[] name, byte[] value, long deadlineMillis) {
        require(deadlineMillis >= -1, "the deadline of a field is negative");
        return deadlineMillis <= 0 ? List.of(name, value) : List.of(name, value, Numbers.text(deadlineMillis));
    }
}
