package dev.varve.systemtests.chaos;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.client.Change;
import dev.varve.client.Changes;
import dev.varve.systemtests.chaos.Session.Reply;
import dev.varve.testkit.history.Outcome.Kind;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.random.RandomGenerator;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Transfers between accounts in several shards. Each account also counts the transfers from it. The balances must add
 * up to 0 in every read, after each line of a watch, and in each restored moment. A read must count all transfers that
 * were acknowledged before it, and none that was refused. All ranges, batches, watches and restores must agree on the
 * state at each revision. Thread-safe.
 */
final class Accounts {

    static final int COUNT = 8;

    static final String PREFIX = "account/";

    /** The key whose put ends the watches. */
    private static final String END = PREFIX + "end";

    /** The keys of the balances, and then those of the counts. A state has their values in this order. */
    private static final List<String> KEYS = IntStream.range(0, 2 * COUNT)
            .mapToObj(i -> i < COUNT ? balance(i) : balance(i - COUNT) + "/count")
            .toList();

    private static final long UNSEEN = Long.MIN_VALUE;
    private static final Pattern RESULT = Pattern.compile("\"value\":\"(-?\\d+)\"");
    private static final String SCRIPT = """
            redis.call('decrby', KEYS[1], ARGV[1])
            redis.call('incrby', KEYS[2], ARGV[1])
            return redis.call('incr', KEYS[1] .. '/count')
            """;

    private final Chaos chaos;
    private final ShardOperator operator;
    private final AtomicLong begun = new AtomicLong();
    private final AtomicLong acknowledged = new AtomicLong();
    private final AtomicLong refused = new AtomicLong();
    private final AtomicLong spanning = new AtomicLong();
    private final AtomicLong reads = new AtomicLong();
    private final AtomicLong namedReads = new AtomicLong();
    private final AtomicLong watchedMoments = new AtomicLong();
    private final AtomicLong lines = new AtomicLong();
    private final AtomicLong positionsLost = new AtomicLong();
    private final ConcurrentNavigableMap<Long, List<Seen>> seen = new ConcurrentSkipListMap<>();

    /** For each watch, the state at its start and after each of its lines, by revision. */
    private final Queue<NavigableMap<Long, long[]>> watches = new ConcurrentLinkedQueue<>();

    private long comparisons;

    /** The state at a revision, as an answer shows it. */
    private record Seen(String by, long revision, long[] state) {}

    Accounts(Chaos chaos, ShardOperator operator) {
        this.chaos = chaos;
        this.operator = operator;
    }

    static String balance(int account) {
        return PREFIX + account;
    }

    /** Makes one transfer or one read. */
    void call(Session session) throws InterruptedException {
        if (session.random().nextInt(3) > 0) {
            transfer(session);
        } else {
            read(session);
        }
    }

    private void transfer(Session session) throws InterruptedException {
        RandomGenerator random = session.random();
        int from = random.nextInt(COUNT);
        int to = (from + 1 + random.nextInt(COUNT - 1)) % COUNT;
        int amount = 1 + random.nextInt(1000);
        begun.incrementAndGet();
        Reply reply = switch (random.nextInt(4)) {
            case 0 ->
                session.transaction(List.of(
                        List.of("INCRBY", balance(to), Integer.toString(amount)),
                        List.of("DECRBY", balance(from), Integer.toString(amount)),
                        List.of("INCR", KEYS.get(COUNT + from))));
            case 1 ->
                session.redis(
                        List.of(List.of("EVAL", SCRIPT, "2", balance(from), balance(to), Integer.toString(amount))));
            default -> batch(session, List.of(from, to, COUNT + from), List.of(-amount, amount, 1));
        };
        if (reply.isDone()) {
            acknowledged.incrementAndGet();
            spanning.addAndGet(operator.spans(List.of(balance(from), balance(to))) ? 1 : 0);
        } else if (reply.kind() == Kind.REFUSED) {
            refused.incrementAndGet();
        }
    }

    private Reply batch(Session session, List<Integer> keys, List<Integer> amounts) throws InterruptedException {
        List<String> increments = IntStream.range(0, keys.size())
                .mapToObj(i ->
                        "{\"increment\":{\"key\":\"%s\",\"by\":%d}}".formatted(KEYS.get(keys.get(i)), amounts.get(i)))
                .toList();
        Reply reply = session.batch(List.of(), increments);
        if (reply.isDone()) {
            List<Long> results = RESULT.matcher(reply.text())
                    .results()
                    .map(result -> Long.valueOf(result.group(1)))
                    .toList();
            long[] state = new long[KEYS.size()];
            Arrays.fill(state, UNSEEN);
            IntStream.range(0, keys.size()).forEach(i -> state[keys.get(i)] = results.get(i));
            remember(new Seen("a batch", reply.revision(), state));
        }
        return reply;
    }

