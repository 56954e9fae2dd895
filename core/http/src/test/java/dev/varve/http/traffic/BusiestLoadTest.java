package dev.varve.http.traffic;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import dev.varve.http.metrics.Protocol;
import dev.varve.http.traffic.RequestFacts.Access;
import dev.varve.protocol.ShownKey;
import dev.varve.protocol.TopLoad;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.LongFunction;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Sampling and sketches, in simulated time and with a fixed seed. */
class BusiestLoadTest {

    private static final int TICKS_PER_SECOND = 20;
    private static final RequestFacts.Client CLIENT = new RequestFacts.Client("app", "10.0.0.7", 1, "");

    private long nanos = -5;
    private final Traffic traffic = new Traffic(() -> nanos, InstantSource.system());
    private final LoopTraffic loop = traffic.newLoop();
    private long sent;
    private int samples;

    private static RequestFacts request(Access access, long bytes, String... keys) {
        List<byte[]> named = new ArrayList<>();
        for (String key : keys) {
            named.add(key.getBytes(UTF_8));
        }
        long written = access == Access.WRITES ? bytes : 0;
        return new RequestFacts(Protocol.REDIS, "any", access, named, CLIENT, written, bytes - written, "ok", true);
    }

    /** Sends requests of 100 bytes at an even rate. */
    private void run(int seconds, long perSecond, LongFunction<RequestFacts> numbered) {
        long first = sent;
        for (int tick = 1; tick <= seconds * TICKS_PER_SECOND; tick++) {
            for (; sent < first + tick * perSecond / TICKS_PER_SECOND; sent++) {
                if (loop.picks(100)) {
                    samples++;
                    loop.sample(numbered.apply(sent), nanos);
                }
            }
            nanos += TimeUnit.SECONDS.toNanos(1) / TICKS_PER_SECOND;
            loop.tick();
        }
    }

    private static RequestFacts tenthIsHot(long number) {
        return number % 10 == 0 ? request(Access.WRITES, 100, "app/hot") : request(Access.READS, 100, "k:" + number);
    }

    private TopLoad.Window window(int index) {
        return traffic.busiest().report().windows().get(index);
    }

    @ParameterizedTest
    @ValueSource(ints = {5, 300, 20_000, 500_000})
    void aKeyWithATenthOfTheRequestsIsFirstAtAnyRate(int perSecond) {
        run(40, perSecond, BusiestLoadTest::tenthIsHot);

        for (TopLoad.Window window : traffic.busiest().report().windows()) {
            long requests = perSecond * window.coveredMillis() / 1000;
            TopLoad.Entry first = window.keys().getFirst();
            assertThat(first.name()).hasToString("app/hot");
            assertThat(first.load().reads()).isZero();
            assertThat(first.load().writes()).isCloseTo(requests / 10, withinPercentage(20));
            assertThat(first.load().writtenBytes()).isCloseTo(requests * 10, withinPercentage(20));
            assertThat(window.total().requests()).isCloseTo(requests, withinPercentage(10));
            assertThat(window.prefixes()).map(entry -> entry.name().toString()).containsExactly("k:", "app/");
            assertThat(window.users().getFirst().load()).isEqualTo(window.total());
        }
        assertThat(samples).isLessThan(Sampler.SAVED_MAX + 41 * TICKS_PER_SECOND * Sampler.PER_TICK);
    }

