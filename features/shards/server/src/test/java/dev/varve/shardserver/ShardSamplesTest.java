package dev.varve.shardserver;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.metrics.Protocol;
import dev.varve.http.traffic.BusiestLoad;
import dev.varve.http.traffic.RequestFacts;
import dev.varve.protocol.TopLoad;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.ShardMap;
import dev.varve.sharding.jobs.LoadMeter;
import java.util.List;
import java.util.Locale;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The load of two shards that meet at "m", in simulated time and with a fixed seed. */
class ShardSamplesTest {

    private static final List<String> MEMBERS = List.of("a:1");
    private static final RequestFacts.Client CLIENT = new RequestFacts.Client("app", "10.0.0.7", 1, "");

    private long nanos;
    private ShardMap map = ShardMap.UNSHARDED;
    private final BusiestLoad load = new BusiestLoad(() -> nanos, new SplittableRandom(1));

    ShardSamplesTest() {
        load.divideBy(new ShardLoad(() -> map, new LoadMeter()));
        map = map.with(Catalogue.EMPTY, List.of(Descriptor.UNSHARDED.split(null, 1, MEMBERS)));
        split("m");
    }

    private void split(String key) {
        byte[] start = key.getBytes(UTF_8);
        Descriptor parent = map.shardWith(start).descriptor();
        map = map.with(map.catalogue(), List.of(parent.split(start, map.shards().size() + 1, MEMBERS)));
    }

    private void add(double weight, boolean allowed, String... keys) {
        List<byte[]> named = Stream.of(keys).map(key -> key.getBytes(UTF_8)).toList();
        load.add(
                new RequestFacts(Protocol.REDIS, "get", RequestFacts.Access.READS, named, CLIENT, 1, 9, "ok", allowed),
                weight,
                nanos);
    }

    /** Makes 1,000 requests within ten seconds. */
    private void run(IntFunction<String> key) {
        for (int i = 0; i < 1000; i++) {
            add(1, true, key.apply(i));
            nanos += TimeUnit.MILLISECONDS.toNanos(10);
        }
    }

    private static String user(int number) {
        return String.format(Locale.ROOT, "user:%02d", number * 37 % 100);
    }

    private TopLoad.Window window() {
        return load.report().windows().getFirst();
    }

    private String middle() {
        return String.valueOf(window().shards().getFirst().middle());
    }

    @Test
    void aRequestCountsForTheShardOfItsFirstKeyUnlessItWasRefused() {
        add(5, true, "a");
        add(3, true, "x", "y");
        add(4, true, "x", "y", "a");
        add(100, false, "a", "x");
        add(100, true);

        assertThat(window().shards())
                .containsExactly(
                        new TopLoad.Shard(2, new TopLoad.Load(7, 0, 63, 0), null),
                        new TopLoad.Shard(1, new TopLoad.Load(5, 0, 45, 0), null));
        assertThat(window().spanning()).isEqualTo(new TopLoad.Load(4, 0, 36, 0));
    }

    @Test
    void theMiddleHalvesTheRequestsOfTheRangeThatTheShardHasNow() {
        run(ShardSamplesTest::user);
        assertThat(middle()).isBetween("user:40", "user:60");

        split("user:50");
        assertThat(middle()).isBetween("user:15", "user:35");
    }

    @Test
    void aHeavySampleMovesTheMiddleByItsWeight() {
        for (int i = 0; i < 10_000; i++) {
            add(i % 10 == 0 ? 90 : 1, true, i % 10 == 0 ? user(i / 10) : "n");
        }
        assertThat(middle()).isBetween("user:25", "user:65");
    }

    @Test
    void oneKeyWithMostRequestsLeavesNoMiddle() {
        run(i -> i % 20 == 0 ? user(i / 20) : "user:50");
        assertThat(middle()).isEqualTo("null");
    }

    @Test
    void theMiddleLiesOutsideOfKeptPrefixes() {
        map = map.with(Catalogue.EMPTY.with(List.of(new Catalogue.Kept("user:".getBytes(UTF_8), true))), List.of());
        run(i -> i % 3 == 0 ? "n" + i : user(i));
        assertThat(middle()).isEqualTo("user:");

        nanos += TimeUnit.MINUTES.toNanos(1);
        run(ShardSamplesTest::user);
        assertThat(middle()).isEqualTo("null");
    }

    @Test
    void aReportHasOnlyTheBusiestShardsAndNoneWithoutShards() {
        for (int i = 10; i < 90; i++) {
            split("x" + i);
            add(i, true, "x" + i);
        }
        assertThat(window().shards()).hasSize(ShardSamples.LISTED);
        assertThat(window().shards().getFirst().load().reads()).isEqualTo(89);

        nanos += TimeUnit.MINUTES.toNanos(1);
        map = ShardMap.UNSHARDED;
        add(1, true, "a", "x");
        assertThat(window().shards()).isEmpty();
        assertThat(window().spanning()).isNull();
    }
}
