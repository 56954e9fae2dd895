package dev.varve.sharding.jobs;

import static dev.varve.sharding.jobs.Scene.FIRST;
import static dev.varve.sharding.jobs.Scene.THREE;
import static dev.varve.sharding.jobs.Scene.bytes;
import static dev.varve.sharding.jobs.Scene.child;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.sequencer.shards.RestoredRow;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.catalogue.ShardMap;
import dev.varve.sharding.jobs.Request.Wish;
import dev.varve.sharding.replicas.LostShards;
import dev.varve.sharding.replicas.LostShards.Archive;
import dev.varve.sharding.replicas.Survivor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.format.Epochs;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The pure decisions about lost shards, and about recoveries beside a merge of the shards 1 and 2 into shard 3. */
class MergeRecoveryTest {

    private static final Descriptor LOWER = FIRST.split(bytes("m"), 2, THREE);
    private static final Descriptor UPPER = child(LOWER);
    private static final Merge MERGE = LOWER.mergeWith(UPPER, 3);
    private static final Descriptor TARGET = LOWER.retiredAsTarget(MERGE, THREE);
    private static final Descriptor SOURCE = UPPER.retiredAsSource(MERGE.at(77));
    private static final Descriptor MERGED = MERGE.first();

    private final Scene scene = Scene.sharded();
    private Map<String, Survivor> survivors = Map.of();

    @BeforeEach
    void split() {
        scene.group(LOWER, THREE);
        scene.group(UPPER, THREE);
        scene.write(new Catalogue.Listed(LOWER, THREE), new Catalogue.Listed(UPPER, THREE));
    }

    private void lose(int... shards) {
        for (int shard : shards) {
            Scene.NODES.forEach(node -> scene.on(node).remove(shard));
        }
    }

    private void survive(Descriptor shard, Integer... unapplied) {
        survivors = Map.of(
                "c",
                new Survivor("c:1", 0, true, false, 2, 9, 5, THREE, List.of(), shard, List.of(unapplied), 0, shard, 5));
    }

    private LossPlan plan(int shard, @Nullable Descriptor archived, Descriptor... seen) {
        KnownShards known = new KnownShards(scene.catalogue, List.of(seen));
        return new LossCheck(shard, survivors, known, scene.catalogue, 5)
                .plan(
                        "d",
                        archived == null ? null : (_, id) -> id == archived.id() ? new Archive(archived, 5, 1) : null);
    }

    private void recoverLost(int shard, @Nullable Descriptor archived, Descriptor... seen) {
        scene.request(new Wish.Recover(plan(shard, archived, seen).row()));
    }

    private void recover(Descriptor shard) {
        scene.request(new Wish.Recover(new Catalogue.Listed(shard, List.of("c:7"), 1)));
    }

    private Job job() {
        return scene.catalogue.jobs().stream().toList().getLast();
    }

    private void beginMerge() {
        scene.request(new Wish.Merge(1, 2));
        scene.write(job().at(Job.Step.WRITE));
    }

    /** Checks that a node that starts now finds these shards. */
    private void assertShards(Integer... ids) {
        assertThat(scene.catalogue.listed()).map(Catalogue.Listed::id).containsExactlyInAnyOrder(ids);
        assertThat(ShardMap.UNSHARDED.with(scene.catalogue, List.of(Scene.ROOT)).shards())
                .map(ShardMap.Shard::id)
                .containsExactly(ids);
    }

    // ---- Lost shards ----

    @Test
    void onlyAReplicaFromBeforeASplitIsGivenUpAndItNeverGetsTheEpoch() {
        survive(LOWER);
        assertThatThrownBy(() -> plan(1, null)).hasMessageContaining("recover 1 --from c");
        survive(FIRST);
        lose(1);
        scene.add("d:1", 1).descriptor = FIRST;
        recoverLost(1, FIRST);
        assertThat(scene.catalogue.listed(1)).isEqualTo(new Catalogue.Listed(LOWER, RestoredRow.awaiting("d"), 1));
        assertThat(RecoverySteps.orders(scene.catalogue, scene.picture())).isEmpty();
        assertThat(plan(1, FIRST).row().epoch()).as("a repetition").isEqualTo(2);
    }

    @Test
    void theArchiveOfAParentServesOnlyIfItEndsBeforeTheSplit() {
        assertThat(plan(2, FIRST).order().archive()).isEqualTo(1);
        assertThat(plan(2, FIRST).isPartial()).isFalse();
        assertThatThrownBy(() -> plan(2, LOWER)).hasMessageContaining("no restored store of shard 2");
        assertThat(plan(1, LOWER.split(bytes("g"), 3, THREE)).isPartial())
                .as("a split that the cluster has lost")
                .isTrue();
    }

