package dev.varve.sharding.jobs;

import static dev.varve.sharding.jobs.Scene.FIRST;
import static dev.varve.sharding.jobs.Scene.THREE;
import static dev.varve.sharding.jobs.Scene.bytes;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.commands.shards.Descriptor;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.jobs.Request.Wish;
import java.util.List;
import org.junit.jupiter.api.Test;

class ShardListTest {

    private static final Descriptor PARENT = FIRST.split(bytes("m"), 2, THREE);

    private final Scene scene = Scene.sharded();

    private ShardList list() {
        return ShardList.of(scene.catalogue, scene.picture());
    }

    private void assertChild(ShardList.State... states) {
        assertThat(list().shards())
                .map(ShardList.Shard::range)
                .containsExactly(PARENT.range(), Scene.child(PARENT).range());
        ShardList.Shard child = list().shards().getLast();
        assertThat(child.id()).isEqualTo(2);
        assertThat(child.leader()).isNull();
        assertThat(child.replicas()).map(ShardList.Replica::state).containsExactly(states);
    }

    @Test
    void theChildOfASplitIsListedBeforeItHasALeader() {
        scene.request(new Wish.SplitAt(bytes("m")));
        assertThat(list().shards()).map(ShardList.Shard::range).containsExactly(FIRST.range());

        scene.silent.addAll(List.of("b", "c"));
        scene.group(PARENT, THREE);
        assertChild(ShardList.State.MISSING, ShardList.State.SILENT, ShardList.State.SILENT);

        scene.group(Scene.child(PARENT), THREE);
        scene.replica("a", 2).leads = false;
        scene.replica("a", 2).upToDate = false;
        assertChild(ShardList.State.BEHIND, ShardList.State.SILENT, ShardList.State.SILENT);
    }

    @Test
    void theChildIsAlsoListedIfOnlyItsJobKnowsIt() {
        scene.request(new Wish.SplitAt(bytes("m")));
        scene.write(scene.catalogue.runningJobs().getFirst().at(Job.Step.LINK));
        scene.silent.addAll(List.of("a", "b", "c"));
        assertChild(ShardList.State.SILENT, ShardList.State.SILENT, ShardList.State.SILENT);
    }

    @Test
    void aDrainedNodeStaysInTheListWhenTheRootHasDroppedIt() {
        scene.request(new Wish.Drain("e", true));
        scene.silent.add("e");
        scene.outsiders.add("e");
        scene.group(Scene.ROOT, Scene.ALL.subList(0, 4));

        ShardList.Node node = list().nodes().getLast();
        assertThat(List.of(node.name(), node.draining(), node.replicas(), node.votes()))
                .isEqualTo(List.of("e", true, 0, false));
    }

    @Test
    void theSizeOfTheDataIsThatWhichTheLeaderHasMeasured() {
        assertThat(list().shards().getFirst().dataBytes()).isEqualTo(-1);
        scene.ownBytes.put(1, 77L);
        assertThat(list().shards().getFirst().dataBytes()).isEqualTo(77);
    }
}
