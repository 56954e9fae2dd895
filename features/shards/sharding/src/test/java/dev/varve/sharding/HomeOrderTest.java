package dev.varve.sharding;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class HomeOrderTest {

    private final List<String> sent = new ArrayList<>();

    /** The shard of the keys that begin with "m". The others are in shard 1. */
    private int shardOfM = 1;

    private final HomeOrder order = new HomeOrder(key -> key[0] == 'm' ? shardOfM : 1);

    /** Submits a write whose key is the first letter of its name. */
    private HomeOrder.Write submit(String name) {
        HomeOrder.Write write = new HomeOrder.Write(name.substring(0, 1).getBytes(UTF_8)) {
            @Override
            void send(int shard) {
                sent.add(name + ">" + shard);
            }
        };
        order.submit(write);
        return write;
    }

    @Test
    void writesOfOneKeyDoNotWaitForEachOther() {
        List<HomeOrder.Write> writes = List.of(submit("m1"), submit("m2"), submit("a1"));

        assertThat(sent).containsExactly("m1>1", "m2>1", "a1>1");
        writes.forEach(order::ended);
        assertThat(order.keys()).isZero();
    }

    @Test
    void afterASplitAWriteWaitsForTheEarlierOnesOfItsKeyAndForNoOthers() {
        HomeOrder.Write first = submit("m1");
        submit("a1");
        shardOfM = 2;
        submit("m2");
        submit("a2");
        assertThat(sent).containsExactly("m1>1", "a1>1", "a2>1");

        order.ended(first);

        assertThat(sent).endsWith("a2>1", "m2>2");
    }

    @Test
    void returnedWritesGoOnInTheOrderOfTheirSubmission() {
        List<HomeOrder.Write> writes = new ArrayList<>(List.of(submit("m1"), submit("m2"), submit("m3")));
        shardOfM = 2;
        sent.clear();

        order.returned(writes.get(2));
        writes.add(submit("m4"));
        order.returned(writes.get(0));
        assertThat(sent).isEmpty();
        order.returned(writes.get(1));

        assertThat(sent).containsExactly("m1>2", "m2>2", "m3>2", "m4>2");
        writes.forEach(order::ended);
        assertThat(order.keys()).isZero();
    }

    @Test
    void whileShardsAreEnabledAllWritesWaitForThoseOfTheRoot() {
        boolean[] rootHasWrites = {true};
        List<Runnable> timers = new ArrayList<>();
        RootDrain<String> drain = new RootDrain<>(() -> rootHasWrites[0], timers::add, sent::add);

        drain.returned("second", 8);
        drain.submit("third");
        timers.removeFirst().run();
        drain.returned("first", 7);
        rootHasWrites[0] = false;
        drain.submit("fourth");
        assertThat(sent).isEmpty();
        timers.removeFirst().run();
        drain.submit("fifth");

        assertThat(sent).containsExactly("first", "second", "third", "fourth", "fifth");
        assertThat(timers).isEmpty();
    }
}