    @Test
    void aSplitIsCancelledUnlessANodeOrTheArchiveKnowsItsChild() {
        Descriptor split = LOWER.split(bytes("g"), 3, THREE);
        scene.request(new Wish.SplitAt(bytes("g")));
        scene.write(job().linking());
        lose(1);
        assertThatThrownBy(() -> plan(3, null)).hasMessageContaining("Recover shard 1 first");
        assertThat(plan(3, child(split)).row().descriptor()).isEqualTo(child(split));
        assertThat(plan(1, split).row().descriptor()).isEqualTo(split);
        assertThat(plan(1, LOWER, split).row().descriptor()).isEqualTo(split);
        assertThat(plan(1, LOWER, child(split)).row().descriptor().range()).isEqualTo(split.range());
        recoverLost(1, LOWER);
        assertThat(job().step()).isEqualTo(Job.Step.CANCELLED);
        assertThat(plan(1, null, split).row().descriptor())
                .as("a returning node remembers the split")
                .isEqualTo(LOWER);
    }

    // ---- Merges that no node knows ----

    @Test
    void theTargetCancelsBeforeTheSourceIsRecovered() {
        beginMerge();
        lose(1, 2);
        assertThatThrownBy(() -> recover(UPPER)).hasMessageContaining("recover shard 1 first");
        assertThatThrownBy(() -> recoverLost(2, null)).hasMessageContaining("recover shard 1 first");
        scene.group(LOWER, THREE);
        recover(UPPER);
        assertThat(job().isCancelling()).isTrue();
        assertThat(scene.catalogue.epoch(2)).isZero();
        scene.write(job().cancelled(1, "done"));
        recover(UPPER);
        assertThat(scene.catalogue.epoch(2)).isEqualTo(1);
    }

    @Test
    void aRecoveredTargetCancelsItsMerge() {
        beginMerge();
        lose(1);
        recover(LOWER);
        assertThat(job().isCancelling()).isTrue();
    }

    @Test
    void anOpenIntakeOfACancelledMergeIsClosedAgain() {
        beginMerge();
        MergePlan plan = requireNonNull(job().merge());
        scene.replica("a", 1).intake = new Intake(plan, true, Intake.Position.START, 0, 0);
        assertThat(MergeRecovery.cancellations(scene.catalogue, scene.picture()))
                .isEmpty();
        endAsCancelled();
        assertThat(MergeRecovery.cancellations(scene.catalogue, scene.picture()))
                .containsExactly(new Order.Merge("a", 1, Order.Merge.Verb.CANCEL, plan));
        scene.replica("a", 1).intake = new Intake(plan, false, Intake.Position.START, 0, 0);
        assertThat(MergeRecovery.cancellations(scene.catalogue, scene.picture()))
                .isEmpty();
    }

    /** Plans the recovery of the target beside one replica of the source, which it gets by a message. */
    private @Nullable Salvage salvageBeside(boolean leads, long frozenTerm, long lastMicros, Descriptor last) {
        Survivor source = new Survivor(
                "b:1", 0, true, leads, 2, 9, lastMicros, THREE, List.of(), UPPER, List.of(), frozenTerm, last, 0);
        return salvage(1, Map.of(1, survivors, 2, Map.of("b", Survivor.decode(source.encode()))));
    }

    private @Nullable Salvage salvage(int shard, Map<Integer, Map<String, Survivor>> replicas) {
        return check(shard, replicas).plan();
    }

    private SalvageCheck check(int shard, Map<Integer, Map<String, Survivor>> replicas, Descriptor... seen) {
        return new SalvageCheck(
                shard,
                "a",
                new KnownShards(scene.catalogue, List.of(seen)),
                scene.catalogue,
                id -> replicas.getOrDefault(id, Map.of()),
                _ -> List.copyOf(replicas.keySet()));
    }

