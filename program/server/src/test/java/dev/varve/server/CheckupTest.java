package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import dev.varve.insight.findings.Checkup;
import dev.varve.protocol.Finding;
import dev.varve.protocol.FindingsReport;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.FaultPlan;
import dev.varve.testkit.SimulatedEnvironment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/** The checks for a stopped server, on a simulated disk. */
class CheckupTest {

    private static final Path DATA = Path.of("/data");

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);

    CheckupTest() throws IOException {
        machine.files().createDirectories(DATA);
    }

    private FindingsReport check(Path data) {
        return Checkup.ofMachine(
                ServerOptions.builder(data).maxConnections(1).build(),
                0L,
                Checkup.StoredData.NONE,
                machine.environment());
    }

    private List<String> found() {
        return check(DATA).findings().stream().map(Finding::id).toList();
    }

    private void syncsTake(Duration time) {
        machine.files().watch(call -> {
            if (call.kind() == CallKind.SYNC) {
                machine.clock().advance(time);
            }
        });
    }

    @Test
    void aStartWarnsOnlyOfAFileSystemThatCanLoseData() {
        FaultyMachine faulty = new FaultyMachine();
        ServerOptions options = ServerOptions.builder(Path.of(".")).build();
        faulty.freeBytes = 1;
        faulty.fileSystem = "ext4";
        assertThat(Checkup.ofFileSystem(options, faulty.environment())).isEmpty();

        faulty.fileSystem = "fakeowner";
        assertThat(Checkup.ofFileSystem(options, faulty.environment()))
                .singleElement()
                .satisfies(finding -> {
                    assertThat(finding.message()).contains("shared folder of a virtual machine (fakeowner)");
                    assertThat(finding.remedy()).contains("docker run -v varve:");
                });
    }

    @Test
    void theProbeMeasuresFsyncsAndLeavesNothing() throws IOException {
        assertThat(found()).containsExactly("fast-fsync");
        syncsTake(Duration.ofMillis(1));
        assertThat(found()).isEmpty();
        assertThat(check(DATA.resolve("not/yet")).nodes().getFirst().syncMicros())
                .isEqualTo(1_001); // Reading the clock advances it.
        syncsTake(Duration.ofSeconds(2));
        assertThat(found()).containsExactly("slow-fsync");
        assertThat(check(DATA).nodes().getFirst().syncs())
                .as("it gives up early")
                .isEqualTo(5);
        assertThat(machine.files().list(DATA)).isEmpty();
        assertThat(machine.files().openFiles()).isEmpty();
    }

    @Test
    void aFailedProbeIsAFindingAndDoesNotKeepAStoreFromStarting() throws IOException {
        for (CallKind kind : List.of(CallKind.CREATE, CallKind.WRITE, CallKind.SYNC)) {
            machine.files().faults().failOnce(FaultPlan.kinds(Set.of(kind)), 1, FaultPlan::inputOutputError);
            assertThat(found()).as("%s", kind).containsExactly("data-directory");
            assertThat(machine.files().list(DATA)).isEmpty();
        }
        machine.files().faults().failOnce(FaultPlan.kinds(Set.of(CallKind.DELETE)), 1, FaultPlan::inputOutputError);
        assertThat(found()).containsExactly("data-directory");
        assertThat(machine.files().openFiles()).isEmpty();
        Store.open(DATA, StoreOptions.defaults().withSegmentBytes(256 << 10), machine.environment())
                .close();
    }

    @Test
    void aFullDiskIsFound() {
        machine.files().setCapacityBytes(0);
        assertThat(found()).containsExactly("data-directory", "disk-low");
    }
}
