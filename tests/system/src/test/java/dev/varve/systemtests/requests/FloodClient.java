package dev.varve.systemtests.requests;

import dev.varve.systemtests.requests.FloodRow.Way;
import dev.varve.systemtests.requests.Wire.Answer;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;

/** A client that repeats a request as long as the server advises that, each time on a new connection. */
final class FloodClient {

    /** The end of each value, by which a watch knows that the value has arrived. */
    static final String END_OF_VALUE = "END";

    private static final Duration PATIENCE = Duration.ofMinutes(10);
    private static final int ATTEMPTS_MAX = 200;
    private static final Duration BACKOFF = Duration.ofMillis(250);
    private static final Pattern TEMPORARY = Pattern.compile("-(LOADING|UNKNOWN|TRYAGAIN) |50[34] ");
    private static final Pattern NOT_WRITTEN = Pattern.compile("-(LOADING|TRYAGAIN) |503 ");

    private final FloodServers servers;
    private final String user;
    private final int node;
    private final Way way;
    private Duration perMebibyte = Duration.ZERO;
    private int repetitions;
    private boolean mayHaveWritten;
    private String lastRefusal = "";

    FloodClient(FloodServers servers, String user, int node) {
        this(servers, user, node, Way.PLAIN);
    }

    FloodClient(FloodServers servers, String user, int node, Way way) {
        this.way = way;
        this.servers = servers;
        this.user = user;
        this.node = node;
    }

    /** Lets this client send and read 4 MiB a second. */
    void slowDown() {
        perMebibyte = Duration.ofMillis(250);
    }

    /** Returns how often a request has been repeated. */
    int repetitions() {
        return repetitions;
    }

    /** Returns whether an attempt that was repeated may have had an effect. */
    boolean mayHaveWritten() {
        return mayHaveWritten;
    }

    /** Returns the reason for the last repetition. */
    String lastRefusal() {
        return lastRefusal;
    }

    Answer call(List<String> words) {
        return send(new Row(Row.Need.WRITE, words.getFirst(), null), Wire.command(words), false);
    }

    Answer send(Row row, Input input) {
        return send(row, row.bytes(input, servers.secret(user)), false);
    }

    /** Sends a request without reading its answer. The caller closes the connection. */
    Wire leaveOpen(Row row, Input input) throws IOException {
        Wire wire = servers.connect(node, row.isRedis());
        wire.resetOnClose();
        if (row.isRedis()) {
            wire.send(Wire.command(List.of("HELLO", "3", "AUTH", user, String.valueOf(servers.secret(user)))));
        }
        wire.send(row.bytes(input, servers.secret(user)));
        return wire;
    }

    /**
     * Returns the first answer that is final.
     *
     * @param awaitsValue whether a subscription or a watch goes on until it has had a value
     */
    Answer send(Row row, List<byte[]> request, boolean awaitsValue) {
        long endNanos = System.nanoTime() + PATIENCE.toNanos();
        for (int i = 0; i < ATTEMPTS_MAX && System.nanoTime() - endNanos < 0 && servers.areAlive(); i++) {
            try (Wire wire = servers.connect(node, row.isRedis())) {
                Answer answer = attempt(wire, row, request, awaitsValue);
                if (!TEMPORARY.matcher(answer.toString()).lookingAt()) {
                    return answer;
                }
                lastRefusal = answer.toString();
            } catch (IOException e) { // The server closes slow clients when it lacks memory.
                lastRefusal = e.toString();
            }
            mayHaveWritten |= !NOT_WRITTEN.matcher(lastRefusal).lookingAt();
            repetitions++;
            LockSupport.parkNanos(BACKOFF.toNanos());
        }
        servers.assertSound();
        throw new AssertionError(
                "%s has no final answer after %d attempts: %s".formatted(row, repetitions, lastRefusal));
    }

    private Answer attempt(Wire wire, Row row, List<byte[]> request, boolean awaitsValue) throws IOException {
        wire.resetOnClose();
        if (row.isRedis()) {
            Answer login = wire.call("AUTH", String.valueOf(servers.secret(user)));
            if (login.isError()) {
                return login;
            }
        }
        if (way == Way.IN_TRANSACTION) {
            wire.call("MULTI");
        } else if (way == Way.IN_DATABASE_1) {
            wire.call("SELECT", "1");
        }
        wire.slowDown(perMebibyte);
        wire.send(request);
        Answer answer = wire.answer(row);
        if (way == Way.IN_TRANSACTION && !answer.isError()) {
            return wire.call("EXEC");
        }
        if (!awaitsValue || answer.isError()) {
            return answer;
        } else if (row.subscribes()) {
            return wire.reply();
        } else if (!row.isRedis() && !wire.watchUntil(END_OF_VALUE).contains(END_OF_VALUE)) {
            throw new IOException("the watch has ended");
        }
        return answer;
    }
}
