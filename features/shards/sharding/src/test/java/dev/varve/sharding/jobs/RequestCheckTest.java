package dev.varve.sharding.jobs;

import static dev.varve.sharding.jobs.Scene.ALL;
import static dev.varve.sharding.jobs.Scene.FIRST;
import static dev.varve.sharding.jobs.Scene.THREE;
import static dev.varve.sharding.jobs.Scene.bytes;
import static dev.varve.sharding.jobs.Scene.child;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.sequencer.Sender;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sharding.admin.ShardAdmin;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.jobs.Request.Wish;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import java.util.List;
import org.junit.jupiter.api.Test;

class RequestCheckTest {

    private Scene scene = Scene.sharded();

    private void assertRefused(Wish wish, Kind kind, String words) {
        assertThatThrownBy(() -> scene.request(wish))
                .isInstanceOfSatisfying(
                        StoreException.class, e -> assertThat(e.kind()).isEqualTo(kind))
                .hasMessageContaining(words)
                .hasMessageMatching(".+; nothing was changed\\. .+");
    }

    private void assertInvalid(Wish wish, String words) {
        assertRefused(wish, Kind.INVALID_ARGUMENT, words);
    }

    private static Wish splitAt(String key) {
        return new Wish.SplitAt(bytes(key));
    }

    private static Wish keep(String prefix) {
        return new Wish.Keep(bytes(prefix), true);
    }

    private void splitAlready(String key) {
        Descriptor parent = FIRST.split(bytes(key), 2, THREE);
        for (Descriptor each : List.of(parent, child(parent))) {
            scene.group(each, THREE);
            scene.write(new Catalogue.Listed(each, THREE));
        }
    }

    @Test
    void onlyAMoveThatRunsAndAnUnwrittenSplitCanBeCancelled() {
        assertInvalid(new Wish.Cancel(1), "there is no job 1");
        scene.request(new Wish.Move(1, "c", "d"));
        scene.write(scene.catalogue.runningJobs().getFirst().done(2));
        assertInvalid(new Wish.Cancel(1), "job 1 has ended already");

        scene.on("c").remove(1);
        scene.succeed(Upkeep.next(1, scene.catalogue, scene.picture()));
        assertInvalid(new Wish.Cancel(2), "'varve shards move 1 --from c --to NODE'");

        scene = Scene.sharded();
        scene.request(splitAt("m"));
        scene.write(scene.catalogue.runningJobs().getFirst().linking());
        assertInvalid(new Wish.Cancel(1), "job 1 has written its split");

        scene = Scene.unsharded();
        scene.request(new Wish.Enable(3));
        assertInvalid(new Wish.Cancel(1), "job 1 enables shards");
    }

    @Test
    void shardsAreEnabledOnceWithThreeOrFiveReplicasOnRunningNodes() {
        scene = Scene.unsharded();
        assertInvalid(splitAt("m"), "Run 'varve shards enable' first");
        assertInvalid(new Wish.Enable(4), "Choose 3 or 5");
        assertThatThrownBy(() -> RequestCheck.checkBasics(new Wish.Enable(5), Catalogue.EMPTY, List.of("a", "b", "c")))
                .hasMessageContaining("the cluster has 3");
        scene.silent.add("e");
        assertRefused(new Wish.Enable(3), Kind.OVERLOADED, "node 'e' does not answer");
        scene.silent.clear();
        scene.request(new Wish.Enable(3));
        assertInvalid(new Wish.Enable(3), "enabled already");
        assertRefused(splitAt("m"), Kind.BLOCKED, "job 1 runs: enable shards");
        assertThat(ShardAdmin.ofSingleServer().enable(3, Sender.SYSTEM, 0))
                .isCompletedExceptionally()
                .satisfies(refused -> assertThat(refused.exceptionNow()).hasMessageContaining("a single server"));
    }

    @Test
    void aSplitNeedsAKeyInsideAShardAndOutsideKeptPrefixes() {
        splitAlready("m");
        scene.request(keep("q:"));
        assertInvalid(splitAt(""), "shard 1 begins at");
        scene.write(new Catalogue.Pinned(bytes("m"), true));
        assertInvalid(splitAt("m"), "shard 2 begins at \"m\" already");
        assertInvalid(splitAt("q:1"), "inside the kept prefix \"q:\"");
        assertThatThrownBy(() -> scene.check(new Wish.Split(9)).chooseKey(9)).hasMessageContaining("no shard 9");
        scene.request(splitAt("q:"));
        scene.request(splitAt("c"));
        assertThat(scene.catalogue.jobs())
                .map(Job::describe)
                .containsExactly("split shard 3 off shard 2", "split shard 4 off shard 1");
        assertRefused(splitAt("d"), Kind.BLOCKED, "one job at a time");
        assertRefused(new Wish.Move(3, "a", "d"), Kind.BLOCKED, "one job at a time");
    }

