package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.RangeQuery;
import dev.varve.client.VarveClient;
import dev.varve.client.WriteBatch;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;

/**
 * The clients of {@link GrowthStoryTest} and {@link LostZoneTest}. Writers put new keys of evenly spread octal digits,
 * and note them in a ledger. A bank moves money between accounts. For one thread.
 */
final class StoryClients implements AutoCloseable {

    /** They lie before, among and behind the keys of the ledger. */
    static final List<String> ACCOUNTS = List.of("-anna", "5-karl", "zoe");

    private static final String TRANSFERS = "transfers";
    private static final int WRITERS = 3;
    private static final int LARGE_BYTES = 64 << 10;
    private static final int SMALL_BYTES = 16;

    /** The writers then put at most 5 MiB a second. Real disks take hours to fill, and not less than a minute. */
    private static final Duration FILL_PAUSE = Duration.ofMillis(40);

    private static final Duration PAUSE = Duration.ofMillis(250);

    /** The size of each acknowledged value, by the number of its key. */
    private final Map<Integer, Integer> ledger = new ConcurrentHashMap<>();

    private final AtomicInteger numbers = new AtomicInteger();
    private final AtomicLong largeBytes = new AtomicLong();
    private final AtomicLong transfers = new AtomicLong();
    private final Crew writers = new Crew();
    private final Crew bank = new Crew();
    private volatile long wantedBytes;

    void start(List<String> urls) {
        writers.start(urls, WRITERS, this::put);
        bank.start(urls, 1, this::transfer);
    }

    /** Lets the writers put large values until these have a total size. Afterwards they put small ones again. */
    void fillTo(long bytes) {
        wantedBytes = bytes;
    }

    /** Returns the size of all large values. */
    long largeBytes() {
        return largeBytes.get();
    }

    int keys() {
        return ledger.size();
    }

    long transfers() {
        return transfers.get();
    }

    private Duration put(VarveClient client) {
        boolean fills = largeBytes.get() < wantedBytes;
        int number = numbers.getAndIncrement();
        int size = fills ? LARGE_BYTES : SMALL_BYTES;
        client.put(key(number), value(number, size));
        ledger.put(number, size);
        largeBytes.addAndGet(fills ? size : 0);
        return fills ? FILL_PAUSE : PAUSE;
    }

    private Duration transfer(VarveClient client) {
        long turn = transfers.get();
        client.write(new WriteBatch()
                .increment(account(turn), -turn)
                .increment(account(turn + 1), turn)
                .increment(TRANSFERS.getBytes(UTF_8), 1));
        transfers.incrementAndGet();
        return PAUSE;
    }

    private static byte[] account(long turn) {
        return ACCOUNTS.get((int) (turn % ACCOUNTS.size())).getBytes(UTF_8);
    }

    /** Multiples of the golden ratio are spread evenly, and never repeat. */
    private static byte[] key(int number) {
        return String.format(Locale.ROOT, "%010o", number * 663_608_943L % (1 << 30))
                .getBytes(UTF_8);
    }

    /** Returns bytes that cannot be compressed. */
    private static byte[] value(int number, int size) {
        byte[] value = new byte[size];
        new SplittableRandom(number).nextBytes(value);
        return value;
    }

    /** Throws the failure of a client, if there was one. */
    void checkRunning() {
        writers.checkRunning();
        bank.checkRunning();
    }

    void stopWriters() {
        writers.stop();
    }

    void stop() {
        writers.stop();
        bank.stop();
    }

    /** Checks that a cluster has the acknowledged keys, each with its value, and no others. No client may run. */
    void checkLedger(VarveClient client) {
        assertThat(client.count(RangeQuery.between(RangeQuery.first(), new byte[] {'~'})))
                .isEqualTo(ledger.size() + ACCOUNTS.size() + 1);
        IntStream.range(0, numbers.get())
                .parallel()
                .forEach(number -> assertThat(Arrays.equals(
                                client.get(key(number)), value(number, Objects.requireNonNull(ledger.get(number)))))
                        .as("the value of %s", new String(key(number), UTF_8))
                        .isTrue());
    }

    /** Checks that the accounts sum up to zero, and returns the number of their transfers. No client may run. */
    long checkAccounts(VarveClient client) {
        List<Long> balances =
                ACCOUNTS.stream().map(account -> number(client, account)).toList();
        assertThat(balances.stream().mapToLong(balance -> balance).sum())
                .as("the sum of %s", balances)
                .isZero();
        return number(client, TRANSFERS);
    }

    private static long number(VarveClient client, String key) {
        return Long.parseLong(new String(Objects.requireNonNull(client.get(key.getBytes(UTF_8)), key), UTF_8));
    }

    /** Lets the clients end after their present writes. */
    @Override
    public void close() {
        writers.close();
        bank.close();
    }
}