    @Test
    void aSurvivorIsRecoveredWithoutADecisionThatALaterLeaderHasGivenUp() {
        beginMerge();
        survive(LOWER, 3);
        Salvage cut = new Salvage(
                new Catalogue.Listed(LOWER, RestoredRow.awaiting("c"), 1),
                null,
                requireNonNull(survivors.get("c")),
                List.of("a", "b"));
        assertThat(salvageBeside(true, 2, 6, UPPER)).as("the source is frozen").isNull();
        assertThat(salvageBeside(false, 0, 5, UPPER)).as("it lags").isNull();
        assertThat(salvageBeside(false, 0, 6, SOURCE))
                .as("its log has the finish")
                .isNull();
        assertThat(salvageBeside(true, 0, 5, UPPER)).as("it has thawed").isEqualTo(cut);
        assertThat(salvageBeside(false, 0, 6, UPPER)).as("it has gone on").isEqualTo(cut);
        assertThat(salvageBeside(true, 3, 5, UPPER))
                .as("a later attempt has frozen it")
                .isEqualTo(cut);

        endAsCancelled();
        assertThat(salvageBeside(false, 0, 5, UPPER)).isEqualTo(cut);
        survive(LOWER);
        assertThat(salvageBeside(true, 0, 5, UPPER)).isNull();
    }

    @Test
    void aSurvivorMayHaveYetToApplyTheSplitOfAChildThatIsGone() {
        survive(FIRST, 2);
        scene.catalogue = scene.catalogue.with(scene.catalogue.markingGone(List.of(2)));
        assertThat(salvageBeside(true, 0, 5, UPPER)).isNull();
    }

    @Test
    void aLostChildGetsTheKeysOfAnyReplicaFromBeforeItsSplit() {
        survive(FIRST);
        Survivor old = requireNonNull(survivors.get("c"));
        Survivor later = new Survivor("b:1", 0, true, false, 2, 20, 5, THREE, List.of(), LOWER, List.of(), 0, LOWER, 5);

        assertThat(requireNonNull(salvage(2, Map.of(1, Map.of("b", later, "c", old))))
                        .donor())
                .isEqualTo(old);
        assertThat(salvage(2, Map.of(1, Map.of("b", later)))).isNull();
        assertThatThrownBy(() -> salvage(1, Map.of(1, survivors))).hasMessageContaining("recover shard 2 first");
    }

    /** Version 0.5.0 could cancel a merge that the source then finished. */
    private void retireSourceIntoNothing() {
        beginMerge();
        endAsCancelled();
        scene.group(SOURCE, THREE);
        scene.write(new Catalogue.Listed(SOURCE, THREE));
    }

    private boolean passesGuard(Order order) {
        Action send = new Action.Send(order, new Action.Wait(""));
        return Coverage.guard(send, scene.catalogue, scene.picture()).equals(send);
    }

    @Test
    void aSourceWhoseMergedShardIsGoneKeepsItsFilesUntilItsSuccessorLeads() {
        retireSourceIntoNothing();
        ShardMap map = ShardMap.UNSHARDED.with(scene.catalogue, List.of(Scene.ROOT));
        assertThat(map.shards()).map(ShardMap.Shard::id).as("the target serves").containsExactly(1, 3);
        assertThat(map.isRetired(1)).isFalse();
        assertThat(passesGuard(new Order.Release("a", 2, true))).isFalse();
        survive(SOURCE);
        assertThatThrownBy(() -> Successors.requireNoDonor(UPPER.range(), scene.catalogue, _ -> survivors))
                .as("--empty")
                .hasMessageContaining("recover 2 --from c");

        Catalogue.Listed successor =
                requireNonNull(salvage(2, Map.of(2, survivors))).row();
        scene.request(new Wish.Recover(successor));

        assertShards(1, successor.id());
        assertThat(scene.catalogue.isGone(2)).isTrue();
        assertThat(passesGuard(new Order.Delete("c", 2, "c:1"))).isFalse();
        assertThat(requireNonNull(salvage(successor.id(), Map.of(2, survivors))).order())
                .as("after an interruption")
                .isEqualTo(new LostShards.Rebirth(successor.descriptor(), null, 2, 2));
        Descriptor second = Successors.of(2, UPPER.range(), scene.catalogue);
        assertThatThrownBy(() -> scene.request(new Wish.Recover(new Catalogue.Listed(second, successor.voters(), 1))))
                .as("twice at once")
                .hasMessageContaining("has these keys by now");
        scene.group(successor.descriptor(), THREE);
        assertThat(passesGuard(new Order.Delete("c", 2, "c:1"))).isTrue();
    }

    @Test
    void aRangeWhoseLastShardIsDeletedCanGetAnEmptyOne() {
        assertThat(Successors.empty("d", scene.catalogue)).isNull();
        retireSourceIntoNothing();
        lose(2);
        scene.catalogue = scene.catalogue.with(scene.catalogue.markingGone(List.of(2)));

        Catalogue.Listed successor =
                requireNonNull(Successors.empty("d", scene.catalogue)).row();
        scene.request(new Wish.Recover(successor));

        assertShards(1, successor.id());
        assertThat(Successors.empty("d", scene.catalogue)).isNull();
    }

