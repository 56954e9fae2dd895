package dev.varve.transfer.follow;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.client.CollectionInfo;
import dev.varve.client.Keys;
import dev.varve.client.RangeQuery;
import dev.varve.transfer.Meter;
import dev.varve.transfer.Wording;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.redis.RedisConnection;
import dev.varve.transfer.redis.RedisConnection.Refusal;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Compares the streams of a resting source with their copies. Since 8.2, Redis does not replicate the whole effect of
 * {@code XDELEX DELREF}, or of a trim with {@code ACKED}. That shows in the length of a stream, or in the number of a
 * group's pending entries. Only after a trim with {@code ACKED} and {@code MAXLEN} can streams of one length have
 * different entries. Then the ids of the streams with groups are compared too. For one thread.
 */
final class StreamComparison {

    private static final int STREAMS_AT_ONCE = 200;
    private static final int ENTRIES_AT_ONCE = 100;
    private static final int NAMED_MAX = 5;

    /** Returns the length and the groups of each stream. */
    private static final String SCRIPT = """
            local replies = {}
            for i, key in ipairs(KEYS) do
              replies[2 * i - 1], replies[2 * i] = redis.call('XLEN', key), redis.call('XINFO', 'GROUPS', key)
            end
            return replies
            """;

    /** @param pending the number of pending entries, by the name of their group */
    private record Counts(long length, Map<String, Long> pending) {

        static Counts of(long length, @Nullable Object groups) {
            Map<String, Long> pending = new TreeMap<>();
            for (Object group : list(groups)) {
                if (field(group, "name") instanceof byte[] name && field(group, "pending") instanceof Long count) {
                    pending.put(new String(name, ISO_8859_1), count);
                }
            }
            return new Counts(length, pending);
        }

        String text() {
            long sum = pending.values().stream().mapToLong(count -> count).sum();
            return Wording.count(length, "entry", "entries") + " and " + sum + " pending";
        }
    }

    private final Move move;
    private final Port port;
    private final RedisConnection redis;
    private final List<String> named = new ArrayList<>();
    private long different;

    private StreamComparison(Move move, Port port, RedisConnection redis) {
        this.move = move;
        this.port = port;
        this.redis = redis;
    }

    /** Returns the streams of a master that differ; null if none does. */
    static @Nullable Loss run(Move move, Slots slots, RedisConnection redis) throws IOException {
        try (Port port = move.target().port();
                Display.Task task = move.display().begin("streams", -1, true)) {
            StreamComparison comparison = new StreamComparison(move, port, redis);
            for (int database : move.scope().databases()) {
                comparison.compare(database, slots.names(), task);
            }
            return comparison.loss();
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    private void compare(int database, Predicate<byte[]> names, Meter meter) throws IOException {
        List<byte[]> keys = new ArrayList<>();
        for (RangeQuery range : move.scope().ranges(database)) {
            move.target().scan(range.withKeysOnly(), listed -> {
                meter.step(1);
                if (listed instanceof CollectionInfo info
                        && info.type().equals("stream")
                        && names.test(move.scope().name(database, info.key()))) {
                    keys.add(info.key());
                }
                if (keys.size() == STREAMS_AT_ONCE) {
                    try {
                        compare(database, keys);
                    } catch (IOException e) {
                        throw new UncheckedIOException(e);
                    }
                    keys.clear();
                }
            });
        }
        if (!keys.isEmpty()) {
            compare(database, keys);
        }
    }

    private void compare(int database, List<byte[]> keys) throws IOException {
        if (move.scope().mapping().allDatabases() && database > 0) {
            redis.call("SELECT", "" + database); // The databases come in ascending order.
        }
        for (byte[] key : keys) {
            send(Rewriter.of("XINFO", "STREAM", move.scope().name(database, key)));
            send(Rewriter.of("XINFO", "GROUPS", move.scope().name(database, key)));
        }
        redis.flush();
        List<@Nullable Object> theirs = new ArrayList<>();
        for (int i = 0; i < 2 * keys.size(); i++) {
            theirs.add(redis.receive());
        }
        List<byte[]> command = Rewriter.of("EVAL", SCRIPT, keys.size());
        command.addAll(keys);
        List<?> ours = list(port.call("count the entries of its streams", command));
        for (int i = 0; i < keys.size(); i++) {
            Counts inVarve = Counts.of((Long) ours.get(2 * i), ours.get(2 * i + 1));
            compare(database, keys.get(i), inVarve, theirs.get(2 * i), theirs.get(2 * i + 1));
        }
    }

    private void compare(int database, byte[] key, Counts inVarve, @Nullable Object stream, @Nullable Object groups)
            throws IOException {
        if ((stream instanceof Refusal ? stream : groups) instanceof Refusal refusal) {
            if (!refusal.message().startsWith("ERR no such key")) { // It has expired, as its copy will.
                add(key, "cannot be compared: " + refusal.message());
            }
            return;
        }
        Counts inRedis = Counts.of(field(stream, "length") instanceof Long length ? length : -1, groups);
        if (!inRedis.equals(inVarve)) {
            add(key, "has " + inRedis.text() + " in Redis, and " + inVarve.text() + " in Varve");
        } else if (move.mayHaveTrimmedMore() && !inRedis.pending.isEmpty()) {
            compareIds(move.scope().name(database, key), key);
        }
    }

    private void compareIds(byte[] name, byte[] key) throws IOException {
        String from = "-";
        int count = ENTRIES_AT_ONCE;
        while (true) {
            Object ours = port.ask(Rewriter.of("XRANGE", key, from, "+", "COUNT", count));
            if (ours instanceof Refusal && count > 1) { // The reply may exceed a limit.
                count /= 2;
                continue;
            }
            send(Rewriter.of("XRANGE", name, from, "+", "COUNT", count));
            redis.flush();
            Object theirs = redis.receive();
            List<String> ids = ids(ours);
            if ((ours instanceof Refusal ? ours : theirs) instanceof Refusal refusal) {
                add(key, "cannot be compared: " + refusal.message());
                return;
            } else if (!ids.equals(ids(theirs))) {
                add(key, "has other entries in Varve");
                return;
            } else if (ids.size() < count) {
                return;
            }
            from = "(" + ids.getLast();
        }
    }

    private void send(List<byte[]> command) throws IOException {
        redis.send(command.toArray(byte[][]::new));
    }

    private void add(byte[] key, String difference) {
        if (++different <= NAMED_MAX) {
            named.add(Keys.show(key) + " " + difference.replaceFirst("\\.$", "").replaceAll("\\p{Cc}", " ") + ".");
        }
    }

    private @Nullable Loss loss() {
        if (different == 0) {
            return null;
        }
        String message =
                Wording.count(different, "stream differs", "streams differ") + ", since Redis does not replicate the"
                        + " whole effect of some trims and deletes. " + String.join(" ", named)
                        + " Keep the writers stopped, and add --restart for an exact copy.";
        return new Loss(Loss.Kind.TRIMMED, message);
    }

    private static List<String> ids(@Nullable Object entries) {
        return list(entries).stream()
                .map(entry -> new String((byte[]) list(entry).getFirst(), ISO_8859_1))
                .toList();
    }

    private static List<?> list(@Nullable Object reply) {
        return reply instanceof List<?> list ? list : List.of();
    }

    private static @Nullable Object field(@Nullable Object pairs, String name) {
        return RedisConnection.field(list(pairs), name);
    }
}
