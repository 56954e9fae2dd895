package dev.varve.transfer.files;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.testkit.CallKind;
import dev.varve.testkit.FaultPlan;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** The sink writes real files. Its fsyncs go to a simulated file system with the same names. */
class DirectorySinkTest {

    private static final List<String> KEYS = List.of("a/b/one", "a/b/two", "three");

    private final SimulatedFileSystem files = new SimulatedFileSystem();
    private Path root;

    @BeforeEach
    void createTheSameNames(@TempDir Path directory) throws IOException {
        root = directory.toRealPath();
        files.createDirectories(root.resolve("a/b"));
        for (String key : KEYS) {
            files.create(root.resolve(key)).close();
        }
    }

    private void export() throws IOException {
        try (DirectorySink sink = new DirectorySink(root, false, files)) {
            for (String key : KEYS) {
                assertThat(sink.write(key.getBytes(UTF_8), new ByteArrayInputStream(new byte[] {1})))
                        .isNull();
            }
            sink.finish();
        }
    }

    @Test
    void eachFileAndEachDirectoryIsFsyncedOnce() throws IOException {
        List<String> synced = new CopyOnWriteArrayList<>();
        files.watch(call -> {
            if (call.kind() == CallKind.SYNC || call.kind() == CallKind.SYNC_DIRECTORY) {
                synced.add(root.relativize(call.path()).toString());
            }
        });

        export();

        assertThat(synced).containsExactlyInAnyOrder("", "a", "a/b", "a/b/one", "a/b/two", "three");
    }

    @ParameterizedTest
    @EnumSource(names = {"SYNC", "SYNC_DIRECTORY"})
    void aFailedFsyncFailsTheExport(CallKind kind) {
        files.faults().failOnce(FaultPlan.kinds(Set.of(kind)), 2, FaultPlan::inputOutputError);

        assertThatThrownBy(this::export).isInstanceOf(IOException.class).hasMessage("Input/output error");
    }
}