    @Test
    void noKeysAreDeletedWhileTheShardThatGotThemHasNoLeader() {
        scene.replica("c", 1).descriptor = FIRST;
        List<Order> orders = List.of(new Order.Trim("a", 1, LOWER.version()), new Order.Delete("c", 1, "c:1"));
        assertThat(orders).allMatch(this::passesGuard);

        lose(2);

        assertThat(orders).noneMatch(this::passesGuard);
        assertThat(passesGuard(new Order.Delete("b", 1, "b:1")))
                .as("a replica with only its own keys")
                .isTrue();
    }

    private void endAsCancelled() {
        scene.write(job().cancelled(1, "done"));
        scene.catalogue = scene.catalogue.with(scene.catalogue.markingGone(List.of(3)));
    }

    // ---- Known merges ----

    @Test
    void aSurvivorMustHaveAKnownMerge() {
        survive(UPPER);
        assertThatThrownBy(() -> RecoveryCheck.plan(2, "c", survivors, List.of(), MERGE, scene.catalogue))
                .hasMessageContainingAll("merged into shard 3", "recover 2 --empty");
        survive(SOURCE);
        assertThat(RecoveryCheck.plan(2, "c", survivors, List.of(), MERGE, scene.catalogue))
                .isNotNull();
        survive(LOWER, 3);
        assertThat(RecoveryCheck.plan(1, "c", survivors, List.of(3), MERGE, scene.catalogue))
                .isNotNull();

        beginMerge();
        lose(2);
        scene.group(MERGED, THREE);
        assertThatThrownBy(() -> recover(UPPER)).as("the root's leader").hasMessageContaining("merged into shard 3");
        assertThatThrownBy(() -> plan(2, UPPER, MERGED)).hasMessageContaining("recover 2 --empty");
    }

    @Test
    void aTargetBecomesGoneOnlyAfterItsSourceHasFinished() {
        beginMerge();
        lose(1);
        assertThatThrownBy(() -> recoverLost(1, null, TARGET)).hasMessageContaining("recover shard 3 first");
        assertThat(plan(3, LOWER, TARGET).isPartial()).isTrue();
        recoverLost(3, LOWER, TARGET);
        assertShards(3);
        assertThat(job().step()).isEqualTo(Job.Step.TRIM);
        assertThat(MergeRecovery.finishes(scene.catalogue, scene.picture())).isEmpty();

        scene.group(MERGED, THREE);
        assertThatThrownBy(() -> recoverLost(1, null)).hasMessageContaining("shard 2 has not finished");
        assertThat(MergeRecovery.finishes(scene.catalogue, scene.picture()))
                .containsExactly(new Order.FinishMerge("a", 2, 3, 0));
        scene.group(SOURCE, THREE);
        assertThat(MergeRecovery.finishes(scene.catalogue, scene.picture())).isEmpty();
        recoverLost(1, null);
        assertThat(scene.catalogue.isGone(1)).isTrue();
        assertShards(3);
    }

    @Test
    void ofTwoLostPartnersTheSourceGoesFirst() {
        beginMerge();
        lose(1, 2);
        scene.group(MERGED, THREE);
        assertThatThrownBy(() -> recoverLost(2, null, MERGED)).hasMessageContaining("does not list shard 3 yet");
        scene.succeed(MergeSteps.next(job(), scene.catalogue, scene.picture(), Duration.ZERO, Duration.ZERO));
        Action.Ask ask =
                (Action.Ask) MergeSteps.next(job(), scene.catalogue, scene.picture(), Duration.ZERO, Duration.ZERO);
        scene.succeed(ask.then().apply(new byte[] {77, 0, 0, 0, 0, 0, 0, 0}));
        assertThatThrownBy(() -> recoverLost(1, null)).hasMessageContaining("recover 2 --empty' first");
        recoverLost(2, null);
        recoverLost(1, null);
        assertThat(scene.catalogue.retired()).isEmpty();
        assertShards(3);
        assertThatThrownBy(() -> RecoveryCheck.checkBasics(1, null, scene.catalogue, Scene.NODES))
                .hasMessageContaining("is removed");
    }

    // ---- Later histories ----

    private static Map<String, Survivor> on(String node, Descriptor applied, Descriptor last) {
        List<Integer> unapplied = last.children().stream()
                .skip(applied.children().size())
                .map(Descriptor.Child::id)
                .toList();
        return Map.of(
                node,
                new Survivor(node + ":1", 0, true, false, 2, 9, 5, THREE, List.of(), applied, unapplied, 0, last, 5));
    }

