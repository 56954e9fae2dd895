package dev.varve.systemtests.requests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redisserver.resp.RedisTable;
import dev.varve.server.RouteTable;
import dev.varve.systemtests.requests.Division.Sending;
import dev.varve.systemtests.requests.Row.Need;
import dev.varve.testkit.Seeds;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** At least one request for each route and each Redis command. See {@link Input} for the placeholders. */
final class Requests {

    /** Each line has the right that the command needs, and its words. */
    private static final String REDIS = """
            NOTHING auth $text
            NOTHING quit
            NOTHING reset
            LOGIN hello 2 setname $text
            LOGIN ping $value
            LOGIN echo $value
            LOGIN select 0
            LOGIN readonly
            LOGIN readwrite
            LOGIN client id
            LOGIN client getname
            LOGIN client setname $text
            LOGIN client setinfo lib-name $text
            LOGIN client info
            LOGIN client list
            LOGIN client kill addr $text
            LOGIN client unblock 0
            LOGIN client reply on
            LOGIN client no-evict on
            LOGIN client no-touch on
            LOGIN client capa <$text>
            LOGIN client tracking on optin
            LOGIN client caching yes
            LOGIN client trackinginfo
            LOGIN client getredir
            LOGIN client tracking off
            LOGIN command
            LOGIN command count
            LOGIN command docs <$text>
            LOGIN command info <set>
            LOGIN command getkeys mget <$key>
            LOGIN config get <$text>
            ADMIN config set notify-keyspace-events $text
            LOGIN info
            LOGIN info <$text>
            LOGIN time
            LOGIN role
            LOGIN wait 0 1
            MONITOR lastsave
            MONITOR slowlog get 256
            MONITOR slowlog len
            ADMIN slowlog reset
            LOGIN slowlog help
            LOGIN waitaof 1 0 1
            ADMIN monitor
            ADMIN save
            ADMIN bgsave
            ADMIN bgrewriteaof
            MONITOR latency latest
            MONITOR latency history command
            MONITOR latency histogram <$text>
            MONITOR latency graph $text
            MONITOR latency doctor
            ADMIN latency reset <$text>
            LOGIN latency help
            MONITOR memory stats
            MONITOR memory doctor
            MONITOR memory malloc-stats
            MONITOR memory purge
            LOGIN command list
            LOGIN command list filterby pattern $text
            LOGIN command getkeysandflags mget <$key>
            LOGIN acl whoami
            LOGIN acl cat read
            ADMIN acl users
            ADMIN acl list
            ADMIN acl getuser $text
            LOGIN acl setuser $text
            LOGIN acl deluser $text
            LOGIN acl genpass
            LOGIN acl dryrun $text ping
            LOGIN acl load
            LOGIN acl save
            LOGIN acl log
            LOGIN module list
            LOGIN acl help
            LOGIN client help
            LOGIN command help
            LOGIN config help
            LOGIN memory help
            LOGIN module help
            ADMIN config resetstat
            LOGIN sentinel get-master-addr-by-name $text
            LOGIN sentinel master varve
            LOGIN sentinel masters
            LOGIN sentinel sentinels varve
            LOGIN sentinel replicas varve
            LOGIN sentinel slaves varve
            LOGIN sentinel myid
            LOGIN sentinel help
            LOGIN cluster info
            LOGIN cluster myid
            LOGIN cluster myshardid
            LOGIN cluster nodes
            LOGIN cluster slots
            LOGIN cluster shards
            LOGIN cluster keyslot $text
            LOGIN cluster help
            LOGIN asking
            LOGIN multi
            LOGIN exec
            LOGIN discard
            LOGIN unwatch
            LOGIN script load $text
            LOGIN script exists <$text>
            LOGIN script kill
            LOGIN script help
            WRITE fcall set 1 $key $value
            READ fcall get 1 $key
            READ fcall_ro get 1 $key
            LOGIN function list libraryname $text
            ADMIN function list withcode
            LOGIN function stats
            LOGIN function kill
            LOGIN function help
            ADMIN function dump
            ADMIN function restore $text
            ADMIN function load $text
            ADMIN function load replace $library
            ADMIN function delete $text
            ADMIN function flush
            LOGIN keys $prefix*
            LOGIN keys *
            LOGIN scan 0 match $prefix* count 100000
            LOGIN scan 0 count 100000
            LOGIN randomkey
            LOGIN dbsize
            READ memory usage $key
            READ object encoding $key
            READ object refcount $key
            READ object idletime $key
            READ object freq $key
            LOGIN object help
            READ exists <$key>
            READ touch <$key>
            READ type $key
            READ ttl $key
            READ pttl $key
            READ expiretime $key
            READ pexpiretime $key
            READ get $key
            READ getex $key
            READ mget <$key>
            READ strlen $key
            READ digest $key
            READ getrange $key 0 -1
            READ substr $key 0 -1
            READ watch <$key>
            WRITE expire $key 100000
            WRITE pexpire $key 100000000
            WRITE expireat $key 9999999999
            WRITE pexpireat $key 9999999999000
            WRITE persist $key
            WRITE getex $key ex 100000
            WRITE incr $key
            WRITE decr $key
            WRITE incrby $key $text
            WRITE decrby $key $text
            WRITE incrbyfloat $key $text
            WRITE increx $key byfloat $text ubound $text ex 100000
            WRITE eval $script 1 $key $value
            WRITE evalsha $sha 1 $key $value
            WRITE eval return(redis.call('set',ARGV[1],1)) 0 $key
            READ eval_ro $script 1 $key
            READ eval_ro return(redis.call('get',ARGV[1])) 0 $key
            READ evalsha_ro $sha 1 $key
            WRITE setnx $key $value
            WRITE msetnx <$key $value>
            WRITE set $key $value ifeq $value
            WRITE set $key $value ifne $value
            WRITE append $key $value
            WRITE setrange $key 4000000 $value
            WRITE copy $key $other replace
            WRITE renamenx $key $other
            WRITE rename $key $other
            WRITE set $key $value
            WRITE set $key $value xx get keepttl
            WRITE setex $key 100000 $value
            WRITE psetex $key 100000000 $value
            WRITE getset $key $value
            WRITE getdel $key
            WRITE delifeq $key $value
            WRITE delex $key ifne $value
            WRITE msetex $count <$key $value> ex 100000
            WRITE mset <$key $value>
            WRITE del <$key>
            WRITE unlink <$key>
            ADMIN script flush
            ALL_KEYS move $key 1
            ALL_KEYS flushdb
            ALL_KEYS flushall
            """;

