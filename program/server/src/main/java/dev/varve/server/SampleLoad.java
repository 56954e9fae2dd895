package dev.varve.server;

import dev.varve.storage.io.Ticker;
import java.io.Closeable;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Sends the most common requests of both protocols, so that the JVM profiles and compiles their code. The
 * {@link WarmUp} uses it, and the launcher runs it against the server whose AOT cache it records.
 *
 * <p>The load resembles that of real clients: several lasting connections, mostly one request at a time, and some
 * pipelines. The JVM discards compiled code when it takes a branch that the profile has never seen.
 *
 * <p>Not thread-safe.
 */
final class SampleLoad implements Closeable {

    private static final int CONNECTIONS = 16;
    private static final int PIPELINE = 16;
    private static final int KEYS = 10_007;

    /** Rarer requests and pipelines are part of every n-th round. */
    static final int RARE_ROUNDS = 8;

    private static final String VALUE = "value-".repeat(40);

    /** In these requests and commands {@code #} stands for a number that changes, and {@code $} for a value. */
    private static final List<String> COMMON_REQUESTS =
            List.of("PUT /put?key=key-# $", "PUT /put?key=key-#-a $", "GET /read?key=key-#");

    private static final List<String> RARE_REQUESTS = List.of(
            "PUT /v1/key?key=key-# $",
            "GET /v1/key?key=key-#",
            "POST /batchput {\"key-#-a\":\"$\",\"key-#-b\":\"$\"}",
            "GET /range?start=key-#-&end=key-#-z",
            "GET /v1/keys?prefix=key-&after=key-#&delimiter=-&sizes=true&readable_only=true&limit=8",
            "DELETE /delete?key=key-#-b");

    private static final List<String> STRING_COMMANDS =
            List.of("SET s:# $", "GET s:#", "SET e:# $ EX 3600", "INCR n:#", "MGET s:# e:# n:# absent:#");

    private static final List<String> RARE_COMMANDS = List.of(
            "HSET h:# a $ b #",
            "HGET h:# a",
            "HGETALL h:#",
            "SADD set m:#",
            "LPUSH list $",
            "RPOP list",
            "ZADD board # m:#",
            "XADD stream * f $",
            "SET s:# $ NX",
            "MSET l:# $$$$ l:#:a $$$$",
            "GET l:#",
            "SET l:# $ NX",
            "APPEND l:#:a #",
            "EXISTS s:#",
            "DEL n:#");

    /** What client libraries and tools send on a new connection. */
    private static final List<String> GREETINGS =
            List.of("HELLO 2", "CLIENT SETINFO LIB-NAME sample", "CONFIG GET save", "SELECT 0", "PING");

    private final InetSocketAddress httpAddress;
    private final @Nullable InetSocketAddress respAddress;
    private final List<SampleConnection> http = new ArrayList<>();
    private final List<SampleConnection> resp = new ArrayList<>();
    private int rounds;

    /** @param respAddress null to send no Redis commands */
    SampleLoad(InetSocketAddress httpAddress, @Nullable InetSocketAddress respAddress) {
        this.httpAddress = httpAddress;
        this.respAddress = respAddress;
    }

    /** Takes the HTTP port and the Redis port of a server on this machine, and the seconds of load. */
    public static void main(String[] args) throws IOException {
        Ticker ticker = Ticker.system();
        long end = ticker.nanos() + TimeUnit.SECONDS.toNanos(Long.parseLong(args[2]));
        try (SampleLoad load = new SampleLoad(local(args[0]), local(args[1]))) {
            while (ticker.nanos() - end < 0) {
                load.round();
            }
        }
    }

    private static InetSocketAddress local(String port) {
        return new InetSocketAddress(InetAddress.getLoopbackAddress(), Integer.parseInt(port));
    }

    /**
     * Sends a few requests on each connection, and reads the answers.
     *
     * @throws IOException also if a request is answered with an error
     */
    void round() throws IOException {
        boolean rare = rounds % RARE_ROUNDS == 0;
        connect(http, httpAddress, rare);
        sendRequests(http, COMMON_REQUESTS);
        if (rare) {
            sendRequests(http.subList(0, 2), RARE_REQUESTS);
        }
        if (respAddress != null) {
            connect(resp, respAddress, rare);
            sendCommands(resp.subList(0, CONNECTIONS / 2), STRING_COMMANDS, 1);
            if (rare) {
                sendCommands(List.of(resp.getLast()), GREETINGS, 1);
                sendCommands(resp.subList(0, 2), STRING_COMMANDS, PIPELINE);
                sendCommands(resp.subList(0, 4), RARE_COMMANDS, 1);
            }
        }
        rounds++;
    }

    /** @param replace true to replace the oldest connection, since real clients also come and go */
    private static void connect(List<SampleConnection> connections, InetSocketAddress server, boolean replace)
            throws IOException {
        if (replace && !connections.isEmpty()) {
            connections.removeFirst().close();
        }
        while (connections.size() < CONNECTIONS) {
            connections.add(new SampleConnection(server));
        }
    }

    private void sendRequests(List<SampleConnection> connections, List<String> patterns) throws IOException {
        for (String pattern : patterns) {
            for (int i = 0; i < connections.size(); i++) {
                connections.get(i).send(request(words(pattern, i)));
            }
            for (SampleConnection connection : connections) {
                connection.skipAnswer();
            }
        }
    }

    private void sendCommands(List<SampleConnection> connections, List<String> patterns, int pipeline)
            throws IOException {
        for (String pattern : patterns) {
            for (int i = 0; i < connections.size(); i++) {
                StringBuilder commands = new StringBuilder();
                for (int j = 0; j < pipeline; j++) {
                    appendCommand(commands, words(pattern, i * pipeline + j));
                }
                connections.get(i).send(commands.toString());
            }
            for (SampleConnection connection : connections) {
                for (int j = 0; j < pipeline; j++) {
                    connection.skipReply();
                }
            }
        }
    }

    /** Fills in a pattern. Within a round, the same place gives the same key, so reads find what was written. */
    private String[] words(String pattern, int place) {
        long scattered = (rounds * (long) CONNECTIONS + place) * 7_919 % KEYS;
        return pattern.replace("#", Long.toString(scattered))
                .replace("$", VALUE)
                .split(" ", -1);
    }

    /** @param words the method, the target, and the body if there is one */
    private static String request(String[] words) {
        String head = words[0] + " " + words[1] + " HTTP/1.1\r\nHost: localhost\r\n";
        return words.length == 2
                ? head + "\r\n"
                : head + "Content-Length: " + words[2].length() + "\r\n\r\n" + words[2];
    }

    private static void appendCommand(StringBuilder commands, String[] words) {
        commands.append('*').append(words.length).append("\r\n");
        for (String word : words) {
            commands.append('$')
                    .append(word.length())
                    .append("\r\n")
                    .append(word)
                    .append("\r\n");
        }
    }

    @Override
    public void close() throws IOException {
        for (List<SampleConnection> connections : List.of(http, resp)) {
            for (SampleConnection connection : connections) {
                connection.close();
            }
        }
    }
}
