package dev.varve.sequencer.events;

import java.util.Locale;

/** A keyspace event of Redis, with the letter of its class. */
public enum KeyEvent {
    DEL('g'),
    EXPIRE('g'),
    PERSIST('g'),
    RENAME_FROM('g'),
    RENAME_TO('g'),
    MOVE_FROM('g'),
    MOVE_TO('g'),
    COPY_TO('g'),
    RESTORE('g'),
    SET('$'),
    SETRANGE('$'),
    APPEND('$'),
    INCRBY('$'),
    INCRBYFLOAT('$'),
    SETBIT('$'),
    PFADD('$'),
    LPUSH('l'),
    RPUSH('l'),
    LINSERT('l'),
    LSET('l'),
    SORTSTORE('l'),
    LPOP('l', true),
    RPOP('l', true),
    LREM('l', true),
    LTRIM('l', true),
    SADD('s'),
    SINTERSTORE('s'),
    SUNIONSTORE('s'),
    SDIFFSTORE('s'),
    SREM('s', true),
    SPOP('s', true),
    HSET('h'),
    HINCRBY('h'),
    HINCRBYFLOAT('h'),
    HEXPIRE('h'),
    HPERSIST('h'),
    HDEL('h', true),
    HEXPIRED('h', true),
    ZADD('z'),
    ZINCR('z'),
    ZINTERSTORE('z'),
    ZUNIONSTORE('z'),
    ZDIFFSTORE('z'),
    ZRANGESTORE('z'),
    GEOSEARCHSTORE('z'),
    GEORADIUSSTORE('z'),
    ZREM('z', true),
    ZPOPMIN('z', true),
    ZPOPMAX('z', true),
    ZREMRANGEBYRANK('z', true),
    ZREMRANGEBYSCORE('z', true),
    ZREMRANGEBYLEX('z', true),
    XADD('t'),
    XDEL('t'),
    XTRIM('t'),
    XSETID('t'),
    XGROUP_CREATE('t'),
    XGROUP_DESTROY('t'),
    XGROUP_SETID('t'),
    XGROUP_CREATECONSUMER('t'),
    XGROUP_DELCONSUMER('t'),
    EXPIRED('x'),
    EVICTED('e'),
    NEW('n'),
    /** The basic event {@code del} for the source of {@code RENAME} and {@code MOVE}. It has no class. */
    DEL_OF_SOURCE(' ');

    final char letter;
    private final boolean removes;

    KeyEvent(char letter) {
        this(letter, false);
    }

    KeyEvent(char letter, boolean removes) {
        this.letter = letter;
        this.removes = removes;
    }

    /** Returns whether the event removes members. {@link #DEL} follows it if none is left. */
    public boolean removes() {
        return removes;
    }

    /** Returns the name that subscribers get. */
    public String text() {
        return this == DEL_OF_SOURCE ? "del" : name().toLowerCase(Locale.ROOT).replace("xgroup_", "xgroup-");
    }
}
