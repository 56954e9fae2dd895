package dev.varve.systemtests.requests;

/** The rows of {@link Requests} for streams, bits and HyperLogLogs. */
final class StreamRequests {

    /** A delete frees the keys for the next type. */
    static final String REDIS = """
            WRITE del $key $other
            WRITE pfadd $key <$value>
            READ pfcount <$key>
            WRITE pfmerge $other <$key>
            WRITE setbit $key 32000000 1
            READ getbit $key 0
            READ bitcount $key
            READ bitpos $key 0
            WRITE bitfield $key <incrby u8 0 1>
            READ bitfield_ro $key <get u8 0>
            READ lcs $key $other
            WRITE bitop xor $other <$key>
            WRITE bitop one $other <$key>
            WRITE del $key $other
            WRITE xadd $key maxlen ~ 100 * <field $value>
            LOGIN xgroup help
            WRITE xgroup create $key $text 0
            READ xlen $key
            READ xrange $key - +
            READ xrevrange $key + -
            READ xread streams $key 0
            WRITE xreadgroup group 1 $text streams $key >
            READ xpending $key 1 - + 1000000
            WRITE xclaim $key 1 $text 0 <1-1>
            WRITE xautoclaim $key 1 $text 0 0
            READ xinfo stream $key full count 0
            READ xinfo groups $key
            READ xinfo consumers $key 1
            LOGIN xinfo help
            WRITE xnack $key 1 fail ids $count <1-1> force
            WRITE xackdel $key 1 acked ids $count <1-1>
            WRITE xdelex $key delref ids $count <1-1>
            WRITE xtrim $key acked maxlen 0
            WRITE xack $key 1 <1-1>
            WRITE xgroup setid $key 1 0
            WRITE xgroup createconsumer $key 1 ann
            WRITE xgroup delconsumer $key 1 ann
            WRITE xgroup destroy $key 1
            WRITE xsetid $key $text
            WRITE xdel $key <1-1>
            WRITE xtrim $key maxlen 0
            WRITE del $key
            """;

    private StreamRequests() {}
}