    /** Each line has the right, method and target, and perhaps a body. {@code GET} stands for {@code HEAD} too. */
    private static final String HTTP = """
            NOTHING GET /
            NOTHING GET /openapi.json
            NOTHING GET /openapi/keys.json
            NOTHING GET /livez
            NOTHING GET /readyz
            LOGIN GET /v1/whoami
            LOGIN GET /v1/resp
            MONITOR GET /metrics
            MONITOR GET /v1/cluster
            MONITOR GET /v1/cluster/digests
            MONITOR GET /v1/shards
            MONITOR GET /v1/admin/damage
            MONITOR GET /v1/admin/history?nodes=all&period=1d&after=$text
            MONITOR GET /v1/admin/slow?nodes=all
            MONITOR GET /v1/admin/top?nodes=all
            MONITOR_AND_READ GET /v1/admin/usage?prefix=$prefix&separator=$text&nodes=all
            BACKUP GET /v1/admin/usage
            MONITOR GET /v1/admin/findings?nodes=all
            MONITOR GET /v1/admin/events?limit=1000
            WRITE POST /v1/admin/events/restores?prefix=$prefix&to=2026-01-01T00:00:00Z
            BACKUP POST /v1/backup/holds
            BACKUP GET /v1/backup/holds/$text/$text
            BACKUP PUT /v1/backup/holds/$text
            BACKUP DELETE /v1/backup/holds/$text
            BACKUP GET /v1/backup/log?from=0
            BACKUP PUT /v1/backup/status {"backup":"$text"}
            MONITOR GET /v1/backup/status
            ADMIN DELETE /v1/backup/status?repository=$text
            ADMIN POST /v1/cluster/members?id=$text
            ADMIN POST /v1/cluster/members/$text/promote
            ADMIN DELETE /v1/cluster/members?id=$text
            ADMIN POST /v1/cluster/transfer-leadership?to=$text
            ADMIN POST /v1/cluster/compare
            ADMIN POST /v1/shards/enable?replicas=$text
            ADMIN POST /v1/shards/split?key=$key&shard=$text
            ADMIN POST /v1/shards/merge?shard=$text&with=$text
            ADMIN POST /v1/shards/move?shard=$text&from=$text&to=$text
            ADMIN POST /v1/shards/recover?shard=$text&from=$text
            ADMIN POST /v1/shards/restore?shard=$text&from=$text
            ADMIN POST /v1/shards/cancel?job=$text
            ADMIN POST /v1/shards/balancer?rest=$text
            ADMIN PUT /v1/shards/drained?id=$text
            ADMIN DELETE /v1/shards/drained?id=$text
            ADMIN PUT /v1/shards/kept?prefix=$prefix
            ADMIN DELETE /v1/shards/kept?prefix=$prefix
            MONITOR GET /v1/quotas
            ADMIN PUT /v1/quotas?prefix=$prefix&max_bytes=$text
            ADMIN DELETE /v1/quotas?prefix=$prefix
            ADMIN POST /v1/admin/scrub
            ADMIN PUT /v1/users/$text {"rights":[<{"read":"$key"}>]}
            ADMIN GET /v1/users
            ADMIN GET /v1/users/$text
            ADMIN POST /v1/users/$text/secrets
            ADMIN DELETE /v1/users/$text/secrets/$text
            ADMIN DELETE /v1/users/$text
            READ GET /read?key=$key
            READ GET /v1/key?key=$key
            READ GET /range?start=$prefix%00&end=$prefix~
            READ GET /v1/keys?prefix=$prefix
            READ GET /v1/keys?prefix=$prefix&reverse=true&limit=1&keys_only=true
            READ GET /v1/keys?prefix=$prefix&count_only=true
            READ GET /v1/keys?prefix=$prefix&types=true
            READ GET /v1/keys?prefix=$prefix&items=true
            READ GET /v1/keys?prefix=$prefix&delimiter=/&sizes=true
            READ GET /v1/keys?prefix=$prefix&folders=true
            SOME_KEYS GET /v1/keys?readable_only=true&delimiter=/&sizes=true
            SOME_KEYS GET /v1/keys?readable_only=true&keys_only=true&limit=1000
            READ GET /v1/keys?prefix=$prefix&revisions=true
            READ POST /v1/read {"keys":[<"$key">]}
            READ POST /v1/read {"keys":["$other"],"ranges":[<{"prefix":"$prefix","limit":10}>]}
            READ GET /v1/items?key=$key
            READ GET /v1/items?key=$key&reverse=true
            READ GET /v1/watch?prefix=$prefix
            READ GET /v1/watch?prefix=$prefix&types=true
            READ GET /v1/watch?key=$key
            READ POST /v1/batch {"if":[<{"key":"$key","exists":true}>]}
            READ POST /v1/batch {"if":[<{"prefix":"$prefix","unchangedSince":"1-1"}>]}
            ALL_KEYS GET /v1/keys?keys_only=true&limit=1000
            ALL_KEYS GET /v1/keys?count_only=true
            WRITE POST /v1/increment?key=$key
            WRITE POST /v1/batch {"if":[<{"key":"$key","value":"$value"}>],"do":[{"delete":{"key":"$other"}}]}
            WRITE POST /v1/batch {"do":[<{"increment":{"key":"$key"}}>]}
            WRITE POST /v1/batch {"do":[<{"put":{"key":"$key","value":"$value","ttl":"1d"}}>]}
            WRITE POST /v1/batch {"do":[<{"put":{"key":"$key","type":"hash","items":[["f","$value"]]}}>]}
            WRITE POST /v1/batch {"do":[{"put":{"key":"$other","type":"list","items":[<"$value">]}}]}
            WRITE POST /v1/batch {"do":[{"merge":{"key":"$other","type":"list","items":[<"$value">]}}]}
            WRITE POST /v1/batch {"do":[<{"delete":{"key":"$key"}}>]}
            WRITE POST /v1/batch {"do":[<{"deleteRange":{"prefix":"$key"}}>]}
            WRITE POST /v1/batch {"do":[<{"expire":{"key":"$key","ttl":"1d"}}>]}
            WRITE POST /v1/batch {"do":[<{"delete":{"key":"$key"}},{"put":{"key":"$key","value":"$value"}}>]}
            WRITE PUT /v1/key?key=$key&ttl=keep $value
            WRITE POST /batchput {<"$key":"$value">}
            WRITE PUT /put?key=$key $value
            WRITE PUT /v1/key?key=$key&ttl=1d $value
            WRITE DELETE /delete?key=$key
            WRITE DELETE /v1/key?key=$key
            WRITE DELETE /v1/keys?prefix=$prefix&all=true
            """;

