package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.resp.RedisSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The empty key gets the replies of any other absent key, and no command creates it. {@code ?} stands for it. */
class RedisEmptyKeyTest {

    private static final List<String> DATA =
            List.of("FLUSHALL", "MSET a 1 z 2", "RPUSH list x y", "SADD set x y", "ZADD zset 1 x", "PFADD hll x");

    private static final String LIKE_ABSENT = """
            GET ? | MGET a ? z | STRLEN ? | GETRANGE ? 0 -1 | GETDEL ? | GETEX ? EX 9 | EXISTS a ? z | TYPE ? | TOUCH ? a
            DEL ? | DEL a ? z | UNLINK ? z | EXPIRE ? 9 | PERSIST ? | TTL ? | DUMP ? | OBJECT ENCODING ? | MEMORY USAGE ?
            RENAME ? z | RENAMENX ? n | COPY ? n | MOVE ? 2 | LCS a ? | SORT_RO ? | SORT ? | SORT ? STORE n
            GETBIT ? 1 | BITCOUNT ? | BITPOS ? 1 | BITOP OR n a ? | BITFIELD_RO ? GET u8 0 | PFCOUNT hll ?
            HGET ? f | HGETALL ? | HDEL ? f | HSCAN ? 0 | HEXPIRE ? 9 FIELDS 1 f | HTTL ? FIELDS 1 f
            LLEN ? | LRANGE ? 0 -1 | LPOP ? | LPUSHX ? x | LSET ? 0 x | LINSERT ? BEFORE x y | LTRIM ? 0 1
            LMOVE ? list LEFT LEFT | LMPOP 2 ? list LEFT | BLPOP ? list 1 | BLPOP ? 0.01 | BLMOVE ? list LEFT LEFT 0.01
            SMEMBERS ? | SINTER set ? | SDIFFSTORE n set ? | SMOVE ? set x | SPOP ? | SREM ? x | SINTERCARD 2 set ?
            ZRANGE ? 0 -1 | ZUNIONSTORE n 2 zset ? | ZRANGESTORE n ? 0 -1 | ZPOPMIN ? | BZPOPMIN ? zset 1 | GEOPOS ? x
            XLEN ? | XRANGE ? - + | XREAD STREAMS ? 0 | XREAD BLOCK 10 STREAMS ? $ | XDEL ? 1-1 | XTRIM ? MAXLEN 1
            EVAL return(redis.call('mget','a',ARGV[1])) 0 ? | EVAL return(redis.call('del',KEYS[1],'z')) 1 ?
            WATCH ? ; MULTI ; DEL ? a ; INCR z ; EXEC
            """;

    private static final String REFUSED = """
            SET ? v | MSET n 1 ? 2 | INCR ? | APPEND ? v | SETBIT ? 1 1 | HSET ? f v | RPUSH ? x | SADD ? x | ZADD ? 1 x
            XADD ? * f v | XGROUP CREATE ? g 0 MKSTREAM | PFADD ? x | PFMERGE ? hll | GEOADD ? 1 1 x | BITOP OR ? a
            RENAME a ? | RENAMENX a ? | COPY a ? | LMOVE list ? LEFT LEFT | BLMOVE list ? LEFT LEFT 1 | SMOVE set ? x
            SUNIONSTORE ? set | ZUNIONSTORE ? 1 zset | ZRANGESTORE ? zset 0 -1 | SORT list ALPHA STORE ?
            EVAL return(redis.call('set',ARGV[1],1)) 0 ?
            """;

    @Test
    void onOneServer(@TempDir Path directory) throws IOException {
        ServerOptions options = ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build();
        try (VarveServer server = VarveServer.start(options);
                RedisSocket client = new RedisSocket(
                        Objects.requireNonNull(server.respAddress()).getPort())) {
            check(client);
            assertThat(client.call("SELECT", "1")).isEqualTo("+OK");
            check(client);
            assertThat(client.call("SET", "", "v".repeat(9 << 20))).startsWith("-ERR the key is empty");
        }
    }

    @Test
    @Tag("proof")
    void onShards(@TempDir Path directory) throws Exception {
        try (ShardedCluster cluster = ShardedCluster.start(directory, 3, "m")) {
            String leader = cluster.leader(cluster.shardOf("a"));
            String other = cluster.nodes().stream()
                    .filter(node -> !node.equals(leader))
                    .findFirst()
                    .orElseThrow();
            try (RedisSocket client = cluster.redis(other)) {
                check(client);
            }
        }
    }

    private static void check(RedisSocket client) throws IOException {
        for (String commands : LIKE_ABSENT.strip().split(" \\| |\n", -1)) {
            assertThat(replies(client, commands, "")).as(commands).isEqualTo(replies(client, commands, "absent"));
        }
        String unchanged = replies(client, "", "").getLast();
        for (String command : REFUSED.strip().split(" \\| |\n", -1)) {
            List<String> replies = replies(client, command, "");
            assertThat(replies.getFirst()).as(command).startsWith("-ERR the key is empty");
            assertThat(replies.getLast()).as(command).isEqualTo(unchanged);
        }
    }

    /** Returns the replies to some commands on fresh data, and then the keys that exist. */
    private static List<String> replies(RedisSocket client, String commands, String key) throws IOException {
        send(client, DATA, key);
        return send(client, List.of((commands.isEmpty() ? "KEYS *" : commands + " ; KEYS *").split(" ; ", -1)), key);
    }

    private static List<String> send(RedisSocket client, List<String> lines, String key) throws IOException {
        List<String> replies = new ArrayList<>();
        for (String line : lines) {
            String[] words = Stream.of(line.split(" ", -1))
                    .map(word -> word.equals("?") ? key : word)
                    .toArray(String[]::new);
            String reply = client.call(words);
            for (int i = 0; i < 100 && reply.matches("-(LOADING|UNKNOWN) .*"); i++) { // A busy machine changes leaders.
                reply = client.call(words);
            }
            replies.add(reply);
        }
        return replies;
    }
}
