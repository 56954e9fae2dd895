package dev.varve.redisserver.resp;

import dev.varve.redisserver.resp.RedisSocket.Reply;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Copies keys by {@code DUMP} and {@code RESTORE}, and describes them for comparisons. */
final class Dumps {

    private Dumps() {}

    static Reply ask(RedisSocket server, String... words) throws IOException {
        server.send(List.of(words));
        return server.read();
    }

    /** Returns the bytes of a string in a reply. */
    static String bytes(Reply reply) {
        return reply.text().split(" ", 2)[1];
    }

    /** Returns the reply to {@code RESTORE}. */
    static String copy(RedisSocket from, String source, RedisSocket to, String target) throws IOException {
        return to.call("RESTORE", target, "0", bytes(ask(from, "DUMP", source)), "REPLACE");
    }

    /** Describes a value without the times and counters of a stream. */
    static String contents(RedisSocket server, String key) throws IOException {
        String type = server.call("TYPE", key);
        return type
                + switch (type) {
                    case "+string" -> server.call("GET", key);
                    case "+list" -> server.call("LRANGE", key, "0", "-1");
                    case "+zset" ->
                        server.call("ZRANGE", key, "0", "-1", "WITHSCORES")
                                .replace("$2 -0", "$1 0")
                                .replace(",-0", ",0");
                    case "+set" ->
                        RandomFamily.sorted(ask(server, "SMEMBERS", key), 1).flat();
                    case "+hash" -> fields(server, key);
                    default ->
                        server.call("XRANGE", key, "-", "+")
                                + server.call("XPENDING", key, "g").replace("'" + key + "'", "");
                };
    }

    private static String fields(RedisSocket server, String key) throws IOException {
        Reply pairs = RandomFamily.sorted(ask(server, "HGETALL", key), 2);
        List<String> times = new ArrayList<>(
                List.of("HPEXPIRETIME", key, "FIELDS", "" + pairs.elements().size() / 2));
        for (int i = 0; i < pairs.elements().size(); i += 2) {
            times.add(bytes(pairs.elements().get(i)));
        }
        String deadlines = server.call(times.toArray(String[]::new));
        return pairs.flat() + (deadlines.startsWith("-ERR unknown command") ? "" : deadlines);
    }

    /** Describes all of a value but the nodes in which Redis keeps a stream. */
    static String details(RedisSocket server, String key) throws IOException {
        if (!server.call("TYPE", key).equals("+stream")) {
            return contents(server, key);
        }
        List<Reply> info =
                ask(server, "XINFO", "STREAM", key, "FULL", "COUNT", "0").elements();
        return new Reply(
                        "",
                        Stream.concat(info.stream().limit(2), info.stream().skip(6))
                                .toList())
                .flat();
    }
}