    /** The rows of further families of commands, in the form of {@link #REDIS}. */
    private static final List<String> FAMILIES =
            List.of(ChannelRequests.REDIS, CollectionRequests.REDIS, StreamRequests.REDIS);

    /** Of the families' rows that take no large input, a sample has one in so many. */
    private static final int SAMPLE_STEP = 10;

    /** With {@code -Dvarve.rows.step=N}, a {@linkplain #part part} has every N-th row of the data types. */
    static final int PART_STEP = Integer.getInteger("varve.rows.step", 1);

    /** With {@code -Dvarve.rows.only=REGEX}, the tests send only the rows that begin with a match. */
    private static final Pattern ONLY = Pattern.compile(System.getProperty("varve.rows.only", ""));

    private Requests() {}

    /** Returns all rows, unless a property chooses some. */
    static List<Row> chosen() {
        return ofThisCluster().stream().filter(Requests::isWanted).toList();
    }

    private static List<Row> ofThisCluster() {
        return Division.OF_THIS_RUN.forCluster(all(), Row::cleansUp);
    }

    private static boolean isWanted(Row row) {
        return ONLY.matcher(row.toString()).lookingAt();
    }

    /** Returns a {@linkplain #part part} for each way in turn, or else each row by {@linkplain Division one way}. */
    static List<Sending> sendings(int ways) {
        if (Division.OF_THIS_RUN.oneWay()) {
            return Division.OF_THIS_RUN.byOneWay(ofThisCluster(), ways).stream()
                    .filter(sending -> isWanted(sending.row()))
                    .toList();
        }
        return IntStream.range(0, ways)
                .boxed()
                .flatMap(way -> part(way).stream().map(row -> new Sending(row, way)))
                .toList();
    }

