package dev.varve.server;

import dev.varve.redis.RedisCommand;
import dev.varve.redis.RedisCommands;
import java.util.List;
import java.util.stream.Stream;

/**
 * The commands of {@link GrowthTest}, in the order in which they run. Each begins with its complexity in Redis's
 * documentation, as a function of the size N of the collections:
 *
 * <ul>
 *   <li>{@code 1}: constant or logarithmic. Some linear commands of Redis have this mark too, since Varve promises more
 *   <li>{@code N}: linear, or N log N
 *   <li>{@code -}: constant, and the command refuses a collection
 * </ul>
 *
 * <p>{@code $mid} is N / 2, {@code $high} is 9 N / 10, and {@code $most} is N - 10. {@code $name} is the middle member
 * of {@code names}, and {@code $long} a border of 300 bytes just behind it. {@link GrowthTest#fill} describes the keys.
 */
final class GrowthRows {

    /** One command, with placeholders. */
    record Row(char complexity, String line) {

        /** Returns the name of the command in capitals, with its subcommand if it works on streams. */
        String name() {
            String[] words = line.split(" ", -1);
            return words[0].equals("XGROUP") || words[0].equals("XINFO") ? words[0] + " " + words[1] : words[0];
        }
    }

    private static final String HASHES_AND_SETS = """
            1 HSET hash f$mid 1 | 1 HMSET hash a 1 b 2 | 1 HSETNX hash c 3 | 1 HINCRBY hash a 1
            1 HINCRBYFLOAT hash b 0.5 | 1 HGET hash f$mid | 1 HMGET hash a f$mid | 1 HEXISTS hash f$mid | 1 HLEN hash
            1 HSTRLEN hash a | N HGETALL hash | N HKEYS hash | N HVALS hash | 1 HRANDFIELD hash
            1 HRANDFIELD hash 5 WITHVALUES | 1 HRANDFIELD hash -5 | 1 HSCAN hash 0 | 1 HSCAN hash 2000000000 MATCH no*
            1 HDEL hash f$mid
            1 HEXPIRE timed 1000 FIELDS 1 f$mid | 1 HPEXPIRE timed 1000 LT FIELDS 1 f1 | 1 HTTL timed FIELDS 1 f1
            1 HEXPIREAT timed 4000000000 FIELDS 1 f2 | 1 HPEXPIREAT timed 1 FIELDS 1 f3 | 1 HPTTL timed FIELDS 1 f2
            1 HEXPIRETIME timed FIELDS 1 f2 | 1 HPEXPIRETIME timed FIELDS 1 f2 | 1 HPERSIST timed FIELDS 1 f1
            1 HGETEX timed EX 50 FIELDS 1 f4 | 1 HSETEX timed EX 50 FIELDS 1 a 1 | 1 HGETDEL timed FIELDS 1 f5
            1 HLEN timed | 1 HRANDFIELD timed | 1 HSCAN timed 0 | 1 HSET timed f6 2 | N HGETALL timed
            1 SADD set a b | 1 SMOVE set few a | 1 SCARD set | 1 SISMEMBER set m$mid | 1 SMISMEMBER set a m$mid
            N SMEMBERS set | 1 SRANDMEMBER set | 1 SRANDMEMBER set 5 | 1 SRANDMEMBER set -5 | 1 SSCAN set 0 MATCH no*
            N SUNION set few | 1 SINTER set few | 1 SINTER set none | N SINTER set set | 1 SDIFF few set
            N SDIFF set few | 1 SINTERCARD 2 set few | 1 SINTERCARD 2 set set LIMIT 5 | N SUNIONSTORE out1 set few
            1 SINTERSTORE small set few | 1 SDIFFSTORE small few set | N SDIFFSTORE out2 set few | 1 SPOP set
            1 SPOP set 5 | 1 SREM set b
            """;

    private static final String LISTS = """
            1 LINDEX list $mid | 1 LSET list $mid x | 1 LRANGE list $mid $mid | N LRANGE list 0 -1 | 1 LLEN list
            1 LPUSH list a b c | 1 RPUSH list a b c | 1 LPUSHX list a | 1 RPUSHX list a | 1 LPOP list | 1 RPOP list 2
            1 LMOVE list list LEFT RIGHT | 1 BLMOVE list other LEFT RIGHT 1 | 1 RPOPLPUSH list other
            1 BRPOPLPUSH list other 1 | 1 BLPOP none list 1 | 1 BRPOP list 1 | 1 LMPOP 1 list LEFT COUNT 2
            1 BLMPOP 1 1 list RIGHT | 1 LTRIM list 2 -3 | N LPOS list x | 1 LPOS list x MAXLEN 10
            1 LINSERT list BEFORE e20 y | N LINSERT list AFTER x y | 1 LREM list 1 y | N LREM list 0 y
            1 LINDEX holes $mid | 1 LSET holes $high x | 1 LINDEX holes -$high | 1 LRANGE holes $mid $mid
            1 LREM holes 1 e21 | 1 LPUSH holes a | 1 RPOP holes | 1 LTRIM holes 2 -3 | 1 LINDEX holes $mid
            1 SORT_RO holes BY nosort LIMIT $mid 5 | N SORT_RO list ALPHA LIMIT 0 5
            1 SORT board BY nosort LIMIT $mid 5 STORE small | N SORT list ALPHA STORE out3
            """;

