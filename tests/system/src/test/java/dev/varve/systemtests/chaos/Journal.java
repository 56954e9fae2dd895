package dev.varve.systemtests.chaos;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.client.Change;
import dev.varve.client.Changes;
import dev.varve.systemtests.chaos.Session.Reply;
import dev.varve.testkit.history.Outcome.Kind;
import dev.varve.testkit.history.WriteSequence;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Numbered writes beside a watch, for a {@link WriteSequence}. Single writes alternate between two shards and two
 * nodes, so only the order of real time relates them. Pipelines overwrite keys, and create and delete others. The watch
 * must report each command as an event of its own, in that order. Any thread may check a restored moment.
 */
final class Journal implements Workload {

    /** The prefix of the watch. It also has the {@link Accounts}, whose boundary lies between the two keys. */
    static final String PREFIX = "account";

    private static final List<String> KEYS = List.of(PREFIX + "-journal", PREFIX + "s-journal");
    private static final int SINGLE_WRITES = 4;
    private static final int LAST_STEPS = 60;
    private static final int LINES_MIN = 20;
    private static final Duration PAUSE = Duration.ofMillis(300);
    private static final String SCRIPT = "return redis.call('set', KEYS[1], ARGV[1])";

    private final Chaos chaos;
    private final Clients clients;
    private final Session second;
    private final WriteSequence sequence = new WriteSequence();

    /** The watch's news. The writer checks them between its writes, when it knows all outcomes. */
    private final Queue<Runnable> unchecked = new ConcurrentLinkedQueue<>();

    /** The revisions of the writes, as the watch has reported them. */
    private final Map<Integer, Long> revisions = new ConcurrentHashMap<>();

    /** The single writes that have followed another one at once, unless their moment has been restored. */
    private final Set<Integer> followers = ConcurrentHashMap.newKeySet();

    private final AtomicInteger sent = new AtomicInteger();
    private final AtomicInteger pipelines = new AtomicInteger();
    private final AtomicInteger lines = new AtomicInteger();
    private final AtomicInteger watches = new AtomicInteger();
    private @Nullable Thread watcher;

    Journal(Chaos chaos, Clients clients) {
        this.chaos = chaos;
        this.clients = clients;
        this.second = clients.newSession();
    }

    @Override
    public void step(Session session) throws InterruptedException {
        if (watcher == null) {
            watcher = clients.start(this::watch);
        }
        var _ = alternate(session);
        pipeline(session);
        checkWatch();
        Thread.sleep(PAUSE);
    }

    /** Makes some single writes. Returns whether all have succeeded. */
    private boolean alternate(Session session) {
        second.wander();
        int first = session.random().nextInt(KEYS.size());
        boolean allDone = true;
        for (int i = 0; i < SINGLE_WRITES; i++) {
            String key = KEYS.get((first + i) % KEYS.size());
            if (i > 0) {
                followers.add(sent.get());
            }
            allDone &= send(i % 2 == 0 ? session : second, List.of(key), List.of(List.of("SET", key, sent.toString())));
        }
        return allDone;
    }

    /** Half of the pipelines stay in one shard. The name of a temporary key ends with the number of its delete. */
    private void pipeline(Session session) {
        RandomGenerator random = session.random();
        List<String> used = random.nextBoolean() ? KEYS : List.of(KEYS.get(random.nextInt(KEYS.size())));
        int size = random.nextInt(3, 7);
        int creation = random.nextInt(size - 1);
        int deletion = random.nextInt(creation + 1, size);
        String temporary = used.get(random.nextInt(used.size())) + "/" + (sent.get() + deletion);
        List<String> keys = new ArrayList<>();
        List<List<String>> commands = new ArrayList<>();
        for (int i = 0; i < size; i++) {
            String key = i == creation || i == deletion ? temporary : used.get(random.nextInt(used.size()));
            keys.add(key);
            commands.add(i == deletion ? List.of("DEL", key) : put(key, Integer.toString(sent.get() + i), random));
        }
        pipelines.addAndGet(send(session, keys, commands) ? 1 : 0);
    }

    private static List<String> put(String key, String value, RandomGenerator random) {
        return switch (random.nextInt(6)) {
            case 0 -> List.of("GETSET", key, value);
            case 1 -> List.of("EVAL", SCRIPT, "1", key, value);
            default -> List.of("SET", key, value);
        };
    }

