package dev.varve.bench.backup;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;

class BackupReportTest {

    @Test
    void onlyMeasuredTargetsAreJudged() {
        BackupReport report = new BackupReport(Map.of(), 0);
        report.add(BackupReport.BACKUP_SECONDS, 16);
        report.add(BackupReport.WRITERS_RATIO, 0.95);
        report.addCommand("restore", 2, 40);
        report.addCommand("list", 1, 0);
        assertThat(String.join("\n", report.markdown()))
                .containsPattern("first backup.* 16.00 .*missed")
                .containsPattern("puts with run.* 0.95 .*reached")
                .containsPattern("heap of the largest command.* 40.00 .*reached")
                .contains("| list | 1.00 | no collection |")
                .doesNotContain("replay", "NaN");
    }
}