    private void remember(Seen answer) {
        seen.merge(
                answer.revision,
                List.of(answer),
                (known, added) -> Stream.concat(known.stream(), added.stream()).toList());
    }

    private void read(Session session) throws InterruptedException {
        long least = acknowledged.get();
        switch (session.random().nextInt(6)) {
            case 0, 1 -> {
                List<String> words =
                        Stream.concat(Stream.of("MGET"), KEYS.stream()).toList();
                Reply reply = session.redis(List.of(words));
                checkValues("MGET", reply, least);
                namedReads.addAndGet(reply.isDone() && operator.spans(KEYS) ? 1 : 0);
            }
            case 2 -> {
                List<List<String>> gets =
                        KEYS.stream().map(key -> List.of("GET", key)).toList();
                checkValues("a transaction", session.transaction(gets), least);
            }
            case 3 -> {
                Reply reply = session.get("/v1/keys?prefix=" + PREFIX + "&consistency=stale");
                if (reply.isDone()) {
                    check("a stale range", state(reply), 0);
                }
            }
            default -> range(session, session.random().nextBoolean());
        }
    }

    private void checkValues(String by, Reply reply, long least) {
        if (reply.isDone()) {
            long[] state = reply.elements().stream()
                    .mapToLong(value -> value.equals("nil") ? 0 : Long.parseLong(value.replace("\"", "")))
                    .toArray();
            check(by, state, least);
        }
    }

    private Reply range(Session session, boolean reverse) throws InterruptedException {
        long least = acknowledged.get();
        Reply reply = session.get("/v1/keys?prefix=" + PREFIX + "&reverse=" + reverse);
        if (reply.isDone()) {
            check("a range at " + reply.revision(), state(reply), least);
            remember(new Seen("a range", reply.revision(), state(reply)));
        }
        return reply;
    }

    private static long[] state(Reply range) {
        return state(StoreClient.entries(range.text()));
    }

    private static long[] state(Map<String, String> entries) {
        return KEYS.stream()
                .mapToLong(key -> Long.parseLong(entries.getOrDefault(key, "0")))
                .toArray();
    }

    private static long transfers(long[] state) {
        return Arrays.stream(state, COUNT, 2 * COUNT).sum();
    }

    private void check(String by, long[] state, long least) {
        reads.incrementAndGet();
        check(Check.HISTORIES, by, state, least);
    }

    private void check(Check check, String by, long[] state, long least) {
        long never = refused.get(); // First, so that each of these has begun.
        long most = begun.get() - never;
        if (Arrays.stream(state, 0, COUNT).sum() != 0) {
            chaos.violation(check, "the balances in " + by + " do not add up to 0: " + Arrays.toString(state));
        } else if (transfers(state) < least || transfers(state) > most) {
            chaos.violation(
                    check, by + " counts " + transfers(state) + " transfers, but there were " + least + " to " + most);
        }
    }

    // ---- Restores ----

    /** Returns the revisions of batches and ranges that are above one revision, and not above another. */
    Set<Long> revisions(long after, long last) {
        return seen.subMap(after, false, last, true).keySet();
    }

    /** @param latest true if the moment must have all acknowledged transfers */
    void checkRestored(long revision, Map<String, String> values, boolean latest) {
        long[] state = state(values);
        Seen restored = new Seen("the restored moment " + revision, revision, state);
        check(Check.RESTORED_MOMENTS, restored.by, state, latest ? acknowledged.get() : 0);
        List<NavigableMap<Long, long[]>> covering = watches.stream()
                .filter(states -> states.firstKey() <= revision && revision <= states.lastKey())
                .toList();
        covering.forEach(states -> agrees(Check.RESTORED_MOMENTS, restored, states));
        watchedMoments.addAndGet(covering.isEmpty() ? 0 : 1);
    }

    // ---- Watches ----

    /** Keeps a copy of the accounts until {@link #endWatches}. It starts again from a range after so many lines. */
    void watch(Session session, int linesMax) throws InterruptedException {
        boolean ended = false;
        while (!ended) {
            session.wander();
            Reply range = range(session, false);
            ended = range.text().contains(END);
            if (range.isDone() && !ended) {
                ended = follow(session, range, linesMax);
            }
        }
    }

