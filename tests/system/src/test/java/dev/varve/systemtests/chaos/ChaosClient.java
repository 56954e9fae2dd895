package dev.varve.systemtests.chaos;

import dev.varve.systemtests.chaos.Keyspace.Component;
import dev.varve.systemtests.chaos.Keyspace.Shape;
import dev.varve.testkit.history.Call;
import dev.varve.testkit.history.Operation;
import dev.varve.testkit.history.Outcome;
import dev.varve.testkit.history.Recorder;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A client that makes one call after the other, to a node that it changes now and then, and when it is not served. Half
 * of its writes have an {@code Idempotency-Key}: these it repeats until it knows how they ended, and some of them again
 * later, when they must change nothing.
 *
 * <p>Three clients share a place of the {@link Keyspace}. The third one only reads, from any node and with little
 * patience. So a node that is cut off is still asked while the writers wait, or write on the other side.
 */
final class ChaosClient implements Runnable {

    static final int OF_A_PLACE = 3;

    private static final long THINKING_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(30);

    /**
     * With shards, the processors limit the rate. So a client outside the lanes pauses for up to so many times the
     * duration of its last call. That leaves time for jobs and spanning commands, however slow the machine is.
     */
    private static final int YIELD_FACTOR = 4;

    private static final long YIELD_NANOS_MAX = TimeUnit.SECONDS.toNanos(1);

    private static final Duration READER_TIMEOUT = Duration.ofMillis(700);
    private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final int ATTEMPTS_MAX = 4;

    /** A new leader sets cluster time by clocks that it knows from messages, which are under way for a while. */
    private static final int EARLY_MILLIS_MAX = 500;

    private final int number;
    private final int place;
    private final boolean onlyReads;
    private final Chaos chaos;
    private final RandomGenerator random;
    private final List<String> urls;
    private final Deque<Repetition> repetitions = new ArrayDeque<>();
    private int node;
    private long calls;

    /** A write that was answered, and is sent once more. */
    private record Repetition(Component component, Operation operation, String key, StoreClient.Answer answer) {}

    /** @param urls of the nodes, by a way of its own or directly */
    ChaosClient(int number, Chaos chaos, List<String> urls, RandomGenerator random) {
        this.number = number;
        this.place = number / OF_A_PLACE;
        this.onlyReads = number % OF_A_PLACE == OF_A_PLACE - 1;
        this.chaos = chaos;
        this.urls = urls;
        this.random = random;
        this.node = number % urls.size();
    }

    @Override
    public void run() {
        boolean yields = chaos.hasShards() && place >= Keyspace.LANES;
        try {
            while (!chaos.stopped()) {
                Call call = call();
                if (repetitions.size() > 5 || (!repetitions.isEmpty() && random.nextInt(10) == 0)) {
                    repeat(repetitions.remove());
                }
                long yielded =
                        yields && isAnswered(call.outcome()) ? YIELD_FACTOR * (call.endNanos() - call.beginNanos()) : 0;
                LockSupport.parkNanos(random.nextLong(Math.clamp(yielded, THINKING_NANOS_MAX, YIELD_NANOS_MAX)));
            }
            while (!repetitions.isEmpty()) {
                repeat(repetitions.remove());
            }
        } catch (RuntimeException | InterruptedException e) {
            chaos.violation(Check.HARNESS, "client " + number + " failed: " + e);
        }
    }

    private Call call() throws InterruptedException {
        Component component = chaos.keyspace().acquire(place);
        Operation operation = draw(component);
        boolean once = !operation.kind().reads() && random.nextBoolean();
        String key = once ? "client-" + number + "-" + calls : null;
        Recorder.Begun begun = chaos.recorder().begin(number, operation);
        StoreClient.Answer answer = send(operation, key);
        Call call = begun.end(answer.outcome(), answer.revision());
        chaos.timeline().ended(call, place);
        Outcome.Kind outcome = answer.outcome().kind();
        if (isAnswered(answer.outcome())) {
            chaos.throughput().called(call.endNanos());
        }
        if (key != null
                && outcome != Outcome.Kind.UNKNOWN
                && outcome != Outcome.Kind.REFUSED
                && random.nextInt(4) == 0) {
            component.retain();
            repetitions.add(new Repetition(component, operation, key, answer));
        }
        if (component.shape() == Shape.GROUP && operation.kind() == Operation.Kind.RANGE) {
            if (answer.outcome().found().stream().distinct().count() > 1) {
                chaos.violation(Check.HISTORIES, "a torn batch: " + call);
            }
        }
        long lifetime = Payload.lifetimeMillis(operation.value());
        if (lifetime != 0 && outcome != Outcome.Kind.REFUSED) {
            long leastMillis = lifetime - EARLY_MILLIS_MAX - chaos.skewMillis();
            component.add(Call.expiry(call, TimeUnit.MILLISECONDS.toNanos(leastMillis)));
        }
        component.release(call);
        return call;
    }

