package dev.varve.sharding.jobs;

import static dev.varve.sharding.jobs.Scene.FIRST;
import static dev.varve.sharding.jobs.Scene.THREE;
import static dev.varve.sharding.jobs.Scene.bytes;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Gap;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.catalogue.ShardMap;
import dev.varve.sharding.jobs.Request.Wish;
import java.util.List;
import java.util.Set;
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
        assertThat(list().gaps()).isEmpty();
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

    private Merge twoShards() {
        for (Descriptor shard : List.of(PARENT, Scene.child(PARENT))) {
            scene.group(shard, THREE);
            scene.write(new Catalogue.Listed(shard, THREE));
        }
        return PARENT.mergeWith(Scene.child(PARENT), 3);
    }

    private void markGone(int shard) {
        scene.catalogue = scene.catalogue.with(scene.catalogue.markingGone(List.of(shard)));
    }

    @Test
    void enablingLeavesNoGap() {
        Scene fresh = Scene.unsharded();
        fresh.request(new Wish.Enable(3, true));
        assertThat(ShardList.of(fresh.catalogue, fresh.picture()).gaps()).isEmpty();
    }

    @Test
    void aMergeLeavesNoGapWhicheverPartnerReportsItFirst() {
        Merge merge = twoShards();
        for (Descriptor target : List.of(PARENT, PARENT.retiredAsTarget(merge, THREE))) {
            for (Descriptor source :
                    List.of(Scene.child(PARENT), Scene.child(PARENT).retiredAsSource(merge))) {
                scene.group(target, THREE);
                scene.group(source, THREE);
                assertThat(list().gaps()).isEmpty();
                ShardMap map = ShardMap.UNSHARDED.with(scene.catalogue, List.of(Scene.ROOT, target, source));
                assertThat(Gap.in(map, Set.of())).isEmpty();
            }
        }
    }

    @Test
    void aSourceThatIsRetiredIntoAGoneShardLeavesAGap() {
        Descriptor source = Scene.child(PARENT).retiredAsSource(twoShards());
        markGone(3);
        assertThat(list().gaps()).isEmpty();
        for (Runnable step : List.<Runnable>of(
                () -> scene.group(source, THREE),
                () -> scene.write(new Catalogue.Listed(source, THREE)),
                () -> markGone(2))) {
            step.run();
            assertThat(list().gaps()).containsExactly(new Gap(source.lastRange(), 1, null));
            assertThat(list().shards()).map(ShardList.Shard::id).containsExactly(1);
        }
    }

    @Test
    void aGapNeedsNoKnownCause() {
        var _ = twoShards();
        markGone(1);
        assertThat(list().gaps()).containsExactly(new Gap(PARENT.range(), null, 2));
        markGone(2);
        assertThat(list().gaps()).containsExactly(new Gap(FIRST.range(), null, null));
    }
}
