package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.files.ProgressFile;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.Test;

class ProgressFileTest {

    private static final Path DATA = Path.of("/data");
    private static final Map<Long, Long> OLD = Map.of(-1L, 5L);
    private static final Map<Long, Long> NEW = Map.of(-1L, 7L, 2L, 6L);

    private static SimulatedFileSystem withOldFile() throws IOException {
        SimulatedFileSystem files = new SimulatedFileSystem();
        files.createDirectories(DATA);
        assertThat(ProgressFile.read(files, DATA)).isEmpty();
        ProgressFile.write(files, DATA, OLD);
        return files;
    }

    @Test
    void aFailureOfEachCallLeavesTheOldOrTheNewIndexesAlsoAfterAPowerCut() throws IOException {
        boolean failed = true;
        for (int nth = 1; failed; nth++) {
            SimulatedFileSystem files = withOldFile();
            files.faults().failFrom(FaultPlan.kinds(EnumSet.allOf(CallKind.class)), nth, FaultPlan::diskFull);
            try {
                ProgressFile.write(files, DATA, NEW);
                failed = false;
            } catch (IOException _) {
                assertThat(files.openFiles()).isEmpty();
            }
            for (CrashMode mode : CrashMode.values()) {
                SimulatedFileSystem left = new SimulatedFileSystem(files.disk().afterPowerCut(new Random(nth), mode));
                assertThat(ProgressFile.read(left, DATA)).isIn(failed ? OLD : NEW, NEW);
            }
        }
    }

    @Test
    void aDamagedIndexIsNotTrusted() throws IOException {
        SimulatedFileSystem files = withOldFile();
        try (StoreFile file = files.open(DATA.resolve(FileName.PROGRESS))) {
            file.write(ByteBuffer.wrap(new byte[] {9}), 24);
        }

        assertThatThrownBy(() -> ProgressFile.read(files, DATA)).isInstanceOf(CorruptionException.class);
    }
}
