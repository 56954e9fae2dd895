package dev.varve.replication.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.files.Founder;
import dev.varve.storage.files.Founding;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.log.LogEntry;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.CrashMode;
import dev.varve.testkit.FaultPlan;
import dev.varve.testkit.SimulatedCrash;
import dev.varve.testkit.SimulatedFileSystem;
import java.time.InstantSource;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The last node of a cluster founds a new one with its data. */
@Timeout(180)
@Tag("proof")
class ForceNewClusterTest {

    private static final List<CrashMode> MODES = List.of(CrashMode.values());

    @Test
    void theLastNodeGoesOnWithItsDataAndOthersJoinIt() throws Exception {
        int keys = 50;
        try (InProcessCluster cluster = new InProcessCluster()) {
            String last = cluster.other(cluster.awaitLeader(null));
            String second = cluster.other(last);
            String third = cluster.other(last, second);
            long revision = 0;
            for (int i = 0; i < keys; i++) {
                revision = MembersTest.put(cluster.node(last), "key " + i, "value " + i);
            }
            long acknowledged = revision;
            InProcessCluster.until(
                    "it has all", () -> cluster.node(last).replica().store().revision() >= acknowledged);
            String former = cluster.node(last).view().cluster();
            cluster.stop(last);
            cluster.force(last);
            assertThatThrownBy(() -> cluster.start(last))
                    .isInstanceOf(StoreException.class)
                    .hasMessageContainingAll("others run", second, third, "leave the option out");
            cluster.stop(second);
            cluster.stop(third);

            cluster.start(last);

            String founded = cluster.node(last).view().cluster();
            assertThat(founded).isNotEqualTo(former);
            Store store = cluster.node(last).replica().store();
            for (int i = 0; i < keys; i++) {
                assertThat(store.get(("key " + i).getBytes(UTF_8))).isEqualTo(("value " + i).getBytes(UTF_8));
            }

            cluster.startUnready(second);
            InProcessCluster.until(
                    "the second one, with its former directory, is told what to do",
                    () -> String.valueOf(cluster.node(second).unready()).contains("needs an empty directory"));
            cluster.stop(second);
            cluster.wipe(second);
            cluster.start(second);
            cluster.wipe(third);
            cluster.start(third);
            cluster.stop(last);
            cluster.start(last); // With the option still there.
            assertThat(cluster.node(last).view().cluster()).isEqualTo(founded);
            assertThat(MembersTest.put(cluster.node(third), "after", "value")).isGreaterThan(acknowledged);
            InProcessCluster.until(
                    "all are members",
                    () -> InProcessCluster.NAMES.stream()
                            .allMatch(name -> MembersTest.seen(cluster.node(second), name) != null));
        }
    }

    /** A member of a group of three, which founds a new group or not. */
    private record Member(boolean foundsAgain) implements Founder {

        @Override
        public Founding decide() {
            return new Founding("a", 5, false);
        }
    }

    private static Store open(SimulatedFileSystem disk, boolean foundsAgain) {
        Environment environment = new Environment(disk, Ticker.system(), InstantSource.system(), new Random(7));
        return Store.member(InProcessCluster.DATA, InProcessCluster.SIZES, environment, new Member(foundsAgain));
    }

    @Test
    void aCrashLeavesTheFormerClusterOrTheNewOne() throws Exception {
        SimulatedFileSystem disk = new SimulatedFileSystem();
        try (Store store = open(disk, false)) {
            RaftConfiguration three =
                    new RaftConfiguration(List.of("a:1", "b:1", "c:1"), List.of(), List.of(), List.of());
            store.state()
                    .log()
                    .append(List.of(new LogEntry(
                            RecordType.CONFIGURATION,
                            1,
                            1,
                            1,
                            1,
                            three.toFrame().payload())));
        }
        int former = 0;
        int founded = 0;
        for (int nth = 1; ; nth++) {
            SimulatedFileSystem crashing = disk.afterPowerCut(new Random(nth), MODES.getFirst());
            crashing.faults().crashAt(FaultPlan.kinds(CallKind.CHANGES), nth, 0.5);
            boolean whole = true;
            try (Store store = open(crashing, true)) {
                assertThat(store.incarnation()).isNotEqualTo(5);
            } catch (StoreException | SimulatedCrash crash) {
                whole = false;
            }
            CrashMode mode = MODES.get(nth % MODES.size());
            try (Store store = open(crashing.afterPowerCut(new Random(nth), mode), false)) {
                boolean isFormer = store.incarnation() == 5;
                // The entry that says who is a member may be there twice.
                assertThat(store.state().log().lastIndex())
                        .as("entries, crash %d", nth)
                        .isBetween(isFormer ? 1L : 2L, isFormer ? 1L : 3L);
                former += isFormer ? 1 : 0;
                founded += isFormer ? 0 : 1;
            }
            if (whole) {
                break;
            }
        }
        assertThat(former).isPositive();
        assertThat(founded).isGreaterThan(1);
    }
}
