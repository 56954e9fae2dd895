package dev.varve.replication.raft;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import dev.varve.testkit.SimulatedFileSystem;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class LogRetentionTest {

    private static final long MIB = 1 << 20;

    private final LogRetention.Logs logs = new LogRetention.Logs();

    /** Opens a log with values of so many bytes, on a node that keeps 256 KiB. */
    private LogRetention open(int bytes) {
        Environment environment =
                new Environment(new SimulatedFileSystem(), Ticker.system(), InstantSource.system(), new Random(1));
        try (Store store = Store.open(Path.of("/data"), StoreOptions.defaults(), environment)) {
            store.put(new byte[1], new byte[bytes]);
            return new LogRetention(256 << 10, store.state().log(), 0, logs);
        }
    }

    @Test
    void aLoneLogGetsACheckpointForEachHalfOfTheSize() {
        LogRetention log = open(0);

        assertThat(log.exceededBy(127 << 10)).isFalse();
        assertThat(log.exceededBy(1 << 10)).isTrue();
        assertThat(log.exceededBy(127 << 10)).isFalse();
        log.hold(true);
        assertThat(log.exceededBy(127 << 10)).isFalse();
        log.hold(false);
        assertThat(log.exceededByOthers()).isFalse();
        assertThat(log.exceededBy(0)).isTrue();
    }

    @Test
    void aHoldKeepsAnyAmountAndItsLogGoesWithoutFurtherWrites() {
        LogRetention log = open(0);
        log.hold(true);
        assertThat(log.exceededBy(1L << 40)).isFalse();
        assertThat(log.exceededByHold()).isFalse();

        log.hold(false);

        assertThat(IntStream.rangeClosed(1, 1000).filter(_ -> log.exceededByHold()))
                .containsExactly(1, LogRetention.LOOKS_AFTER_HOLD);
    }

    @Test
    void aShortHoldTakesNoneOfTheUsualLog() {
        LogRetention log = open(0);
        log.hold(true);
        assertThat(log.exceededBy(200 << 10)).isFalse();
        log.hold(false);

        assertThat(IntStream.rangeClosed(1, 1000).filter(_ -> log.exceededByHold()))
                .containsExactly(1);
    }

    @Test
    void theOldEntriesOfAnIdleLogGoAsOtherLogsGrow() {
        LogRetention busy = open(0);
        LogRetention idle = open(0);
        LogRetention tiny = open(0);
        assertThat(idle.exceededBy(100 << 10)).isFalse();
        assertThat(busy.exceededBy(28 << 10)).isTrue();

        for (boolean due : new boolean[] {true, true, false}) { // The second checkpoint truncates the entries.
            assertThat(idle.exceededByOthers()).isEqualTo(due);
            assertThat(idle.exceededByOthers()).isFalse();
            assertThat(tiny.exceededByOthers()).isFalse();
            assertThat(busy.exceededBy(128 << 10)).isTrue();
        }
    }

    @Test
    void logsThatAreOpenedWithTooMuchAreTruncatedUntilTheRestFits() {
        LogRetention small = open(10 << 10);
        List<LogRetention> large = List.of(open(100 << 10), open(100 << 10), open(100 << 10));

        assertThat(small.exceededByOthers()).isFalse();
        assertThat(large.stream().map(LogRetention::exceededByOthers)).containsExactly(true, false, false);
    }

    @Test
    void unlessToldOtherwiseAnEighthOfTheDiskIsKeptAndNeverMoreThanAGibibyte() {
        Environment environment =
                new Environment(new SimulatedFileSystem(), Ticker.system(), InstantSource.system(), new Random(1));
        try (Store store = Store.open(Path.of("/data"), StoreOptions.defaults(), environment)) {
            assertThat(LogRetention.byDisk(320 * MIB, store.state().log())).isBetween(40 * MIB, 41 * MIB);
            assertThat(LogRetention.byDisk(1024 * 1024 * MIB, store.state().log()))
                    .isEqualTo(1024 * MIB);
        }
    }
}