    /** Lists some shards without replicas. All older ones are gone. */
    private void replaceAllBy(Descriptor... shards) {
        lose(1, 2);
        List<Integer> ids = Stream.of(shards).map(Descriptor::id).toList();
        Stream.of(shards).forEach(shard -> scene.write(new Catalogue.Listed(shard, THREE)));
        scene.catalogue = scene.catalogue.with(scene.catalogue.markingGone(IntStream.range(1, Collections.max(ids))
                .boxed()
                .filter(id -> !ids.contains(id))
                .toList()));
    }

    /** Recovers each listed shard, and returns the donors by the first keys of the shards. */
    private Map<String, Integer> recoverAll(Map<Integer, Map<String, Survivor>> replicas) {
        Map<String, Integer> donors = new TreeMap<>();
        for (int id = 1; id < scene.catalogue.nextShardId(); id++) {
            if (scene.catalogue.listed(id) != null) {
                Salvage salvage = requireNonNull(salvage(id, replicas));
                scene.request(new Wish.Recover(salvage.row()));
                Descriptor heir = salvage.row().descriptor();
                assertThat(Stream.of(
                                salvage.donor().descriptor(), salvage.donor().last()))
                        .anyMatch(donor -> donor.stores(heir.range()));
                donors.put(
                        new String(Descriptor.start(heir.range()), UTF_8),
                        salvage.donor().descriptor().id());
                assertThat(Successors.gaps(scene.catalogue)).isEmpty();
            }
        }
        return donors;
    }

    @Test
    void eachKeyComesFromTheYoungestReplicaThatHasItAfterAnyHistory() {
        Descriptor left = MERGED.split(bytes("g"), 4, THREE);
        Descriptor middle = child(left).split(bytes("t"), 5, THREE);
        Descriptor right = child(middle).split(bytes("w"), 6, THREE);
        Descriptor joined =
                left.mergeWith(middle, 7).first().mergeWith(right, 8).first();
        replaceAllBy(joined, child(right));
        Descriptor narrow = child(middle);

        assertThat(recoverAll(Map.of(1, on("a", LOWER, LOWER), 2, on("b", UPPER, UPPER), 5, on("c", narrow, narrow))))
                .isEqualTo(Map.of("", 1, "m", 2, "t", 5, "w", 5));
        assertShards(8, 109, 210, 6);
    }

    @Test
    void aTargetWithTheDecisionHasTheKeysOfBothPartners() {
        Descriptor left = MERGED.split(bytes("t"), 4, THREE);
        replaceAllBy(left, child(left));
        assertThat(recoverAll(Map.of(1, on("a", LOWER, TARGET), 2, on("b", UPPER, UPPER))))
                .isEqualTo(Map.of("", 1, "t", 1));
    }

    @Test
    void aGoneTargetThatHasNotAppliedItsDecisionStaysUntilTheKeysOfItsSourceAreServed() {
        Descriptor left = MERGED.split(bytes("t"), 4, THREE);
        replaceAllBy(left, child(left));
        scene.add("a:1", 1).descriptor = LOWER; // The rest of its log has the only copy of the keys of shard 4.
        scene.add("b:1", 2).descriptor = SOURCE;
        scene.group(left, THREE);
        assertThat(passesGuard(new Order.Delete("a", 1, "a:1"))).isFalse();

        scene.group(child(left), THREE);
        assertThat(passesGuard(new Order.Delete("a", 1, "a:1"))).isTrue();

        lose(3);
        Descriptor narrow = left.split(bytes("g"), 5, THREE);
        scene.group(child(narrow), THREE);
        scene.write(new Catalogue.Listed(narrow, THREE), new Catalogue.Listed(child(narrow), THREE));
        assertThat(passesGuard(new Order.Delete("b", 2, "b:1")))
                .as("a replica that has applied its merge waits only for its own keys")
                .isTrue();
    }

    @Test
    void aDonorGivesTheWritesBetweenTwoUnappliedSplitsToo() {
        Descriptor twice = LOWER.split(bytes("g"), 3, THREE);
        replaceAllBy(
                twice.mergeWith(child(twice), 4).first().mergeWith(UPPER, 5).first());
        assertThat(recoverAll(Map.of(1, on("a", FIRST, twice)))).isEqualTo(Map.of("", 1, "g", 1, "m", 1));
    }

    @Test
    void aDonorGivesTheWritesAfterAnUnappliedSplitToo() {
        replaceAllBy(MERGED);
        assertThat(recoverAll(Map.of(1, on("a", FIRST, LOWER)))).isEqualTo(Map.of("", 1, "m", 1));
    }

