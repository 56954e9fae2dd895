package dev.varve.cli.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.format.BackupName;
import dev.varve.backup.restore.RestoredMoment;
import dev.varve.backup.restore.ShardStaging;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.OutputFormat;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class RestoreReportTest {

    private final ByteArrayOutputStream out = new ByteArrayOutputStream();

    private int staged(OutputFormat format, ShardStaging.Gap... gaps) throws IOException {
        Console console = new Console(
                InputStream.nullInputStream(), out, new PrintStream(out, true, UTF_8), false, Map.of(), () -> 0);
        RestoredMoment moment = new RestoredMoment(new BackupName(Instant.EPOCH, 1, 1), Instant.EPOCH, 1, 1);
        return new RestoreReport(console, format)
                .staged(2, new ShardStaging.Result(2, "n3", moment, List.of(2), List.of(gaps)), Instant.EPOCH);
    }

    @ParameterizedTest
    @EnumSource(OutputFormat.class)
    void aShardThatLacksArchivedWritesNamesThemAndFails(OutputFormat format) throws IOException {
        assertThat(staged(format)).isEqualTo(ExitCode.OK);

        assertThat(staged(format, new ShardStaging.Gap(2, Instant.EPOCH, Instant.parse("2030-01-31T12:00:00Z"))))
                .isEqualTo(ExitCode.FAILED);
        assertThat(out.toString(UTF_8)).contains("missing", "2030-01-31T12:00:00");
    }
}