    private static boolean isAnswered(Outcome outcome) {
        return outcome.kind() == Outcome.Kind.DONE || outcome.kind() == Outcome.Kind.MISSED;
    }

    private Operation draw(Component component) {
        List<String> keys = component.keys();
        String key = keys.get(random.nextInt(keys.size()));
        if (onlyReads) {
            return Operation.get(key);
        }
        String value = "v" + number + "." + calls++;
        int kind = random.nextInt(20);
        return switch (component.shape()) {
            case SINGLE ->
                switch (kind) {
                    case 0, 1, 2, 3, 4, 5, 6 -> Operation.get(key);
                    case 7, 8 -> Operation.put(key, value);
                    case 9, 10 ->
                        Operation.put(key, Payload.expiring(chaos.skewMillis() + 1_000 + random.nextInt(3_000), value));
                    case 11, 12 -> {
                        String read = chaos.http().lastRead(key);
                        yield read == null ? Operation.get(key) : Operation.putIfSame(key, read, value);
                    }
                    case 13, 14, 15 -> Operation.putIfAbsent(key, value);
                    default -> Operation.delete(key);
                };
            case COUNTER ->
                kind < 5
                        ? Operation.get(key)
                        : kind < 6 ? Operation.delete(key) : Operation.increment(key, random.nextInt(1, 10));
            case GROUP -> kind < 10 ? Operation.range(keys) : Operation.batch(keys, value);
            case MIXED ->
                switch (kind) {
                    case 0, 1, 2, 3 -> Operation.get(key);
                    case 4, 5, 6, 7, 8, 9 -> Operation.range(keys);
                    case 10, 11, 12 -> Operation.put(key, value);
                    case 13 -> Operation.putIfAbsent(key, value);
                    case 14, 15 -> Operation.delete(key);
                    default -> Operation.batch(keys, value);
                };
        };
    }

    /** The outcome of all attempts together: what was unknown once is known only by an answer. */
    private StoreClient.Answer send(Operation operation, @Nullable String key) throws InterruptedException {
        boolean unknown = false;
        StoreClient.Answer answer = StoreClient.Answer.of(Outcome.refused());
        for (int attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
            answer = attempt(operation, key);
            if (isAnswered(answer.outcome())) {
                return answer;
            }
            unknown |= answer.outcome().kind() == Outcome.Kind.UNKNOWN;
            node = (node + 1) % urls.size();
            LockSupport.parkNanos(PAUSE_NANOS);
            boolean harmless = operation.kind().reads() || key != null || !unknown;
            if (!harmless || onlyReads || chaos.stopped()) {
                break;
            }
        }
        return unknown ? StoreClient.Answer.of(Outcome.unknown()) : answer;
    }

    private StoreClient.Answer attempt(Operation operation, @Nullable String key) throws InterruptedException {
        if (onlyReads || random.nextInt(50) == 0) {
            node = random.nextInt(urls.size());
        }
        String consistency = random.nextBoolean() ? "lease" : "linearizable";
        StoreClient.Terms terms = new StoreClient.Terms(consistency, onlyReads ? READER_TIMEOUT : StoreClient.TIMEOUT);
        StoreClient.Answer answer = chaos.http().send(urls.get(node), operation, key, terms);
        if (answer.trouble() != null) {
            chaos.violation(Check.ANSWERS, "an answer that should not be: " + answer.trouble());
        }
        return answer;
    }

    private void repeat(Repetition repetition) throws InterruptedException {
        StoreClient.Answer again = send(repetition.operation(), repetition.key());
        boolean answered = isAnswered(again.outcome());
        if (answered
                && !(again.outcome().equals(repetition.answer().outcome())
                        && again.revision() == repetition.answer().revision())) {
            chaos.violation(
                    Check.HISTORIES,
                    "a repetition of " + repetition.operation() + " was answered with " + again + ", and first with "
                            + repetition.answer());
        }
        chaos.timeline().repeated(answered);
        repetition.component().release(null);
    }
}
