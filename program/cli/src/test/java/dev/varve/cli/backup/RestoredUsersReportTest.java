package dev.varve.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.format.BackupName;
import dev.varve.backup.restore.LaterUsers;
import dev.varve.backup.restore.RestoreResult;
import dev.varve.backup.restore.RestoredMoment;
import dev.varve.backup.restore.UserDifference;
import dev.varve.backup.restore.UserPolicy;
import dev.varve.sequencer.users.Right;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;

class RestoredUsersReportTest {

    private static List<String> lines(List<String> administrators) {
        Right hostile = new Right(Right.Kind.READ, "\033[2J".getBytes(StandardCharsets.UTF_8));
        UserDifference ann = new UserDifference(
                "ann",
                UserDifference.Kind.CHANGED,
                List.of(hostile),
                List.of(),
                List.of("k3v9x0ab"),
                List.of(),
                List.of());
        LaterUsers later = new LaterUsers(List.of("ann"), List.of(ann), List.of(), administrators, true);
        RestoredMoment moment = new RestoredMoment(new BackupName(Instant.EPOCH, 1, 1), Instant.EPOCH, 1, 1);
        return RestoredUsersReport.lines(
                new RestoreResult(moment, 2, 0, 0, 1, later, null), UserPolicy.APPLY_REMOVALS, Path.of("data"));
    }

    @Test
    void withoutAnAdministratorsSecretItNamesTheCommandThatCreatesOne() {
        assertThat(lines(List.of("ann"))).last().asString().endsWith("varve user secret ann --data data");
        assertThat(lines(List.of())).last().asString().endsWith("varve user add NAME --admin --data data");
    }

    @Test
    void itPrintsNoControlCharacterOfAPrefix() {
        assertThat(String.join(" ", lines(List.of("ann"))))
                .contains("loses secret k3v9x0ab")
                .doesNotContain("\033");
    }
}
