package dev.varve.sharding.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.jobs.Request.Wish;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class LookoutTest implements JobListener {

    private final Scene scene = Scene.sharded();
    private final List<String> told = new ArrayList<>();
    private Lookout lookout = new Lookout("a", this);
    private boolean caughtUp = true;

    @Override
    public void ended(Job job) {}

    @Override
    public void leaderless(List<Integer> shards, Duration time, String cause) {
        told.add(shards + " down for " + time.toSeconds() + ": " + cause);
    }

    @Override
    public void led(List<Integer> shards, Duration time) {
        told.add(shards + " up after " + time.toSeconds());
    }

    @Override
    public void drained(String node) {
        told.add(node + " drained");
    }

    private void lookAt(int... seconds) {
        for (int second : seconds) {
            lookout.look(scene.catalogue, scene.picture(), caughtUp, TimeUnit.SECONDS.toNanos(second));
        }
    }

    @Test
    void anOutageIsToldOnceWithItsCauseAndItsEndButAnElectionIsNot() {
        scene.replica("a", 1).leads = false;
        lookAt(0, 2);
        scene.replica("a", 1).leads = true;
        lookAt(3);
        scene.replica("a", 1).leads = false;
        scene.silent.add("b");
        scene.on("c").remove(1);
        lookAt(10, 12);
        assertThat(told).isEmpty();

        lookAt(13, 14, 20);
        assertThat(lookout.awaitsEnd()).isTrue();
        scene.replica("a", 1).leads = true;
        lookAt(50, 51);
        assertThat(lookout.awaitsEnd()).isFalse();
        assertThat(told)
                .containsExactly("[1] down for 3: b does not answer, and c runs without the data", "[1] up after 40");
    }

    @Test
    void withoutALeaderOfTheRootTheFirstNodeTellsAlsoOfAShardThatHasNoReplicaLeft() {
        scene.silent.addAll(List.of("a", "b", "c"));
        lookout = new Lookout("e", this);
        lookAt(0, 5);
        assertThat(told).isEmpty();

        lookout = new Lookout("d", this);
        lookAt(0, 5);
        scene.silent.clear();
        lookAt(9);
        assertThat(told).containsExactly("[1] down for 5: a and b and c do not answer", "[1] up after 9");
    }

    @Test
    void aNodeWhoseCatalogueMayBeOldLeavesAnOutageToTheOthers() {
        scene.silent.addAll(List.of("a", "b", "c"));
        lookout = new Lookout("d", this);
        caughtUp = false;
        lookAt(0, 5);
        caughtUp = true;
        scene.replica("d", 0).upToDate = false;
        lookAt(6, 10);
        assertThat(told).isEmpty();

        lookout = new Lookout("e", this);
        lookAt(0, 5);
        caughtUp = false;
        lookout.rest();
        scene.silent.clear();
        lookAt(43);
        assertThat(told).containsExactly("[1] down for 5: a and b and c do not answer", "[1] up after 43");
    }

    @Test
    void theEndOfADrainIsToldOnceAlsoIfTheLeaderChanges() {
        lookAt(0);
        scene.request(new Wish.Drain("e", true));
        lookAt(1);
        assertThat(told).as("e still votes").isEmpty();

        scene.group(Scene.ROOT, Scene.ALL.subList(0, 4));
        lookAt(2, 3);
        lookout.rest();
        lookAt(4, 5);
        assertThat(told).containsExactly("e drained");
    }
}
