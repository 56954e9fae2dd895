package dev.varve.systemtests.requests;

import dev.varve.systemtests.requests.Row.Need;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The most expensive legal form of each row of {@link Requests}, on a server whose values and batches are limited to
 * {@link #VALUE_BYTES_MAX} and {@link #BATCH_BYTES_MAX}. Most rows only need large input and large data for that. The
 * others have a form of their own here.
 */
final class CostlyRequests {

    static final int VALUE_BYTES_MAX = 256 << 10;
    static final int BATCH_BYTES_MAX = 1 << 20;

    /** The members of a collection, and the repetitions of a group of arguments. */
    static final int MEMBERS = 2_000;

    private static final int RIGHTS = 100;
    private static final int RANGES_MAX = 1_000;

    static final String PREFIX = "greedy/";
    static final String KEY = PREFIX + "key";
    static final String OTHER = PREFIX + "second";
    static final String LARGE = "1".repeat(VALUE_BYTES_MAX - 6_000);

    /** Names that begin with this take long to compare with {@link #PATTERN}. */
    static final String NAME = "a".repeat(80);

    private static final String PATTERN = "*" + "a*".repeat(30) + "[" + "b".repeat(3_900) + "]";
    private static final List<String> ENTRIES = Requests.entries();
    private static final String ENDLESS = "repeat(type)(1)until(false)";

    /**
     * Each line has a count, and one or more requests. The count says how often a group in {@code <>} is repeated, or
     * else how often the whole line is sent. {@code $text} is a slow pattern, {@code $count} the count. A line replaces
     * the rows with the command or route of its last request.
     */
    private static final String FORMS = """
            1 eval $endless 1 $key
            1 eval $endless 0
            1 multi ; eval return(string.rep('x',900000)) 0 ; eval $endless 0 ; exec
            1 eval repeat(redis.call)('get',KEYS[1])until(false) 1 $key
            1 eval return(string.len(string.rep('x',8000000))) 0
            1 eval_ro $endless 1 $key
            1 script load $endless ; evalsha $endlessSha 1 $key
            1 script load $endless ; evalsha_ro $endlessSha 1 $key
            1 script load return[[$value]]
            1 fcall spinWriting 1 $key
            1 fcall_ro spin 1 $key
            500 multi ; <incr $other ;> exec
            1 config get $short
            500 command info <set>
            1 append $key 1
            1 keys $text
            1 scan 0 match $text count 100000
            16 get $key
            16 mget <$key>
            16 GET /v1/key?key=$key
            16 GET /read?key=$key
            64 pfcount <$key>
            3 pfmerge $other <$key>
            3 bitop xor $other <$key>
            3 bitop one $other <$key>
            16 digest $key
            2000 msetex $count <$key 1> ex 9000
            1 setrange $key 1000 $value
            1 setbit $key 2000000 1
            1 lcs $other $other
            1 hrandfield $key -20000 withvalues
            1 hscan $key 0 match $text count 100000
            2000 hset $key <$key $value>
            2000 hmset $key <$key $value>
            2000 hmget $key <$key>
            2000 hdel $key <$key>
            2000 hsetex $key ex 9000 fields $count <$key 1>
            2000 hexpire $key 9000 fields $count <$key>
            2000 hgetex $key ex 9000 fields $count <$key>
            2000 hgetdel $key fields $count <$key>
            2000 sadd $key <$key>
            2000 smismember $key <$key>
            2000 srem $key <$key>
            1 srandmember $key -20000
            1 spop $key 2000
            1 sscan $key 0 match $text count 100000
            64 sunion <$key>
            64 sinter <$key>
            64 sdiff $other <$key>
            64 sintercard $count <$key>
            16 sunionstore $other <$key>
            16 sinterstore $other <$key>
            2000 lpush $key <$value>
            2000 rpush $key <$value>
            2000 lpushx $key <$value>
            2000 rpushx $key <$value>
            1 lset $key 1000 $value
            1 linsert $key before absent $value
            1 lpos $key absent count 0
            1 lrem $key 0 absent
            1 lpop $key 2000
            1 rpop $key 2000
            1 lmpop 1 $key left count 2000
            1 sort_ro $key alpha get # get #
            1 sort $key alpha store $other
            2000 blpop <$key> 1
            2000 brpop <$key> 1
            2000 blmpop 1 $count <$key> left
            2000 bzpopmin <$key> 1
            2000 bzpopmax <$key> 1
            2000 bzmpop 1 $count <$key> min
            2000 zadd $key <1 $key>
            2000 zmscore $key <$key>
            2000 zrem $key <$key>
            1 zrank $key $last
            1 zrevrank $key $first
            1 zrandmember $key -20000 withscores
            1 zscan $key 0 match $text count 100000
            64 zunion $count <$key>
            64 zinter $count <$key>
            64 zdiff $count <$key>
            64 zintercard $count <$key>
            16 zunionstore $other $count <$key>
            16 zinterstore $other $count <$key>
            1 zpopmin $key 2000
            1 zpopmax $key 2000
            1 zmpop 1 $key min count 2000
            1 zremrangebyrank $key 0 -1
            1 zremrangebylex $key - +
            2000 geoadd $key <10 10 $key>
            2000 geopos $key <$key>
            2000 geohash $key <$key>
            1 georadiusbymember $key $first 1 km storedist $other
            1 georadiusbymember_ro $key $first 1 km asc withcoord withdist
            1 xread count 2000 streams $key 0
            1 xread block 1000 streams $key $
            1 xreadgroup group 1 ann streams $key 0
            1 xautoclaim $key 1 bob 0 0 count 2000
            2000 xnack $key 1 fail ids $count <1-1> force
            2000 xackdel $key 1 acked ids $count <1-1>
            2000 xdelex $key delref ids $count <1-1>
            1 spublish $key $value
            1 pubsub channels $text
            1 pubsub shardchannels $text
            2000 unsubscribe <$key>
            2000 sunsubscribe <$key>
            2000 punsubscribe <$key>
            1 psubscribe $text greedy/*
            """;

    /** What {@link #KEY} and {@link #OTHER} hold before a form is sent. */
    enum Data {
        NOTHING,
        STRING,
        HASH,
        SET,
        LIST,
        SORTED_SET,
        STREAM,
        HYPER_LOG_LOG;

        private static final List<String> ON_STRINGS = List.of(
                "lcs",
                "hello",
                "set",
                "setex",
                "setnx",
                "setrange",
                "setbit",
                "strlen",
                "substr",
                "subscribe",
                "ssubscribe",
                "spublish");

        static Data of(Row row) {
            String name = row.line().split(" ", 2)[0];
            if (row.isFor("GET /v1/items")) {
                return HASH;
            } else if (!row.has("$key") || name.matches("b[lrz]m?pop(m..)?|pf.*")) {
                return name.startsWith("pf") ? HYPER_LOG_LOG : NOTHING;
            } else if (!row.isRedis() || ON_STRINGS.contains(name)) {
                return STRING;
            } else if (name.matches("b?[lr](push|pop|move|mpop).*|l.*|sort.*")) {
                return LIST;
            } else if (name.startsWith("geo") || name.equals("dump")) {
                return SORTED_SET;
            }
            return switch (name.charAt(0)) {
                case 'h' -> HASH;
                case 's' -> SET;
                case 'z' -> SORTED_SET;
                case 'x' -> STREAM;
                default -> STRING;
            };
        }

        /** Returns the commands that give a free key these data. */
        List<List<String>> commands(String key) {
            return switch (this) {
                case NOTHING -> List.of();
                case STRING -> List.of(List.of("SET", key, key.equals(KEY) ? LARGE : "1".repeat(15)));
                case HASH -> List.of(withMembers("HSET", key, "1"));
                case SET -> List.of(withMembers("SADD", key, ""));
                case LIST -> List.of(withMembers("RPUSH", key, ""));
                case SORTED_SET -> List.of(withMembers("ZADD", key, "1"));
                case HYPER_LOG_LOG -> List.of(withMembers("PFADD", key, ""));
                case STREAM ->
                    Stream.concat(
                                    IntStream.rangeClosed(1, MEMBERS)
                                            .mapToObj(i -> List.of("XADD", key, "1-" + i, "f", member(i))),
                                    Stream.of(
                                            List.of("XGROUP", "CREATE", key, "1", "0"),
                                            List.of("XREADGROUP", "GROUP", "1", "ann", "STREAMS", key, ">")))
                            .toList();
            };
        }

        private List<String> withMembers(String command, String key, String partner) {
            List<String> words = new ArrayList<>(List.of(command, key));
            for (int i = 0; i < MEMBERS; i++) {
                words.addAll(
                        this == HASH
                                ? List.of(member(i), partner)
                                : this == SORTED_SET ? List.of(partner, member(i)) : List.of(member(i)));
            }
            return words;
        }
    }

    /** What one connection sends. */
    record Form(Row row, List<Row> requests, Input input) {

        Data data() {
            return Data.of(requests.stream()
                    .filter(request -> request.has("$key"))
                    .findFirst()
                    .orElse(row));
        }

        List<byte[]> bytes(String secret) {
            return requests.stream()
                    .flatMap(request -> request.bytes(input, secret).stream())
                    .toList();
        }

        @Override
        public String toString() {
            String all = requests.stream().distinct().map(Row::toString).collect(Collectors.joining(" ; "));
            return all.substring(0, Math.min(120, all.length()));
        }
    }

    private CostlyRequests() {}

    /** The name of a member, and of one of many keys. */
    static String member(int number) {
        return PREFIX + NAME + (10_000 + number);
    }

    /** Returns the forms of all routes and commands. Fails if an entry of the server's tables has no row. */
    static List<Form> all() {

        List<Form> own = FORMS.lines().map(CostlyRequests::parse).toList();
        Set<String> replaced = own.stream().map(form -> entry(form.row)).collect(Collectors.toSet());
        Stream<Form> others = Requests.all().stream()
                .distinct()
                .filter(row -> !replaced.contains(entry(row)))
                .map(row -> new Form(row, List.of(row), input(row, repeats(row), "1")));
        return Stream.concat(own.stream(), others).toList();
    }

    private static int repeats(Row row) {
        if (!row.has("<")) {
            return 1;
        }
        return row.isFor("PUT /v1/users/{id}") ? RIGHTS : row.has("\"ranges\":[<") ? RANGES_MAX : MEMBERS;
    }

    /** Returns the entry of the server's tables that a row is for. */
    private static String entry(Row row) {
        return ENTRIES.stream()
                .filter(row::isFor)
                .reduce((shorter, longer) -> longer)
                .orElseThrow();
    }

    private static Form parse(String line) {
        String[] parts = line.split(" ", 2);
        int count = Integer.parseInt(parts[0]);
        String words = parts[1].replace("$count", parts[0])
                .replace("$endlessSha", Row.sha(ENDLESS))
                .replace("$endless", ENDLESS)
                .replace("$short", PATTERN.substring(0, 1000) + "]")
                .replace("$first", member(0))
                .replace("$last", member(MEMBERS - 1));
        int from = words.indexOf('<');
        int to = words.indexOf(";>");
        String sequence = from < 0
                ? (words + " ; ").repeat(count)
                : to < 0
                        ? words
                        : words.substring(0, from)
                                + (words.substring(from + 1, to) + "; ").repeat(count)
                                + words.substring(to + 3);
        List<Row> requests = Arrays.stream(sequence.split(" ; "))
                .map(request -> new Row(Need.WRITE, request, request.startsWith("GET ") ? "" : null))
                .toList();
        Row last = requests.getLast();

        return new Form(last, requests, input(last, count, PATTERN));
    }

    /** A group that is repeated often has distinct keys and short values. Otherwise it names the large key again. */
    private static Input input(Row row, int count, String text) {
        boolean many = row.has("<") && count == MEMBERS;
        boolean sameKey = !many || Data.of(row) == Data.HYPER_LOG_LOG;
        return new Input(
                i -> sameKey || (i == 0 && Data.of(row) != Data.NOTHING) ? KEY : member(i),
                OTHER,
                PREFIX,
                row.repeats("$value") || isMember(row) ? "1".repeat(100) : LARGE,
                text,
                count);
    }

    private static boolean isMember(Row row) {
        return row.isFor("zadd") || row.isFor("geoadd") || row.isFor("sadd");
    }
}
