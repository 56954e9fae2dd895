package dev.varve.systemtests.requests;

/** The rows of {@link Requests} for hashes, sets, lists and sorted sets. A delete frees the keys for the next type. */
final class CollectionRequests {

    static final String REDIS = """
            WRITE del $key $other
            WRITE hset $key $value 1
            WRITE hmset $key a 1 b 2
            WRITE hsetnx $key c 3
            WRITE hincrby $key a 1
            WRITE hincrbyfloat $key b $text
            READ hget $key a
            READ hmget $key a b
            READ hexists $key a
            READ hlen $key
            READ hstrlen $key a
            READ hgetall $key
            READ hkeys $key
            READ hvals $key
            READ hrandfield $key -3 withvalues
            READ hscan $key 0 match $text
            WRITE hsetex $key ex 9000 fields 1 d $value
            WRITE hexpire $key 9000 fields 1 a
            WRITE hpexpire $key 9000000 fields 1 b
            WRITE hexpireat $key 4000000000 fields 1 c
            WRITE hpexpireat $key 4000000000000 gt fields 1 a
            READ httl $key fields 1 a
            READ hpttl $key fields 1 a
            READ hexpiretime $key fields 1 a
            READ hpexpiretime $key fields 1 a
            WRITE hpersist $key fields 1 a
            WRITE hgetex $key ex 9000 fields 1 b
            WRITE hgetdel $key fields 1 c
            WRITE hdel $key a
            WRITE del $key $other
            WRITE sadd $key a b c $value
            WRITE smove $key $other a
            READ scard $key
            READ sismember $key a
            READ smismember $key a b
            READ smembers $key
            READ srandmember $key 2
            READ sscan $key 0
            READ sunion <$key>
            READ sinter $key $other
            READ sdiff $key $other
            READ sintercard 2 $key $other
            WRITE sunionstore $other $key $other
            WRITE sinterstore $other <$key>
            WRITE sdiffstore $other $key $other
            WRITE spop $key
            WRITE srem $key b
            WRITE del $key $other
            WRITE lpush $key $value
            WRITE rpush $key 1 2 3 4 5 6 7 8
            WRITE lpushx $key 1
            WRITE rpushx $key 1
            WRITE lset $key 0 2
            WRITE linsert $key before 5 0
            READ llen $key
            READ lindex $key 0
            READ lrange $key 0 -1
            READ lpos $key 5
            READ sort_ro $key by nosort get #
            WRITE sort $key store $other
            WRITE lmove $key $other left right
            WRITE blmove $key $other left right 0.001
            WRITE rpoplpush $key $other
            WRITE brpoplpush $key $other 0.001
            WRITE lpop $key
            WRITE rpop $key 1
            WRITE blpop $key $other 0.001
            WRITE brpop $key 0.001
            WRITE lmpop 2 $key $other left
            WRITE blmpop 0.001 2 $key $other right
            WRITE lrem $key 0 5
            WRITE ltrim $key 0 0
            WRITE del $key $other
            WRITE zadd $key 1 a 2 b 3 c 4 d
            WRITE zadd $key 5 e 6 f 7 g 8 $value
            WRITE zincrby $key 1 a
            READ zcard $key
            READ zscore $key a
            READ zmscore $key a b
            READ zrank $key b
            READ zrevrank $key b
            READ zrandmember $key 2 withscores
            READ zscan $key 0
            READ zrange $key 0 -1
            READ zrevrange $key 0 -1
            READ zrangebyscore $key -inf inf
            READ zrevrangebyscore $key inf -inf
            READ zrangebylex $key - +
            READ zrevrangebylex $key + -
            READ zcount $key 0 5
            READ zlexcount $key - +
            WRITE zrangestore $other $key 0 -1
            READ zunion 2 $key $other
            READ zinter 2 $key $other
            READ zdiff 2 $key $other
            READ zintercard 2 $key $other
            WRITE zunionstore $other 2 $key $other
            WRITE zinterstore $other 2 $key $other
            WRITE zdiffstore $other 1 $key
            WRITE zpopmin $key
            WRITE zpopmax $key 1
            WRITE bzpopmin $key $other 0.001
            WRITE bzpopmax $key 0.001
            WRITE zmpop 2 $key $other min
            WRITE bzmpop 0.001 2 $key $other max
            WRITE zrem $key d
            WRITE zremrangebyrank $other 0 0
            WRITE zremrangebyscore $key 0 1
            WRITE zremrangebylex $key - [a
            WRITE del $key $other
            WRITE geoadd $key 10 10 a 10.1 10 b
            WRITE geoadd $key 11 11 $value
            READ geopos $key a b
            READ geohash $key a b
            READ geodist $key a b km
            READ geosearch $key fromlonlat 10 10 byradius 30000 km asc withcoord
            READ georadius_ro $key 10 10 30000 km
            READ georadiusbymember_ro $key a 500 km
            WRITE georadius $key 10 10 30000 km store $other
            WRITE georadiusbymember $key a 500 km storedist $other
            WRITE geosearchstore $other $key fromlonlat 10 10 bybox 50000 50000 km
            READ dump $key
            WRITE restore $other 0 $dump replace
            WRITE restore-asking $other 0 $dump replace
            WRITE del $key $other
            """;

    private CollectionRequests() {}
}