    @Test
    void aShardWithOnlyOnePartnerStaysWholeAndItsRefusalNamesThatReplica() {
        Descriptor left = MERGED.split(bytes("t"), 4, THREE);
        replaceAllBy(left, child(left));
        Map<Integer, Map<String, Survivor>> source = Map.of(2, on("b", UPPER, UPPER));

        assertThatThrownBy(() -> salvage(3, source))
                .hasMessageContainingAll("shard 2 on node 'b'", "--shard 3", "--empty", "restore COPY");
        assertThat(check(3, source).donorsOf(left)).map(Survivor::node).containsExactly("b");
        assertThat(requireNonNull(salvage(4, source)).row().descriptor()).isEqualTo(child(left));
    }

    @Test
    void twoDivisionsAtOnceDoNotShareAnId() {
        Descriptor left = MERGED.split(bytes("t"), 4, THREE);
        replaceAllBy(left, child(left));
        Descriptor one = Successors.divided(left, bytes("m"), scene.catalogue);
        Descriptor other = Successors.divided(child(left), bytes("w"), scene.catalogue);
        scene.request(new Wish.Recover(new Catalogue.Listed(one, RestoredRow.awaiting("a"), 1)));
        assertThatThrownBy(() ->
                        scene.request(new Wish.Recover(new Catalogue.Listed(other, RestoredRow.awaiting("a"), 1))))
                .hasMessageContaining("another shard has been created");
    }

    @Test
    void aRangeWithoutAShardGetsTheKeysOfAGoneReplicaAndNoOtherShardGoes() {
        Descriptor left = MERGED.split(bytes("t"), 4, THREE);
        replaceAllBy(left);
        Descriptor shrunk = new Descriptor(3, 2, left.range(), 1, List.of(), MERGE, null); // Its child is unknown.
        scene.write(new Catalogue.Listed(shrunk, THREE));
        assertThat(check(9, Map.of()).ofGap()).isNull();

        Salvage salvage =
                requireNonNull(check(9, Map.of(2, on("b", UPPER, UPPER))).ofGap());
        scene.request(new Wish.Recover(salvage.row()));

        assertThat(salvage.row().descriptor().range()).isEqualTo(child(left).range());
        assertShards(3, salvage.row().id());
    }

    @Test
    void aTargetWaitsForASourceWhoseLogHasTheFinish() {
        beginMerge();
        Map<Integer, Map<String, Survivor>> both = Map.of(1, on("a", LOWER, LOWER), 2, on("a", UPPER, SOURCE));
        assertThatThrownBy(() -> salvage(1, both)).hasMessageContaining("recover shard 2 first");
        assertThat(salvage(2, both)).isNull();
    }

    @Test
    void aPartnerThatServesAgainIsNoDonorAndBothGetSuccessors() {
        beginMerge();
        Survivor serving = new Survivor("a:7", 1, true, true, 2, 9, 5, THREE, List.of(), LOWER, List.of(), 0, LOWER, 5);
        Map<Integer, Map<String, Survivor>> both = Map.of(1, Map.of("a", serving), 2, on("b", SOURCE, SOURCE));
        assertThatThrownBy(() -> check(3, both, SOURCE).plan()).hasMessageContaining("Recover the shards 1 and 2");
        assertThat(requireNonNull(salvage(2, both)).givesUpDonor()).isTrue();
    }

    // ---- A recovered root ----

    @Test
    void aRecoveredRootListsAChildThatItsAncestorsLackAndAnAncestorStandsForALostOne() {
        Descriptor parent = UPPER.split(bytes("p"), 3, THREE);
        Descriptor between = child(parent).split(bytes("t"), 4, THREE);
        scene.group(child(between), THREE);
        assertThat(RecoverySteps.lostChild(scene.catalogue, scene.picture()))
                .as("shard 2 has a leader")
                .isNull();
        scene.replica("a", 2).leads = false;
        scene.write(requireNonNull(RecoverySteps.lostChild(scene.catalogue, scene.picture())));
        assertThat(scene.catalogue.shards()).containsExactly(1, 2, 4);

        Salvage salvage = requireNonNull(
                check(2, Map.of(2, on("a", UPPER, UPPER)), parent, between).plan());
        scene.request(new Wish.Recover(salvage.row()));
        assertThat(requireNonNull(scene.catalogue.listed(3)).descriptor()).isEqualTo(between);
    }

