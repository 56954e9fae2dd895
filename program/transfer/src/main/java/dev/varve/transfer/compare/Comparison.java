package dev.varve.transfer.compare;

import static dev.varve.transfer.summary.KeySummary.NEVER;

import dev.varve.client.Entry;
import dev.varve.client.RangeQuery;
import dev.varve.transfer.Meter;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.compare.Difference.Kind;
import dev.varve.transfer.importer.Item;
import dev.varve.transfer.redis.RedisScope;
import dev.varve.transfer.summary.KeySummary;
import dev.varve.transfer.summary.Summarizer;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.Locale;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Finds the differences between a source and Varve. It takes all items of the source first, and then reads Varve. So
 * keys and fields can expire between the two reads, which is no difference. For one thread.
 */
public final class Comparison implements AutoCloseable {

    private final RedisScope scope;
    private final InstantSource clock;
    private final long toleranceMillis;
    private final SortedSummaries source;

    /** Null if only the names of keys are compared. */
    private final @Nullable Summarizer summarizer;

    private boolean hasUnusualKeys;
    private long compared;
    private long expired;
    private long shifted;
    private long shiftMillisMax;

    private Comparison(RedisScope scope, Path directory, InstantSource clock, @Nullable Duration tolerance) {
        this.scope = scope;
        this.clock = clock;
        this.toleranceMillis = tolerance == null ? 0 : tolerance.toMillis();
        this.source = new SortedSummaries(directory, SortedSummaries.RUN_BYTES);
        this.summarizer = tolerance == null ? null : new Summarizer(clock, source::add);
    }

    /**
     * Compares types, contents and deadlines.
     *
     * @param directory for a temporary file
     * @param tolerance by how much two deadlines of a key may differ
     */
    public static Comparison ofContents(RedisScope scope, Path directory, InstantSource clock, Duration tolerance) {
        return new Comparison(scope, directory, clock, tolerance);
    }

    /** Finds only missing and surplus keys. */
    static Comparison ofNames(RedisScope scope, Path directory, InstantSource clock) {
        return new Comparison(scope, directory, clock, null);
    }

    /**
     * Takes the next item of the source.
     *
     * @throws TransferException if the item cannot be read, or the temporary file cannot be written
     */
    public void add(Item item) throws IOException {
        hasUnusualKeys |= scope.isUnusual(item.key());
        if (summarizer == null) {
            if (item.part() == null || item.part().part() == 0) {
                source.add(KeySummary.of(item.key()));
            }
        } else if (item.part() == null) {
            summarizer.add(new Entry(item.key(), item.value().read(), item.ttl()));
        } else {
            summarizer.add(item.part());
        }
    }

    /** Ends the source, and returns about how many keys it has. */
    public long endSource() {
        if (summarizer != null) {
            summarizer.end();
        }
        return source.count();
    }

    /**
     * Reads Varve, and reports the differences in the order of their keys.
     *
     * @param keys counts the keys of the source
     */
    public void compare(StoredKeys varve, Meter keys, Consumer<Difference> differences) {
        endSource();
        for (RangeQuery range : scope.ranges(hasUnusualKeys)) {
            varve.read(summarizer == null ? range.withKeysOnly() : range, stored -> {
                passSource(stored.key(), keys, differences);
                KeySummary next = source.peek();
                if (next != null && Arrays.equals(next.key(), stored.key())) {
                    source.take();
                    keys.step(1);
                    report(compare(next, stored), differences);
                } else if (scope.contains(stored.key())) {
                    report(alone(stored, Kind.SURPLUS, "only Varve has it"), differences);
                }
            });
        }
        passSource(null, keys, differences);
    }

    /** Passes the keys of the source that precede a key of Varve, or all. */
    private void passSource(byte @Nullable [] key, Meter keys, Consumer<Difference> differences) {
        for (KeySummary next = source.peek();
                next != null && (key == null || Arrays.compareUnsigned(next.key(), key) < 0);
                next = source.peek()) {
            source.take();
            keys.step(1);
            report(alone(next, Kind.MISSING, "only Redis has it"), differences);
        }
    }

    private void report(@Nullable Difference difference, Consumer<Difference> differences) {
        compared++;
        if (difference != null) {
            differences.accept(difference);
        }
    }

    private @Nullable Difference alone(KeySummary summary, Kind kind, String detail) {
        return mayHavePassed(summary.end()) ? null : new Difference(kind, summary.key(), detail);
    }

    /** Also counts the key as one that is not compared completely. */
    private boolean mayHavePassed(long deadline) {
        boolean mayHave = deadline <= clock.millis() + toleranceMillis;
        expired += mayHave ? 1 : 0;
        return mayHave;
    }

    private @Nullable Difference compare(KeySummary redis, KeySummary varve) {
        byte[] key = redis.key();
        if (!redis.type().equals(varve.type())) {
            return new Difference(Kind.TYPE, key, sides("a " + redis.type(), "a " + varve.type()));
        } else if (redis.digest() != varve.digest()) {
            return new Difference(Kind.VALUE, key, sizes(redis, varve));
        } else if (redis.secondDigest() != varve.secondDigest()) {
            if (redis.type().equals("stream")) {
                return new Difference(Kind.GROUPS, key, "other groups, positions or pending entries");
            } else if (!mayHavePassed(Math.min(redis.firstFieldDeadline(), varve.firstFieldDeadline()))) {
                return new Difference(Kind.VALUE, key, "the fields that expire have other names, values or deadlines");
            }
        }
        long shiftMillis = Math.abs(redis.deadline() - varve.deadline());
        if (shiftMillis <= toleranceMillis) {
            return null;
        } else if (redis.deadline() != NEVER && varve.deadline() != NEVER) {
            shifted++;
            shiftMillisMax = Math.max(shiftMillisMax, shiftMillis);
        }
        return new Difference(Kind.DEADLINE, key, "it expires " + sides(timeLeft(redis), timeLeft(varve)));
    }

    private static String sizes(KeySummary redis, KeySummary varve) {
        if ((redis.firstFieldDeadline() == NEVER) != (varve.firstFieldDeadline() == NEVER)) {
            return "fields expire only in " + (varve.firstFieldDeadline() == NEVER ? "Redis" : "Varve");
        }
        return redis.size() == varve.size()
                ? "other contents, " + size(redis) + " on both sides"
                : sides(size(redis), size(varve));
    }

    private static String size(KeySummary summary) {
        return switch (summary.type()) {
            case "string" -> Wording.count(summary.size(), "byte");
            case "hash" -> Wording.count(summary.size(), "field");
            case "list" -> Wording.count(summary.size(), "element");
            case "stream" -> Wording.count(summary.size(), "entry", "entries");
            default -> Wording.count(summary.size(), "member");
        };
    }

    private String timeLeft(KeySummary summary) {
        return summary.deadline() == NEVER
                ? "never"
                : String.format(Locale.ROOT, "after %,.1f s", Math.max(0, summary.deadline() - clock.millis()) / 1e3);
    }

    private static String sides(String redis, String varve) {
        return redis + " in Redis, " + varve + " in Varve";
    }

    /** Returns how many keys differ only in the time at which they expire. */
    public long shifted() {
        return shifted;
    }

    /** Returns the largest difference between the two deadlines of such a key. */
    public Duration shiftMax() {
        return Duration.ofMillis(shiftMillisMax);
    }

    /** Returns how many keys either side has. */
    public long compared() {
        return compared;
    }

    /** Returns how many of them were not compared completely, because they or their fields expired meanwhile. */
    public long expired() {
        return expired;
    }

    @Override
    public void close() throws IOException {
        source.close();
    }
}