    @Test
    void aSplitNeedsCurrentReplicasWithRoom() {
        scene.replica("c", 1).upToDate = false;
        assertRefused(splitAt("m"), Kind.OVERLOADED, "node 'c' is not up to date");
        scene.replica("c", 1).upToDate = true;
        scene.roomBytes = 10 << 20;
        assertRefused(splitAt("m"), Kind.DISK_FULL, "room for 10 MiB, but the new replica needs 51");
    }

    @Test
    void runningSplitsCountAgainstTheLimitOfReplicas() {
        splitAlready("m");
        scene.replicaLimit = 4;
        scene.request(splitAt("c"));
        assertRefused(splitAt("t"), Kind.BLOCKED, "has 3 replicas, and splits stop at 3");
    }

    @Test
    void aPrefixCannotBeKeptWhileItIsBeingSplit() {
        splitAlready("m:5");
        scene.request(splitAt("t:5"));
        assertRefused(keep("t"), Kind.BLOCKED, "Wait for its end");
        assertInvalid(keep(""), "empty");
        assertInvalid(new Wish.Keep(bytes("m:5"), false), "is not kept");
        scene.request(keep("m:5"));
        scene.request(keep("m:5"));
        scene.request(new Wish.Keep(bytes("m:5"), false));
        assertThat(scene.catalogue.keptPrefixes()).isEmpty();
        for (int i = 0; i < RequestCheck.KEPT_PREFIXES_MAX; i++) {
            scene.write(new Catalogue.Kept(bytes("x" + i), true));
        }
        assertInvalid(keep("y"), "which is the most");
    }

    @Test
    void aMoveGoesFromANodeWithTheShardToAMemberWithout() {
        assertInvalid(new Wish.Move(2, "a", "d"), "there is no shard 2");
        assertInvalid(new Wish.Move(1, null, null), "names no node");
        assertInvalid(new Wish.Move(1, "d", "e"), "'d' has no replica");
        assertInvalid(new Wish.Move(1, "a", "b"), "'b' has a replica of shard 1 already");
        assertInvalid(new Wish.Move(1, "a", "x"), "'x' is not a node of the cluster");
        assertInvalid(new Wish.Move(1, "a", null), "needs its 3 replicas");
        scene.add("d:1", 1);
        assertRefused(new Wish.Move(1, "a", "d"), Kind.OVERLOADED, "has not deleted its old replica");
        scene.group(FIRST, ALL.subList(0, 4));
        assertRefused(new Wish.Move(1, "a", "e"), Kind.OVERLOADED, "does not agree with the leader");
        scene.write(new Catalogue.Listed(FIRST, ALL.subList(0, 4)));
        scene.silent.addAll(List.of("b", "c"));
        assertRefused(new Wish.Move(1, "d", null), Kind.OVERLOADED, "too few of the other replicas");
    }

    @Test
    void runningMovesCountAgainstTheRoomAndTheLimitOfTheirTarget() {
        splitAlready("m");
        scene.roomBytes = 150 << 20;
        scene.request(new Wish.Move(1, "a", "d"));
        assertRefused(new Wish.Move(2, "a", "d"), Kind.DISK_FULL, "node 'd' has room for 50 MiB");
        scene.replicaLimit = 1;
        assertRefused(new Wish.Move(2, "a", "d"), Kind.BLOCKED, "takes at most 1");
    }

    @Test
    void aMoveAwayFromTheTargetOfARunningMoveNamesThatJob() {
        scene.request(new Wish.Move(1, "c", "d"));
        assertRefused(new Wish.Move(1, "d", null), Kind.BLOCKED, "job 1, which still runs: move shard 1 from c to d");
        assertRefused(new Wish.Move(1, "d", "e"), Kind.BLOCKED, "'varve shards cancel 1'");
        assertInvalid(new Wish.Move(1, "e", null), "'e' has no replica");
    }

    @Test
    void aMoveAwayFromANodeEndsItsRefill() {
        scene.on("c").remove(1);
        scene.succeed(Upkeep.next(1, scene.catalogue, scene.picture()));
        assertRefused(new Wish.Move(1, "b", "d"), Kind.BLOCKED, "refill");
        scene.request(new Wish.Move(1, "c", "d"));
        assertThat(scene.catalogue.jobs()).map(Job::step).containsExactly(Job.Step.CANCELLED, Job.Step.FETCH);
    }
}