    @Test
    void thePartnersOfAnUnlistedShardWithoutADonorNameItsRestore() {
        Descriptor left = MERGED.split(bytes("g"), 4, THREE);
        for (int partner : List.of(1, 2)) {
            assertThatThrownBy(() -> check(partner, Map.of(2, on("b", UPPER, UPPER)), left)
                            .plan())
                    .hasMessageContainingAll("usable replica of shard 3", "--shard 3");
        }
    }

    /** Returns a young shard whose parent is unknown. No descriptor leads to it from the shards 1 and 2. */
    private static Descriptor stranger(String start, @Nullable String end) {
        return new Descriptor(9, 1, new KeyRange(bytes(start), end == null ? null : bytes(end)), 8, List.of());
    }

    @Test
    void anOldShardGetsNoKeyThatAYoungerOneHasAlsoIfNoDescriptorLinksThem() {
        Descriptor young = stranger("p", "t");
        scene.group(young, THREE);
        lose(2);
        scene.add("a:1", 2).descriptor = UPPER;
        Map<Integer, Map<String, Survivor>> replicas = Map.of(2, on("a", UPPER, UPPER), 9, on("a", young, young));
        KeyRange first = UPPER.range().before(bytes("p"));
        assertThat(salvage(2, replicas))
                .as("before the root lists the younger shard")
                .extracting(salvage -> salvage.row().descriptor().range())
                .isEqualTo(first);

        scene.write(requireNonNull(RecoverySteps.lostChild(scene.catalogue, scene.picture())));
        assertThatThrownBy(() -> recover(UPPER)).hasMessageContaining("shard 9 has some of these keys");
        Salvage below = requireNonNull(salvage(2, replicas));
        assertThat(below.row().descriptor().range()).isEqualTo(first);
        assertThat(below.givesUpDonor()).isTrue();
        scene.request(new Wish.Recover(below.row()));
        scene.group(below.row().descriptor(), THREE);
        assertThat(passesGuard(new Order.Delete("a", 2, "a:1"))).isFalse();

        Salvage above = requireNonNull(check(200, replicas).ofGap());
        scene.request(new Wish.Recover(above.row()));
        assertThat(above.donor().descriptor()).isEqualTo(UPPER);
        assertThat(Successors.gaps(scene.catalogue)).isEmpty();
        assertShards(1, below.row().id(), 9, above.row().id());
    }

    @Test
    void aShardThatARecoveryHasUndoneTakesNoKeysFromAnOlderOne() {
        Descriptor undone = stranger("g", null);
        scene.group(undone, THREE);
        scene.write(new Catalogue.Listed(UPPER, THREE, 1));
        assertThat(LostMerges.next(scene.catalogue, scene.picture())).isEmpty();
        assertThat(salvage(2, Map.of(2, on("a", UPPER, UPPER), 9, on("b", undone, undone))))
                .isNull();
    }

    @Test
    void aLostOldShardComesBackWithoutTheKeysOfAYoungerOne() {
        scene.write(new Catalogue.Listed(stranger("t", null), THREE));
        lose(1, 2);
        scene.add("a:1", 1).descriptor = FIRST;
        KeyRange own = UPPER.range().before(bytes("t"));
        Salvage fromParent = requireNonNull(salvage(2, Map.of(1, on("a", FIRST, FIRST))));
        assertThat(fromParent.row().descriptor().range()).isEqualTo(own);
        assertThatThrownBy(() -> recoverLost(2, UPPER)).hasMessageContaining("shard 9 has some of these keys");

        LossPlan restore = check(2, Map.of()).narrowed(plan(2, UPPER));
        assertThat(restore.order().archive()).isEqualTo(2);
        assertThat(restore.row().descriptor().range()).isEqualTo(own);
        scene.request(new Wish.Recover(restore.row()));
        assertShards(1, restore.row().id(), 9);
    }

    @Test
    void aLostMergedShardComesBackWithoutTheKeysOfAYoungerOne() {
        scene.write(new Catalogue.Listed(stranger("t", null), THREE));
        lose(1, 2);
        scene.add("a:1", 1).descriptor = LOWER;
        scene.add("a:1", 2).descriptor = UPPER;
        Map<Integer, Map<String, Survivor>> partners = Map.of(1, on("a", LOWER, LOWER), 2, on("a", UPPER, UPPER));
        Salvage lower = requireNonNull(check(1, partners, MERGED).plan());
        scene.request(new Wish.Recover(lower.row()));
        catchUp();
        Salvage upper = requireNonNull(salvage(2, partners));
        scene.request(new Wish.Recover(upper.row()));

        assertThat(List.of(lower, upper)).map(each -> each.donor().descriptor()).containsExactly(LOWER, UPPER);
        assertShards(lower.row().id(), upper.row().id(), 9);
    }