    @Test
    void fewRequestsAreExactAlsoRightAfterAFlood() {
        run(4, 500_000, number -> request(Access.READS, 100, "flood:" + number));
        assertThat(window(0).keys()).as("keys that were sampled by chance").isEmpty();

        run(12, 5, BusiestLoadTest::tenthIsHot);

        assertThat(window(0).coveredMillis()).isEqualTo(10_000);
        assertThat(window(0).total()).isEqualTo(new TopLoad.Load(45, 5, 4500, 500));
        assertThat(window(1).total().reads()).isCloseTo(2_000_000, withinPercentage(15));
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2})
    void aBusyKeyStaysFirstWhenAFloodAddsHeavySamplesOfIt(int heavy) {
        run(1, 200, BusiestLoadTest::tenthIsHot);
        traffic.busiest().add(request(Access.READS, 100, "k:1"), 2000, nanos);
        for (int i = 0; i < heavy; i++) {
            traffic.busiest().add(tenthIsHot(0), 1000, nanos);
        }

        TopLoad.Entry first = window(0).keys().getFirst();
        assertThat(first.name()).hasToString("app/hot");
        assertThat(first.load()).isEqualTo(new TopLoad.Load(0, 20 + heavy, 0, 100L * (20 + heavy)));
    }

    @Test
    void loadLeavesTheWindowsWhileTheServerIsIdle() {
        run(1, 10, BusiestLoadTest::tenthIsHot);
        nanos += TimeUnit.SECONDS.toNanos(12);
        assertThat(window(0).keys()).isEmpty();
        assertThat(window(1).total().requests()).isEqualTo(10);

        nanos += TimeUnit.DAYS.toNanos(1);

        assertThat(window(1).total()).isEqualTo(TopLoad.Load.NONE);
        assertThat(window(1).coveredMillis()).isBetween(300_000L, 360_000L);
    }

    @Test
    void aRareLargeRequestLeadsByBytes() {
        run(5, 100_000, BusiestLoadTest::tenthIsHot);
        long bytes = 64 << 20;
        assertThat(loop.picks(bytes)).isTrue();
        loop.sample(request(Access.READS, bytes, "video"), nanos);
        run(3, 100_000, BusiestLoadTest::tenthIsHot);

        TopLoad.Entry largest = window(1).keys().stream()
                .max(Comparator.comparingLong(entry -> entry.load().bytes()))
                .orElseThrow();
        assertThat(largest.name()).hasToString("video");
        assertThat(largest.load().readBytes()).isCloseTo(bytes, withinPercentage(1));
    }

    @Test
    void aKeyInEveryLargeBatchIsFound() {
        run(10, 100, number -> {
            String[] keys = new String[100];
            for (int i = 0; i < keys.length; i++) {
                keys[i] = i == 37 || i % 20 == 0 ? "app/hot" : "k:" + number + ":" + i;
            }
            return request(Access.WRITES, 100, keys);
        });

        assertThat(window(0).keys().getFirst().name()).hasToString("app/hot");
        assertThat(window(0).prefixes().getFirst().load().writes()).isEqualTo(1000);
    }

    @Test
    void aSketchKeepsItsSizeAndAdmitsALateLeader() {
        FrequentItems sketch = new FrequentItems();
        for (int i = 0; i < 20_000; i++) {
            String name = i < 5000 ? "early" + i % 100 : i % 10 == 0 ? "late" : "once" + i;
            sketch.add(ShownKey.of(name), Amounts.of(false, 1, 1));
        }
        Map<ShownKey, Amounts> kept = new HashMap<>();
        sketch.addTo(kept);

        assertThat(kept).hasSizeLessThan(FrequentItems.CAPACITY);
        assertThat(kept.getOrDefault(ShownKey.of("late"), new Amounts()).load().reads())
                .isBetween(1500L - 20_000 / (FrequentItems.KEPT + 1), 1500L);
    }

    @ParameterizedTest
    @CsvSource({
        "app/users/1, app/",
        "session:1/a, session:",
        "/etc/hosts, /etc/",
        "@redis-db/3/cart:7, @redis-db/3/cart:",
        "@redis-db/3/plain, @redis-db/3/",
        "plain,",
        "'',"
    })
    void aPrefixEndsAtTheFirstSeparator(String key, String expected) {
        byte[] prefix = BusiestLoad.prefix(key.getBytes(UTF_8));

        assertThat(prefix == null ? null : new String(prefix, UTF_8)).isEqualTo(expected);
    }
}
