package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.ClusterLevel;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;

/** A store without a cluster rises with its first write. It begins at level 0, with one key. */
class FirstWriteLevelTest {

    private static final StoreOptions OPTIONS = StoreOptions.defaults().withSegmentBytes(1 << 20);
    private static final byte[] OLD = "old".getBytes(UTF_8);
    private static final byte[] NEW = "new".getBytes(UTF_8);

    private static SimulatedEnvironment withOldStore() {
        SimulatedEnvironment machine = SimulatedEnvironment.create(1);
        try (Store store = Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment())) {
            store.put(OLD, OLD);
        }
        return machine;
    }

    private static Store open(SimulatedEnvironment machine, StoreOptions options) {
        return Store.openPlain(CheckedStore.DIRECTORY, options, machine.environment());
    }

    @Test
    void onlyAWriteRaisesTheLevelUpToTheLimitAndNothingLowersIt() {
        SimulatedEnvironment machine = withOldStore();
        StoreOptions limited = OPTIONS.withMaxLevel(ClusterLevel.BASE);
        try (Store store = open(machine, OPTIONS)) {
            assertThat(store.get(OLD)).isEqualTo(OLD);
        }
        try (Store store = open(machine, limited)) {
            assertThat(store.state().clusterLevel()).isZero();
            assertThat(store.put(NEW, NEW)).as("the row takes no revision").isEqualTo(2);
            assertThat(store.state().clusterLevel()).isEqualTo(ClusterLevel.BASE);
        }
        for (StoreOptions options : List.of(OPTIONS, limited)) {
            try (Store store = open(machine, options)) {
                store.delete(NEW);
                assertThat(store.state().clusterLevel()).isEqualTo(ClusterLevel.HIGHEST);
            }
        }
    }

    @Test
    void afterACrashAtAnyCallTheStoreHasBothTheWriteAndTheLevelOrNeither() {
        RandomGenerator random = Seeds.random(Seeds.first());
        Set<Integer> levels = new HashSet<>();
        boolean crashed = true;
        for (int call = 1; crashed; call++) {
            SimulatedEnvironment machine = withOldStore();
            boolean acknowledged = false;
            try (Store store = open(machine, OPTIONS)) {
                machine.files().faults().crashAt(_ -> true, call, 0.5);
                store.put(NEW, NEW);
                acknowledged = true;
            } catch (StoreException | SimulatedCrash e) {
                assertThat(machine.files().faults().crashed()).as("%s", e).isTrue();
            }
            crashed = machine.files().faults().crashed();
            for (CrashMode mode : CrashMode.values()) {
                try (Store store = open(machine.with(machine.files().afterPowerCut(random, mode)), OPTIONS)) {
                    boolean written = store.get(NEW) != null;
                    assertThat(store.get(OLD)).isEqualTo(OLD);
                    assertThat(written || !acknowledged).isTrue();
                    assertThat(store.state().clusterLevel()).isEqualTo(written ? ClusterLevel.HIGHEST : 0);
                    levels.add(store.state().clusterLevel());
                }
            }
        }
        assertThat(levels).hasSize(2);
    }

    @Test
    void whileTheManifestCannotGrowDeletesGoOnAndItsNextEditHasTheLevel() {
        SimulatedEnvironment machine = withOldStore();
        try (Store store = open(machine, OPTIONS)) {
            stopManifest(machine);
            assertThat(store.get(OLD)).isEqualTo(OLD);
            store.delete(OLD);
            store.delete(NEW);
            assertThat(store.get(OLD)).isNull();

            machine.files().faults().heal();
            store.flush();
        }
        try (Store store = open(machine, OPTIONS)) {
            assertThat(store.stats().replayedRecords()).isZero();
            assertThat(store.state().clusterLevel()).isEqualTo(ClusterLevel.HIGHEST);
        }
    }

    @Test
    void aLevelThatTheManifestLacksAfterAKillComesFromTheLog() {
        SimulatedEnvironment machine = withOldStore();
        Store store = open(machine, OPTIONS);
        stopManifest(machine);
        store.delete(OLD);
        SimulatedEnvironment restarted = machine.with(machine.files().killed());
        var _ = catchThrowable(store::close);

        try (Store again = open(restarted, OPTIONS)) {
            assertThat(again.get(OLD)).isNull();
            assertThat(again.state().clusterLevel()).isEqualTo(ClusterLevel.HIGHEST);
        }
    }

    /** The log still has space, since its segments are allocated ahead. */
    private static void stopManifest(SimulatedEnvironment machine) {
        machine.files().faults().failFrom(FaultPlan.kinds(Set.of(CallKind.WRITE), ".manifest"), 1, FaultPlan::diskFull);
    }
}