    @Test
    void aRecoveredRootRemovesAnOldShardWhoseFirstKeyAYoungerOneHas() {
        Descriptor young = stranger("g", null);
        scene.group(young, THREE);
        Map<Integer, Map<String, Survivor>> replicas = Map.of(2, on("a", UPPER, UPPER), 9, on("a", young, young));
        assertThatThrownBy(() -> salvage(2, replicas)).hasMessageContaining("younger shards have all keys of shard 2");
        catchUp();
        assertThat(scene.catalogue.isGone(2)).isTrue();
        assertThat(scene.catalogue.listed(9)).isNotNull();
    }

    /** Writes what the root has lost. No new shard may get an id before. */
    private void catchUp() {
        scene.replica("a", 0).term = Epochs.firstTerm(1);
        for (int writes = 0; !LostMerges.next(scene.catalogue, scene.picture()).isEmpty(); writes++) {
            assertThatThrownBy(() -> RecoveryCheck.requireAllIds(scene.catalogue, scene.picture()))
                    .hasMessageContaining("root was recovered");
            scene.catalogue = scene.catalogue.with(LostMerges.next(scene.catalogue, scene.picture()));
            assertThat(writes).isLessThan(5);
        }
    }

    @Test
    void aRecoveredRootListsAMergedShardAndRetiresItsPartners() {
        scene.write(new Catalogue.Pinned(bytes("m"), true));
        scene.group(TARGET, THREE);
        scene.group(MERGED, THREE);
        scene.replica("a", 3).leads = false;
        catchUp();
        assertShards(3);
        assertThat(scene.catalogue.retired()).map(Catalogue.Listed::id).containsExactly(1, 2);
        assertThat(scene.catalogue.pins()).isEmpty();
    }

    @Test
    void aRecoveredRootFindsTheShardsAfterSeveralMergesAndGivesNoGoneIdAgain() {
        beginMerge();
        Descriptor left = MERGED.split(bytes("g"), 4, THREE);
        Descriptor middle = child(left).split(bytes("t"), 5, THREE);
        lose(1, 2);
        scene.group(left.mergeWith(middle, 6).first(), THREE);
        catchUp();
        assertThat(scene.catalogue.isGone(5))
                .as("its nodes may have yet to join")
                .isFalse();
        scene.group(child(middle), THREE);
        catchUp();
        assertShards(6, 5);
        assertThat(List.of(1, 2, 3, 4)).allMatch(scene.catalogue::isGone);
        assertThat(scene.catalogue.runningJobs()).isEmpty();
        assertThat(scene.catalogue.nextShardId()).isEqualTo(7);
        RecoveryCheck.requireAllIds(scene.catalogue, scene.picture());
    }

    @Test
    void aRecoveredRootCancelsAnOrphanIntakeAndContinuesAboveItsNumbers() {
        MergePlan plan = new MergePlan(40, 9, LOWER.version(), UPPER, 0);
        scene.replica("a", 1).intake = new Intake(plan, true, Intake.Position.START, 0, 0);
        lose(2);
        assertThatThrownBy(() -> recover(UPPER)).hasMessageContaining("has yet to cancel");
        scene.group(UPPER, THREE);
        catchUp();
        Action next = MergeSteps.next(job(), scene.catalogue, scene.picture(), Duration.ZERO, Duration.ZERO);
        assertThat(((Action.Ask) next).order()).isEqualTo(new Order.Merge("a", 1, Order.Merge.Verb.CANCEL, plan));
        assertThat(List.of(scene.catalogue.nextJobNumber(), scene.catalogue.nextShardId()))
                .containsExactly(41L, 10);
    }

    @Test
    void aRecoveredRootLearnsTheGoneIdOfAClosedIntake() {
        beginMerge();
        Job stale = job();
        MergePlan plan = new MergePlan(40, 9, LOWER.version(), UPPER, 0);
        scene.replica("a", 1).intake = new Intake(plan, false, Intake.Position.START, 0, 0);
        catchUp();
        assertThat(scene.catalogue.isGone(9)).isTrue();
        assertThat(scene.catalogue.nextJobNumber()).isEqualTo(41);

        scene.replica("a", 1).intake =
                new Intake(new MergePlan(50, 12, LOWER.version(), UPPER, 0), true, Intake.Position.START, 0, 0);
        catchUp();
        assertThat(requireNonNull(scene.catalogue.job(stale.number())).step()).isEqualTo(Job.Step.CANCELLED);
        assertThat(scene.catalogue.runningJobs()).map(Job::number).containsExactly(50L);
    }
}
