package dev.varve.cli.backup;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.catalog.Moments;
import dev.varve.backup.catalog.Period;
import dev.varve.backup.catalog.PieceGroup;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.EntryMark;
import dev.varve.backup.format.PieceName;
import dev.varve.storage.format.StoreId;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

class PeriodChartTest {

    private static Instant hour(double hours) {
        return Instant.EPOCH.plusSeconds((long) (hours * 3_600));
    }

    /** Returns a period with backups at some hours, whose archive ends at another. */
    private static Period period(long incarnation, double end, double... hours) {
        List<Backup> backups = Arrays.stream(hours)
                .mapToObj(at -> new Backup(
                        new BackupName(hour(at), incarnation, 1),
                        "n",
                        "a",
                        new StoreId(1, 1),
                        0,
                        new EntryMark(1, 1, 1),
                        1,
                        1,
                        1,
                        1,
                        Backup.NO_PARENT,
                        null))
                .toList();
        PieceName last = new PieceName(backups.getFirst().name(), 2, 2, 9, 9, hour(end), 0);
        return new Period(backups, List.of(new PieceGroup(2, last, 1, 1)));
    }

    @Test
    void eachIncarnationHasALineOnWhichEvenAShortGapShows() {
        List<Moments> periods =
                List.of(period(1, 20, 0, 10), period(1, 30, 20.01), period(1, 45, 40), period(2, 71, 50));
        assertThat(PeriodChart.draw(periods))
                .startsWith(
                        "0000000000000001  o=========o========.o==========.........o=====",
                        "0000000000000002                                                    o=====================",
                        "                  1970-01-01T00:00:00.000Z                        1970-01-03T23:00:00.000Z");
    }
}