    /** Returns whether the watch has seen the end. */
    private boolean follow(Session session, Reply range, int linesMax) {
        NavigableMap<Long, long[]> states = new ConcurrentSkipListMap<>(Map.of(range.revision(), state(range)));
        watches.add(states);
        Session.WatchEnd end = session.watch(
                PREFIX,
                StoreClient.revisionIn(range.text()),
                () -> {},
                line -> apply(line, states) && states.size() <= linesMax);
        positionsLost.addAndGet(end == Session.WatchEnd.POSITION_LOST ? 1 : 0);
        compare(states);
        return end == Session.WatchEnd.STOPPED && states.size() <= linesMax;
    }

    /** Adds the state after a line. Returns false at the end. */
    private boolean apply(Changes line, NavigableMap<Long, long[]> states) {
        long revision = StoreClient.revision(line.revision());
        long[] before = states.lastEntry().getValue();
        long[] state = before.clone();
        for (Change change : line.changes()) {
            if (!(change instanceof Change.Put put)) {
                chaos.violation(
                        Check.WATCHES, "a watch reports " + change + " at " + revision + ", which nobody has made");
                continue;
            }
            String key = new String(put.key(), UTF_8);
            if (key.equals(END)) {
                return false;
            }
            state[KEYS.indexOf(key)] = Long.parseLong(new String(put.value(), UTF_8));
        }
        // Unrelated transfers in different shards can share a revision, and so a line.
        if (revision <= states.lastKey()
                || Arrays.stream(state, 0, COUNT).sum() != 0
                || 3 * (transfers(state) - transfers(before)) != line.changes().size()) {
            chaos.violation(
                    Check.WATCHES,
                    "a watch goes from %s at %d to %s at %d"
                            .formatted(Arrays.toString(before), states.lastKey(), Arrays.toString(state), revision));
        }
        states.put(revision, state);
        lines.incrementAndGet();
        return true;
    }

    /** Lets the watches end when they have reported all transfers. */
    void endWatches(Session session) throws IOException, InterruptedException {
        List<String> put = List.of("{\"put\":{\"key\":\"" + END + "\",\"value\":\"\"}}");
        chaos.require(
                "nobody can write in the end",
                () -> session.batch(List.of(), put).isDone());
    }

    /** Counts the transfers once more. No client may run any more. */
    void finish(Session session) throws IOException, InterruptedException {
        chaos.require("nobody can read the accounts in the end", () -> {
            Reply reply = range(session, false);
            if (reply.isDone()) {
                check(Check.LOST_WRITES, "the last range", state(reply), acknowledged.get());
            }
            return reply.isDone();
        });
    }

    /** Compares all watches with all answers, also with those that came after a watch had ended. */
    void compareWatches() {
        comparisons = watches.stream().mapToLong(this::compare).sum();
    }

    /** Compares a watch with the answers so far, up to the first that differs. Returns how many agree. */
    private long compare(NavigableMap<Long, long[]> states) {
        return seen.subMap(states.firstKey(), true, states.lastKey(), true).values().stream()
                .flatMap(List::stream)
                .takeWhile(answer -> agrees(Check.WATCHES, answer, states))
                .count();
    }

    private boolean agrees(Check check, Seen answer, NavigableMap<Long, long[]> states) {
        Map.Entry<Long, long[]> watched = states.floorEntry(answer.revision);
        long[] state = watched.getValue();
        if (IntStream.range(0, state.length).allMatch(i -> answer.state[i] == UNSEEN || answer.state[i] == state[i])) {
            return true;
        }
        chaos.violation(
                check,
                "%s has %s at %d, but a watch has %s since %d"
                        .formatted(
                                answer.by,
                                Arrays.toString(answer.state).replace(Long.toString(UNSEEN), "?"),
                                answer.revision,
                                Arrays.toString(state),
                                watched.getKey()));
        return false;
    }

    /** Returns how many {@code MGET}s have spanned shards. */
    long namedReads() {
        return namedReads.get();
    }

    long watchedMoments() {
        return watchedMoments.get();
    }

    long spanningTransfers() {
        return spanning.get();
    }

    long lines() {
        return lines.get();
    }

    String summary() {
        return ("%,d transfers acknowledged, %,d of them across shards; the sum was checked in %,d reads (%,d of them"
                        + " MGET across shards) and %,d lines of %,d watches (%d compacted), and those against %,d answers")
                .formatted(
                        acknowledged.get(),
                        spanning.get(),
                        reads.get(),
                        namedReads.get(),
                        lines.get(),
                        watches.size(),
                        positionsLost.get(),
                        comparisons);
    }
}