    private static final String SORTED_SETS = """
            1 ZADD board $mid.5 a 7.5 b | 1 ZINCRBY board $high b | 1 ZCARD board | 1 ZSCORE board m$mid
            1 ZMSCORE board a m$mid | 1 ZRANK board m$mid | 1 ZRANK board m$high WITHSCORE | 1 ZREVRANK board m$mid
            1 ZRANDMEMBER board | 1 ZRANDMEMBER board 5 WITHSCORES | 1 ZRANDMEMBER board -5 | 1 ZSCAN board 0
            1 ZRANGE board $mid $mid | 1 ZRANGE board $high $high REV | N ZRANGE board 0 -1
            1 ZREVRANGE board $mid $mid | 1 ZRANGE board 5 $most BYSCORE LIMIT $mid 5
            1 ZRANGEBYSCORE board $mid $mid | 1 ZRANGEBYSCORE board -inf +inf LIMIT $high 5
            1 ZRANGEBYSCORE board 5 $mid LIMIT $high 5 | 1 ZREVRANGEBYSCORE board $most 5 LIMIT $mid 5
            1 ZCOUNT board 5 $high | 1 ZCOUNT board -inf +inf | 1 ZLEXCOUNT names [$name + | 1 ZLEXCOUNT names - [$long
            1 ZRANGEBYLEX names [$name + LIMIT 0 5 | 1 ZRANGEBYLEX names - + LIMIT $high 5
            1 ZREVRANGEBYLEX names + - LIMIT $mid 5 | 1 ZREVRANGEBYLEX names + [$long LIMIT $high 5
            1 ZRANGESTORE small board $mid $mid | N ZRANGESTORE out4 board 0 -1 | N ZUNION 2 board few
            1 ZINTER 2 board few | 1 ZDIFF 2 few board | 1 ZINTERCARD 2 board few | N ZUNIONSTORE out5 2 board few
            1 ZINTERSTORE small 2 board few | 1 ZDIFFSTORE small 2 few board | 1 ZPOPMIN board | 1 ZPOPMAX board 3
            1 BZPOPMIN none board 1 | 1 BZPOPMAX board 1 | 1 ZMPOP 1 board MIN COUNT 2 | 1 BZMPOP 1 1 board MAX
            1 ZREM board a | 1 ZREMRANGEBYRANK board $mid $mid | 1 ZREMRANGEBYRANK board 0 3
            1 ZREMRANGEBYSCORE board $high $high | 1 ZREMRANGEBYLEX names [$name [$long | 1 ZRANK board m$most
            """;

    private static final String PLACES = """
            1 GEOADD map 10 10 a | 1 GEOPOS map a m$mid | 1 GEOHASH map a | 1 GEODIST map a m$mid
            1 GEOSEARCH map FROMMEMBER m$mid BYRADIUS 5 km | 1 GEOSEARCH map FROMLONLAT 0.1 0.1 BYBOX 5 5 km ASC
            N GEOSEARCH map FROMMEMBER a BYRADIUS 9000 km COUNT 3 | 1 GEORADIUS map 0 0 9000 km COUNT 3 ANY
            1 GEOSEARCHSTORE small map FROMMEMBER m$mid BYRADIUS 5 km | 1 GEORADIUS_RO map 0.1 0.1 5 km
            1 GEORADIUSBYMEMBER map m$mid 5 km STOREDIST small | 1 GEORADIUSBYMEMBER_RO map m$mid 5 km
            """;

