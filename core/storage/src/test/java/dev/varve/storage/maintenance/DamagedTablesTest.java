package dev.varve.storage.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.versions.Damages;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class DamagedTablesTest {

    private static final String LOG = "2ccc2da100000002.log";
    private final CorruptionException damage = new CorruptionException(LOG, 10, "a checksum does not match");
    private static final long MINUTE = TimeUnit.MINUTES.toNanos(1);

    private final Damages damages = new Damages(() -> Set.of(LOG));
    private long nanos;
    private final DamagedTables tables = new DamagedTables(() -> nanos, damages);

    private static CorruptionException unreadable() {
        return (CorruptionException) CorruptionException.unreadable(LOG, 10, new IOException("I/O error"));
    }

    @Test
    void aDamagedTableIsLeftAloneUntilItIsRepaired() {
        damages.met(damage);
        tables.add(List.of(1L, 2L), damage);
        nanos = TimeUnit.DAYS.toNanos(1_000);
        assertThat(tables.leftAlone()).containsExactlyInAnyOrder(1L, 2L);
        assertThat(tables.cause(Set.of())).isSameAs(damage);
        tables.forgetRepaired(Set.of(2L, 3L));
        assertThat(tables.leftAlone()).as("one of them is gone").containsExactly(2L);
        damages.repaired(LOG);
        tables.forgetRepaired(Set.of(2L, 3L));
        assertThat(tables.isEmpty()).isTrue();
        assertThat(tables.cause(Set.of(2L))).isNull();
    }

    @Test
    void anUnreadableTableIsTriedAgainAfterTwiceAsLongEachTimeButEveryTwoHours() {
        long minutes = 0;
        for (long hold : new long[] {1, 2, 4, 8, 16, 32, 64, 120, 120}) {
            tables.add(List.of(1L), unreadable());
            minutes += hold;
            nanos = minutes * MINUTE - 1;
            assertThat(tables.leftAlone()).as("before %d minutes", minutes).containsExactly(1L);
            nanos = minutes * MINUTE;
            assertThat(tables.leftAlone()).as("after %d minutes", minutes).isEmpty();
        }
    }

    @Test
    void aTableThatIsTriedAgainCountsAsDamagedMeanwhile() {
        tables.add(List.of(1L), unreadable());
        nanos = MINUTE;
        assertThat(tables.cause(Set.of())).isNull();
        assertThat(tables.cause(Set.of(1L))).isNotNull();
    }
}
