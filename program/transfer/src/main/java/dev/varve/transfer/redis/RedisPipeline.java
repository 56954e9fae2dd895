package dev.varve.transfer.redis;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.transfer.TransferException;
import dev.varve.transfer.redis.RedisConnection.Refusal;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** The writes to one Redis server whose replies have not been read. For one thread. */
final class RedisPipeline {

    private record Sent(
            RedisKey key, byte[] command, Predicate<Refusal> isExpected, Consumer<@Nullable Object> reader) {}

    private final RedisAddress address;
    private final RedisConnection redis;
    private final Deque<Sent> unanswered = new ArrayDeque<>();
    private int database;

    /** @param redis has selected the database of the address */
    RedisPipeline(RedisAddress address, RedisConnection redis) {
        this.address = address;
        this.redis = redis;
        this.database = address.database();
    }

    RedisAddress address() {
        return address;
    }

    /** Returns the connection for a command with its reply, after all earlier replies. */
    RedisConnection connection() throws IOException {
        drain();
        return redis;
    }

    /** Selects a database, or returns why that is refused. */
    @Nullable
    Refusal select(int number) throws IOException {
        if (number != database) {
            // The reply must be read first. After a refusal, the next writes would go into the wrong database.
            if (connection().ask("SELECT", "" + number) instanceof Refusal refusal) {
                return refusal;
            }
            database = number;
        }
        return null;
    }

    /** @param reader gets the reply later, unless it is an error that is not expected */
    void send(RedisKey key, byte[][] command, Predicate<Refusal> isExpected, Consumer<@Nullable Object> reader)
            throws IOException {
        Refusal refusal = select(key.database());
        if (refusal != null) {
            throw new TransferException(address + " refuses database " + key.database() + ": "
                    + sentence(refusal) + " Allow SELECT, and raise its setting 'databases'. Or export that database"
                    + " to another Redis, with --prefix @redis-db/" + key.database() + "/ --strip-prefix.");
        }
        redis.send(command);
        unanswered.add(new Sent(key, command[0], isExpected, reader));
    }

    /**
     * Reads all replies.
     *
     * @throws TransferException at the first error among them
     */
    void drain() throws IOException {
        redis.flush();
        while (!unanswered.isEmpty()) {
            Sent sent = unanswered.removeFirst();
            Object reply = redis.receive();
            if (reply instanceof Refusal refusal && !sent.isExpected().test(refusal)) {
                throw new TransferException(address + " refused " + new String(sent.command(), UTF_8) + " of "
                        + sent.key() + ": " + sentence(refusal) + remedy(refusal));
            }
            sent.reader().accept(reply);
        }
    }

    private static String sentence(Refusal refusal) {
        String message = refusal.message().strip();
        return message.endsWith(".") ? message : message + ".";
    }

    private static String remedy(Refusal refusal) {
        return switch (refusal.message().split(" ", 2)[0]) {
            case "OOM" -> " Redis is full. Raise its maxmemory, or export fewer keys with --prefix.";
            case "READONLY" -> " Export to the master.";
            case "MISCONF" -> " Redis cannot write its files. Check its disk.";
            case "NOREPLICAS" -> " Start its replicas, or lower min-replicas-to-write.";
            case "NOPERM" -> " The user needs +@write on all exported keys.";
            case "MOVED", "ASK", "TRYAGAIN", "CLUSTERDOWN" -> " Wait until the resharding or failover is complete.";
            default -> "";
        };
    }

    void close() {
        redis.close();
    }
}
