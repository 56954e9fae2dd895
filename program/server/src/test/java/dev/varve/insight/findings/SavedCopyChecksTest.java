package dev.varve.insight.findings;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.Finding;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

class SavedCopyChecksTest {

    @Test
    void completeCopiesAreANoteUntilTheyAreRemoved() throws IOException {
        SimulatedFileSystem disk = new SimulatedFileSystem();
        Path data = Path.of("/data");
        assertThat(SavedCopyChecks.check("a", disk, data)).isEmpty();
        for (String name : List.of("2", "2.saved-3-17", "1.saved-3-9.tmp")) {
            disk.createDirectories(data.resolve("shards").resolve(name));
        }
        List<Finding> findings = SavedCopyChecks.check("a", disk, data);
        assertThat(ChecksTest.found(findings)).containsExactly("note recovery-copy a");
        assertThat(findings.getFirst().message()).endsWith("in /data/shards: 2.saved-3-17.");

        disk.delete(data.resolve("shards/2.saved-3-17"));
        assertThat(SavedCopyChecks.check("a", disk, data)).isEmpty();
    }
}