    /** Returns whether all commands have succeeded. */
    private boolean send(Session session, List<String> keys, List<List<String>> commands) {
        int first = sent.getAndAdd(commands.size());
        List<Reply> replies = session.pipeline(commands);
        for (int i = 0; i < commands.size(); i++) {
            Reply reply = replies.get(i);
            sequence.add(keys.get(i), first, reply.text().equals(":0") ? Kind.MISSED : reply.kind());
        }
        return replies.stream().allMatch(Reply::isDone);
    }

    // ---- The watch ----

    /** Runs until its thread is interrupted. */
    private void watch(Session session) throws InterruptedException {
        while (true) {
            var _ = session.watch(PREFIX, null, this::restart, line -> unchecked.add(() -> check(line)));
            Thread.sleep(PAUSE);
        }
    }

    private void restart() {
        int next = sent.get();
        unchecked.add(() -> sequence.watchFrom(next));
        watches.incrementAndGet();
    }

    private void checkWatch() {
        for (Runnable check = unchecked.poll(); check != null; check = unchecked.poll()) {
            check.run();
        }
    }

    private void check(Changes line) {
        List<Integer> numbers = new ArrayList<>();
        for (Change change : line.changes()) {
            if (change instanceof Change.Put put && isOwn(put.key())) {
                numbers.add(Integer.valueOf(new String(put.value(), UTF_8)));
            } else if (change instanceof Change.Delete delete && isOwn(delete.key())) {
                numbers.add(Integer.valueOf(new String(delete.key(), UTF_8).replaceFirst(".*/", "")));
            }
        }
        sequence.checkLine(numbers)
                .forEach(violation -> chaos.violation(Check.WATCHES, violation + ", at " + line.revision()));
        numbers.forEach(number -> revisions.put(number, StoreClient.revision(line.revision())));
        lines.addAndGet(numbers.isEmpty() ? 0 : 1);
    }

    private static boolean isOwn(byte[] key) {
        return KEYS.stream().anyMatch(new String(key, UTF_8)::startsWith);
    }

    // ---- Restores ----

    /**
     * Returns the moment in a range of revisions at which a wrong order is most likely: the revision of the write that
     * is least above that of the write before it, or furthest below. It returns each moment only once.
     */
    Optional<Long> takeClosestMoment(long first, long last) {
        Optional<Integer> closest = followers.stream()
                .filter(number -> revisions.containsKey(number) && revisions.containsKey(number - 1))
                .filter(number -> revisions.get(number) >= first && revisions.get(number) <= last)
                .min(Comparator.comparingLong(number -> revisions.get(number) - revisions.get(number - 1)));
        closest.ifPresent(followers::remove);
        return closest.map(revisions::get);
    }

    /** @param values of at least the keys with the {@link #PREFIX} */
    void checkRestored(long revision, Map<String, String> values) {
        Map<String, Integer> numbers = KEYS.stream()
                .filter(values::containsKey)
                .collect(Collectors.toMap(key -> key, key -> Integer.valueOf(values.get(key))));
        sequence.checkSnapshot(KEYS, numbers)
                .forEach(violation -> chaos.violation(
                        Check.RESTORED_MOMENTS, "the restored moment " + revision + " never existed: " + violation));
    }

    /**
     * Goes on alone for a while. Beside the other clients, a write takes longer than the clocks of the leaders differ,
     * which hides a wrong order.
     */
    @Override
    public void finish(Session session) throws IOException, InterruptedException {
        try {
            for (int i = 0; i < (chaos.hasShards() ? LAST_STEPS : 1); i++) {
                session.wander();
                chaos.require("nobody can write the journal in the end", () -> alternate(session));
            }
            chaos.require("a watch does not report the last writes of the journal", () -> {
                checkWatch();
                return sequence.isReported();
            });
        } finally {
            if (watcher != null) {
                watcher.interrupt();
            }
        }
    }

    @Override
    public boolean hasWorked() {
        return pipelines.get() > 0 && lines.get() >= LINES_MIN;
    }

    @Override
    public String summary() {
        return "%,d numbered writes with %,d pipelines, and %,d of their events in %d watches"
                .formatted(sent.get(), pipelines.get(), lines.get(), watches.get());
    }
}
