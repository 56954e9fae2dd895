package dev.varve.redis.rdb;

import dev.varve.sequencer.operations.KeyType;

/** What the first byte of a value says. */
enum Encoding {
    STRING(0, KeyType.STRING, 6),
    LIST(1, KeyType.LIST, 6),
    SET(2, KeyType.SET, 6),
    ZSET_OF_TEXTS(3, KeyType.ZSET, 6),
    HASH(4, KeyType.HASH, 6),
    ZSET(5, KeyType.ZSET, 8),
    HASH_ZIPMAP(9, KeyType.HASH, 6),
    LIST_ZIPLIST(10, KeyType.LIST, 6),
    SET_INTSET(11, KeyType.SET, 6),
    ZSET_ZIPLIST(12, KeyType.ZSET, 6),
    HASH_ZIPLIST(13, KeyType.HASH, 6),
    LIST_OF_ZIPLISTS(14, KeyType.LIST, 7),
    STREAM(15, KeyType.STREAM, 9),
    HASH_LISTPACK(16, KeyType.HASH, 10),
    ZSET_LISTPACK(17, KeyType.ZSET, 10),
    LIST_OF_LISTPACKS(18, KeyType.LIST, 10),
    STREAM_WITH_COUNTERS(19, KeyType.STREAM, 10),
    SET_LISTPACK(20, KeyType.SET, 11),
    STREAM_WITH_ACTIVE_TIMES(21, KeyType.STREAM, 11),
    EXPIRING_HASH_OF_VALKEY(22, KeyType.HASH, RdbVersions.OF_VALKEY_9),
    EXPIRING_HASH(24, KeyType.HASH, 12),
    EXPIRING_HASH_LISTPACK(25, KeyType.HASH, 12),
    STREAM_WITH_PRODUCERS(26, KeyType.STREAM, 13),
    STREAM_WITH_RELEASED_ENTRIES(27, KeyType.STREAM, 14);

    // Types that Varve lacks.
    static final int MODULE = 7;
    static final int ARRAY = 28;

    final int number;
    final KeyType type;

    /** The first version of the format that has it; 6 is that of Redis 2.8. */
    final int version;

    Encoding(int number, KeyType type, int version) {
        this.number = number;
        this.type = type;
        this.version = version;
    }

    /** Redis and Valkey give different meanings to the numbers that they have added since version 11. */
    static Encoding of(int number, boolean isOfValkey) {
        for (Encoding encoding : values()) {
            if (encoding.number == number
                    && (encoding.version <= 11 || isOfValkey == (encoding.version >= RdbVersions.OF_VALKEY_9))) {
                return encoding;
            }
        }
        if (number == 6 || number == MODULE) {
            throw new RdbException("the value belongs to a module, and Varve has no modules");
        }
        throw new RdbException(
                number == ARRAY && !isOfValkey
                        ? "the value is an array, and Varve has no arrays"
                        : "Varve has no type with the number " + number);
    }

    boolean includes(Encoding earlier) {
        return number >= earlier.number;
    }
}