    private static final String STREAMS = """
            1 XLEN stream | 1 XRANGE stream $mid + COUNT 5 | 1 XREVRANGE stream $mid - COUNT 5 | N XRANGE stream - +
            1 XREAD COUNT 5 STREAMS stream $mid | 1 XADD stream * f v | 1 XADD stream MAXLEN ~ $most * f v
            1 XREADGROUP GROUP all busy COUNT 5 STREAMS stream $mid | 1 XREADGROUP GROUP all rare STREAMS stream 0
            1 XPENDING stream all | 1 XPENDING stream all $mid + 5 | 1 XPENDING stream all - + 5 rare
            1 XINFO STREAM stream FULL | 1 XINFO STREAM stream | 1 XINFO GROUPS stream | 1 XINFO CONSUMERS stream all
            1 XINFO HELP | 1 XGROUP HELP | 1 XGROUP DELCONSUMER stream all rare
            1 XREADGROUP GROUP all busy COUNT 5 STREAMS stream > | 1 XCLAIM stream all new 0 $mid
            1 XAUTOCLAIM stream all new 0 $high COUNT 5 | 1 XACK stream all $mid | 1 XGROUP CREATE stream late $mid
            1 XGROUP SETID stream late $high | 1 XGROUP CREATECONSUMER stream all ann | 1 XINFO GROUPS stream
            1 XNACK stream all FAIL IDS 1 $high | 1 XACKDEL stream all ACKED IDS 1 $high | 1 XDELEX stream DELREF IDS 1 9
            1 XTRIM stream DELREF MINID 20 | 1 XTRIM stream ACKED MINID 25 | N XADD stream ACKED MAXLEN 5 * f v
            1 XDEL stream $mid | 1 XSETID stream 9000000000000 | 1 XTRIM stream MAXLEN $most | 1 XTRIM stream MINID 30
            1 XTRIM stream MINID ~ $mid LIMIT 100 | 1 XGROUP DESTROY stream late | N XGROUP DESTROY stream all
            """;

    private static final String STRINGS = """
            - GET hash | - STRLEN hash | - GETRANGE hash 0 1 | - SUBSTR hash 0 1 | - GETSET hash v | - GETDEL hash
            - GETEX hash | - APPEND hash v | - SETRANGE hash 0 v | - INCR hash | - DECR hash | - INCRBY hash 1
            - DECRBY hash 1 | - INCRBYFLOAT hash 1 | - SETBIT hash 0 1 | - GETBIT hash 0 | - BITCOUNT hash
            - BITPOS hash 0 | - BITOP NOT text hash | - BITFIELD hash SET u8 0 1 | - BITFIELD_RO hash GET u8 0
            - PFADD hash v | - PFCOUNT hash | - PFMERGE hash | - LCS hash hash | 1 MGET hash | 1 SETNX hash v
            1 MSETNX hash v | 1 SET out1 v | 1 SETEX out2 1000 v | 1 PSETEX out3 1000000 v | 1 MSET out4 v
            - DIGEST hash | - DELIFEQ hash v | - DELEX hash IFEQ v | - INCREX hash | - SET hash v IFNE v
            1 MSETEX 1 hash v NX EX 1000
            """;

    private static final String KEYS = """
            1 EXISTS hash | 1 TOUCH hash | 1 TYPE hash | 1 OBJECT ENCODING hash | 1 MEMORY USAGE hash
            1 EXPIRE hash 1000 | 1 PEXPIRE hash 1000000 | 1 EXPIREAT hash 4000000000 | 1 PEXPIREAT hash 4000000000000
            1 TTL hash | 1 PTTL hash | 1 EXPIRETIME hash | 1 PEXPIRETIME hash | 1 PERSIST hash | 1 KEYS *
            1 SCAN 0 COUNT 99 | 1 RANDOMKEY | 1 DBSIZE | 1 PING | 1 ECHO v | 1 TIME | 1 INFO | 1 PUBLISH hash v
            1 SPUBLISH hash v | N COPY set copy | 1 RENAME copy renamed | 1 RENAMENX renamed copy | 1 MOVE copy 1
            N DUMP hash | - RESTORE hash 0 taken | - RESTORE-ASKING hash 0 taken | 1 DELEX map
            1 DEL out5 | 1 UNLINK names | 1 ZREMRANGEBYRANK board 0 -1 | 1 LTRIM holes 1 0 | 1 FLUSHDB | 1 FLUSHALL
            """;

    private static final List<String> SUBCOMMANDS = List.of(
            "XGROUP CREATE",
            "XGROUP CREATECONSUMER",
            "XGROUP DELCONSUMER",
            "XGROUP DESTROY",
            "XGROUP SETID",
            "XINFO CONSUMERS",
            "XINFO GROUPS",
            "XINFO STREAM");

    private GrowthRows() {}

    static List<Row> all() {
        return Stream.of(HASHES_AND_SETS, LISTS, SORTED_SETS, PLACES, STREAMS, STRINGS, KEYS)
                .flatMap(text -> Stream.of(text.strip().split(" \\| |\n")))
                .map(row -> new Row(row.charAt(0), row.substring(2)))
                .toList();
    }

    /** Returns the commands on keys that have none of these rows. */
    static List<String> withoutRow(List<Row> rows) {
        return Stream.concat(RedisCommands.all().stream().map(RedisCommand::name), SUBCOMMANDS.stream())
                .filter(name -> rows.stream()
                        .noneMatch(row -> (row.line + " ").regionMatches(true, 0, name + " ", 0, name.length() + 1)))
                .toList();
    }
}
