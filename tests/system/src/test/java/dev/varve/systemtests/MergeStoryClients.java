package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.PutOptions;
import dev.varve.client.VarveClient;
import dev.varve.client.WriteBatch;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * The clients of {@link MergeStoryTest}. They note each acknowledged put in a ledger. For one thread.
 *
 * <ul>
 *   <li>A writer puts events: large values under ascending keys, which expire. The same batch puts a small receipt
 *       beside the event, which stays, and counts it in the first shard.
 *   <li>A holder renews locks by {@code If-Match}. They lie among the events, and at both ends of the hot range.
 *   <li>A bank moves money between the first key, the events, and both ends of the hot range.
 *   <li>Readers make the hot range busy, with up to 330 requests a second. The others together send about ten.
 * </ul>
 */
final class MergeStoryClients implements AutoCloseable {

    /** At most so many events live at once. */
    static final int LIVE_EVENTS = 48;

    static final int EVENT_BYTES = 48 << 10;
    static final String FIRST_HOT = "hot/000";
    static final String LAST_HOT = "hot/199";

    private static final Duration EVENT_TTL = Duration.ofSeconds(12);
    private static final Duration EVENT_PAUSE = EVENT_TTL.dividedBy(LIVE_EVENTS);
    private static final Duration LOCK_TTL = Duration.ofHours(1);
    private static final Duration PAUSE = Duration.ofMillis(400);
    private static final int HOT_KEYS = 200;
    private static final int READERS = 10;
    private static final Duration READ_PAUSE = Duration.ofMillis(30);
    private static final String COUNT = "count";
    private static final List<String> ACCOUNTS =
            List.of("account", event(3 * LIVE_EVENTS) + "/account", FIRST_HOT + "/account", LAST_HOT + "/account");

    private final WatchedHistory history;
    private final Crew steady = new Crew();
    private final Crew writer = new Crew();
    private final Crew readers = new Crew();
    private final AtomicInteger events = new AtomicInteger();
    private final List<Lock> locks = new CopyOnWriteArrayList<>();
    private final AtomicInteger renewals = new AtomicInteger();
    private final AtomicInteger transfers = new AtomicInteger();

    /** The values that each key has had, as {@link WatchedHistory#text}. A key has one writer at a time. */
    private final Map<String, List<String>> ledger = new ConcurrentHashMap<>();

    /** A key, and the revision of its last put. */
    private record Lock(String key, String revision) {}

    /** @param history tells the writer which events have expired */
    MergeStoryClients(WatchedHistory history) {
        this.history = history;
    }

    /** Starts the holder and the bank. */
    void start(List<String> urls) {
        try (VarveClient client = Crew.connect(urls)) {
            WriteBatch batch = new WriteBatch();
            for (int i = 0; i < HOT_KEYS; i++) {
                batch.put(bytes(hot(i)), bytes(hot(i)));
                note(hot(i), hot(i));
            }
            client.write(batch);
            locks.add(put(client, FIRST_HOT + "/lock", PutOptions.onlyIfAbsent()));
            locks.add(put(client, LAST_HOT + "/lock", PutOptions.onlyIfAbsent()));
        }
        steady.start(urls, 1, this::renew);
        steady.start(urls, 1, this::transfer);
    }

    void startEvents(List<String> urls) {
        writer.start(urls, 1, this::putEvent);
    }

    void stopEvents() {
        writer.stop();
    }

    void startReaders(List<String> urls) {
        readers.start(urls, READERS, MergeStoryClients::read);
    }

    void stopReaders() {
        readers.stop();
    }

    /** Stops the holder and the bank. Returns the revision of a last write, which follows all others. */
    String stop(VarveClient client) {
        steady.stop();
        String last = "";
        for (Lock lock : locks) {
            last = renew(client, lock).revision;
        }
        return last;
    }

    int events() {
        return events.get();
    }

    int renewals() {
        return renewals.get();
    }

    // ---- Their requests ----

    private Duration putEvent(VarveClient client) {
        int number = events.get();
        if (number - history.expiries() >= LIVE_EVENTS) {
            return EVENT_PAUSE;
        }
        String key = event(number);
        byte[] value = new byte[EVENT_BYTES];
        new SplittableRandom(number).nextBytes(value);
        client.write(new WriteBatch()
                .put(bytes(key), value, EVENT_TTL)
                .put(bytes(key + "/receipt"), bytes(key))
                .increment(bytes(COUNT), 1));
        note(key, WatchedHistory.text(value));
        note(key + "/receipt", key);
        note(COUNT, Integer.toString(number + 1));
        if (number % LIVE_EVENTS == 0) {
            locks.add(put(client, key + "/lock", PutOptions.onlyIfAbsent()));
        }
        events.incrementAndGet();
        return EVENT_PAUSE;
    }

    private Duration renew(VarveClient client) {
        int turn = renewals.getAndIncrement() % locks.size();
        locks.set(turn, renew(client, locks.get(turn)));
        return PAUSE;
    }

    private Lock renew(VarveClient client, Lock lock) {
        Lock renewed = put(client, lock.key, PutOptions.onlyIfRevision(lock.revision));
        assertThat(WatchedHistory.number(renewed.revision))
                .as("the fencing token of %s", lock.key)
                .isGreaterThan(WatchedHistory.number(lock.revision));
        return renewed;
    }

    private Lock put(VarveClient client, String key, PutOptions condition) {
        String value = "renewal " + renewals.get();
        String revision = client.put(bytes(key), bytes(value), condition.withTtl(LOCK_TTL));
        note(key, value);
        return new Lock(key, revision);
    }

    private Duration transfer(VarveClient client) {
        int turn = transfers.incrementAndGet();
        String from = ACCOUNTS.get(turn % ACCOUNTS.size());
        String to = ACCOUNTS.get((turn + 1) % ACCOUNTS.size());
        client.write(new WriteBatch().increment(bytes(from), -turn).increment(bytes(to), turn));
        noteIncrement(from, -turn);
        noteIncrement(to, turn);
        return PAUSE;
    }

    private static Duration read(VarveClient client) {
        String key = hot(ThreadLocalRandom.current().nextInt(HOT_KEYS));
        assertThat(client.get(bytes(key))).as(key).isEqualTo(bytes(key));
        return READ_PAUSE;
    }

    // ---- The ledger ----

    private void note(String key, String value) {
        ledger.computeIfAbsent(key, _ -> new ArrayList<>()).add(value);
    }

    private void noteIncrement(String key, long by) {
        long balance = ledger.containsKey(key) ? Long.parseLong(ledger.get(key).getLast()) : 0;
        note(key, Long.toString(balance + by));
    }

    /** Returns the changes that each key must have had when all events have expired. No client may run. */
    Map<String, List<String>> changes() {
        Map<String, List<String>> changes = new TreeMap<>();
        ledger.forEach((key, values) -> changes.put(key, new ArrayList<>(values)));
        for (int number = 0; number < events.get(); number++) {
            requireNonNull(changes.get(event(number))).add(WatchedHistory.EXPIRED);
        }
        return changes;
    }

    /** Throws the failure of a client, if there was one. */
    void checkRunning() {
        List.of(steady, writer, readers).forEach(Crew::checkRunning);
    }

    @Override
    public void close() {
        List.of(steady, writer, readers).forEach(Crew::close);
    }

    static boolean isEvent(String key) {
        return key.matches("event/\\d+");
    }

    private static String event(int number) {
        return String.format(Locale.ROOT, "event/%06d", number);
    }

    private static String hot(int number) {
        return String.format(Locale.ROOT, "hot/%03d", number);
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }
}
