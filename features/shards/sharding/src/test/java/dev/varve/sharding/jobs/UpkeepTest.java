package dev.varve.sharding.jobs;

import static dev.varve.sharding.jobs.Scene.FIRST;
import static dev.varve.sharding.jobs.Scene.THREE;
import static dev.varve.sharding.jobs.Scene.bytes;
import static dev.varve.sharding.jobs.Scene.child;
import static dev.varve.sharding.jobs.Scene.orders;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.replicas.ReplicaReport.State;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class UpkeepTest {

    private final Scene scene = Scene.sharded();

    private @Nullable Action next(int shard) {
        return Upkeep.next(shard, scene.catalogue, scene.picture());
    }

    /** Returns the child. */
    private Descriptor split(Descriptor shard, String key) {
        Descriptor parent = shard.split(bytes(key), shard.id() + 1, THREE);
        for (Descriptor each : List.of(parent, child(parent))) {
            scene.group(each, THREE);
            scene.write(new Catalogue.Listed(each, THREE));
        }
        return child(parent);
    }

    @Test
    void silentAndFailedReplicasAreLeftAlone() {
        scene.silent.add("b");
        scene.replica("c", 1).state = State.FAILED;
        assertThat(next(1)).isNull();
    }

    @Test
    void theCatalogueTakesTheVotersThatTheLeaderConfirms() {
        List<String> voters = List.of("a:1", "b:1", "d:7");
        scene.group(FIRST, voters);
        scene.replica("a", 1).joint = true;
        assertThat(next(1)).isNull();
        scene.replica("a", 1).joint = false;
        assertThat(next(1))
                .isEqualTo(new Action.Send(
                        new Order.SetVoters("a", 1, voters, voters),
                        new Action.Write(new Catalogue.Listed(FIRST, voters))));
    }

    @Test
    void aReportFromBeforeASplitChangesNothing() {
        split(FIRST, "m");
        scene.group(FIRST, THREE);
        assertThat(next(1)).isNull();
    }

    @Test
    void aReplicaIsDeletedOnlyAfterTheLeadersConfirmationAndWithoutAJob() {
        scene.add("d:7", 1);
        assertThat(orders(next(1))).containsExactly(new Order.SetVoters("a", 1, THREE, THREE));
        assertThat(next(1))
                .isInstanceOfSatisfying(
                        Action.Send.class,
                        send -> assertThat(orders(send.then())).containsExactly(new Order.Delete("d", 1, "d:7")));
        scene.replica("a", 1).leads = false;
        assertThat(next(1)).isNull();
        scene.replica("a", 1).leads = true;
        scene.request(new Request.Wish.Move(1, "c", "e"));
        assertThat(next(1)).isNull();
    }

    @Test
    void aChildIsNotMissingWhileAnAncestorMayStillLinkIt() {
        split(split(FIRST, "m"), "t");
        scene.on("c").remove(2);
        scene.on("c").remove(3);
        Scene.Fake ancestor = scene.replica("c", 1);
        Descriptor passed = ancestor.descriptor;
        ancestor.descriptor = FIRST;
        assertThat(next(3)).isNull();
        ancestor.descriptor = null;
        assertThat(next(3)).as("it is being opened").isNull();
        ancestor.descriptor = passed;
        ancestor.halted = true;
        assertThat(next(3)).isNull();
        ancestor.halted = false;
        scene.succeed(next(3));
        assertThat(scene.catalogue.jobs()).map(Job::describe).containsExactly("refill the replica of shard 3 on c");
    }

    @Test
    void aNodeRefillsTwoReplicasAtATimeAlsoRebuiltOnes() {
        split(split(FIRST, "m"), "t");
        scene.add("c:9", 1).state = State.EMPTY;
        scene.on("c").remove(2);
        scene.on("c").remove(3);
        scene.catalogue.shards().forEach(shard -> scene.succeed(next(shard)));
        assertThat(scene.catalogue.jobs()).map(Job::shard).containsExactly(1, 2);
    }
}