    /** Returns the rows for one turn of a test. So many turns as the step have all rows together. */
    static List<Row> part(int turn) {
        List<Row> ofTypes = redisRows(CollectionRequests.REDIS + StreamRequests.REDIS).stream()
                .filter(row -> !row.isFor("del"))
                .toList();
        return chosen().stream()
                .filter(row -> !ofTypes.contains(row)
                        || (ofTypes.indexOf(row) + turn + Seeds.offset(PART_STEP)) % PART_STEP == 0)
                .toList();
    }

    /** Returns the rows for a test that is slow for each: all but most of the families' rows without large input. */
    static List<Row> sample() {
        List<Row> plain = redisRows(String.join("", FAMILIES)).stream()
                .filter(row -> Stream.of("$value", "$text", "<").noneMatch(row::has) && !row.isFor("del"))
                .toList();
        // This offset is independent of that of the part. Otherwise some rows would be in no sample.
        int offset = Seeds.offset(PART_STEP * SAMPLE_STEP) / PART_STEP;
        return part(0).stream()
                .filter(row -> !plain.contains(row) || plain.indexOf(row) % SAMPLE_STEP == offset)
                .toList();
    }

    private static List<Row> redisRows(String lines) {
        return lines.lines()
                .map(line -> line.split(" ", 2))
                .map(parts -> new Row(Need.valueOf(parts[0]), parts[1], null))
                .toList();
    }

    /** Returns all rows. Fails if an entry of the server's tables has none. */
    static List<Row> all() {
        List<Row> rows = new ArrayList<>();
        HTTP.lines().map(line -> line.split(" ", 4)).forEach(parts -> {
            for (String method : parts[1].equals("GET") ? List.of("GET", "HEAD") : List.of(parts[1])) {
                rows.add(new Row(Need.valueOf(parts[0]), method + " " + parts[2], parts.length > 3 ? parts[3] : ""));
            }
        });
        rows.addAll(redisRows(String.join("", FAMILIES) + REDIS));
        assertThat(withoutRow(rows))
                .as("routes and commands that need a row in Requests")
                .isEmpty();
        return rows;
    }

    /** Returns the entries of the server's tables. */
    static List<String> entries() {
        return Stream.concat(RouteTable.entries().stream(), RedisTable.entries().stream())
                .toList();
    }

    /** Returns the entries of the server's tables for which there is no row. */
    static List<String> withoutRow(List<Row> rows) {
        return entries().stream()
                .filter(entry -> rows.stream().noneMatch(row -> row.isFor(entry)))
                .toList();
    }
}
