package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.engine.NewEpoch;
import dev.varve.storage.files.Founding;
import dev.varve.storage.format.Epochs;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.log.VoteFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The root on node a, whose log has its members and one write, becomes the only voter of epoch 1. */
class NewEpochTest {

    private static final Path DATA = Path.of("/data");
    private static final StoreOptions SIZES = StoreOptions.defaults()
            .withSegmentBytes(1 << 20)
            .withMemtableBytes(1 << 20)
            .withCacheBytes(1 << 20);
    private static final List<CrashMode> MODES = List.of(CrashMode.values());
    private static final String NEW = "a:7";
    private static final byte[] KEY = "key".getBytes(UTF_8);
    private static final ByteBuffer WRITE = new FrameEncoder(0)
            .add(FrameKind.PUT, true, Frames.SYSTEM, KEY, KEY)
            .payload();

    private final SimulatedFileSystem before = new SimulatedFileSystem();
    private final String old;

    NewEpochTest() throws IOException {
        try (Store store = open(before)) {
            old = store.nodeId();
            RaftConfiguration members =
                    new RaftConfiguration(List.of(old, "b:1", "c:1"), List.of(), List.of("d:1"), List.of());
            store.state()
                    .log()
                    .append(List.of(
                            new LogEntry(
                                    RecordType.CONFIGURATION,
                                    1,
                                    3,
                                    1,
                                    1,
                                    members.toFrame().payload()),
                            new LogEntry(RecordType.WRITES, 2, 3, 1, 1, WRITE)));
        }
    }

    private static Store open(SimulatedFileSystem disk) {
        Environment environment = new Environment(disk, Ticker.system(), InstantSource.system(), new Random(7));
        return Store.member(DATA, SIZES, environment, () -> new Founding("a", 5, false));
    }

    /** Returns whether the store is in the new epoch. Fails unless it is wholly in that one, or in the old one. */
    private boolean isRecovered(SimulatedFileSystem disk) throws IOException {
        try (Store store = open(disk);
                VoteFile vote =
                        VoteFile.open(disk, DATA, store.state().manifestState().voteStoreId())) {
            Log log = store.state().log();
            assertThat(store.incarnation()).isEqualTo(5);
            assertThat(Objects.requireNonNull(log.entry(2)).payload()).isEqualTo(WRITE);
            assertThat(disk.list(DATA)).noneMatch(name -> name.startsWith("recovering"));
            if (store.nodeId().equals(old)) {
                assertThat(List.of(vote.term(), log.lastIndex())).containsExactly(0L, 2L);
                return false;
            }
            assertThat(disk.list(DATA)).contains("recovered-1-" + old.substring(2) + "-7");
            LogEntry last = Objects.requireNonNull(log.entry(log.lastIndex()));
            assertThat(List.of(store.nodeId(), vote.term(), last.term(), last.index()))
                    .containsExactly(NEW, Epochs.firstTerm(1), Epochs.firstTerm(1), 3L);
            assertThat(RaftConfiguration.fromFrame(last.payload()))
                    .isEqualTo(new RaftConfiguration(List.of(NEW), List.of(), List.of("b:2", "c:2", "d:2"), List.of()));
            return true;
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aPowerCutOrAFailureAtAnyCallLeavesTheOldEpochOrTheNewOne(boolean cutsPower) throws IOException {
        int stride = Seeds.stride();
        Random random = new Random(Seeds.first());
        for (int nth = 1 + Seeds.offset(stride); ; nth += stride) {
            SimulatedFileSystem disk = before.afterPowerCut(random, MODES.getFirst());
            int[] left = {nth};
            var calls = FaultPlan.kinds(CallKind.CHANGES).and(_ -> --left[0] == 0);
            var _ = cutsPower
                    ? disk.faults().crashAt(calls, 1, 0.5)
                    : disk.faults().failOnce(calls, 1, FaultPlan::inputOutputError);
            boolean announced = false;
            try {
                NewEpoch.announce(disk, DATA, 1, old, NEW);
                announced = true;
                open(disk).close();
            } catch (IOException | StoreException | SimulatedCrash e) {
                assertThat(left[0]).as("%s", e).isNotPositive();
            }
            boolean recovered = isRecovered(disk.afterPowerCut(random, MODES.get(random.nextInt(MODES.size()))));
            assertThat(recovered || !announced)
                    .as("an announced epoch stays, call %d", nth)
                    .isTrue();
            if (left[0] > 0) {
                return;
            }
        }
    }

    @Test
    void anAnnouncementThatReturnsOrIsForAnotherMemberChangesNothing() throws IOException {
        NewEpoch.announce(before, DATA, 1, "a:3", "a:9");
        assertThat(isRecovered(before)).isFalse();

        NewEpoch.announce(before, DATA, 1, old, NEW);
        NewEpoch.announce(before, DATA, 1, old, "a:9");
        assertThat(isRecovered(before)).isTrue();

        NewEpoch.announce(before, DATA, 1, old, NEW);
        assertThat(isRecovered(before)).isTrue();
    }
}
