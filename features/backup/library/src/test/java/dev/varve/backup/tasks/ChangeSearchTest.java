package dev.varve.backup.tasks;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.storage.KeyRange;
import dev.varve.storage.WriteBatch;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ChangeSearchTest {

    private final Scene scene;
    private final Catalog catalog;

    /** Archives the revisions 1 to 100 in overlapping pieces. Revision 50 deletes a range. */
    ChangeSearchTest() throws IOException {
        scene = new Scene(1);
        List<BackupRun> runs = List.of(scene.startRun(), scene.startRun());
        for (int revision = 1; revision <= 100; revision++) {
            WriteBatch batch = new WriteBatch();
            scene.server.write(
                    revision == 50
                            ? batch.deleteRange(KeyRange.prefix(Server.bytes("a/")))
                            : batch.put(
                                    Server.bytes((revision % 10 == 1 ? "a/" : "b/") + revision), new byte[revision]));
            if (revision % 7 == 0 || revision % 10 == 0) {
                Scene.step(runs.get(revision % 10 == 0 ? 0 : 1));
            }
        }
        catalog = scene.catalog();
    }

    @AfterEach
    void close() {
        scene.close();
    }

    private Instant before(long revision) {
        return scene.server.timeOf(revision).minusMillis(100);
    }

    private List<Long> around(Instant time, KeyRange range) throws IOException {
        List<Long> found = new ArrayList<>();
        var _ = new ChangeSearch(
                        ClusterCatalog.read(catalog.repository()),
                        change -> change.touches(range),
                        ProgressListener.NONE)
                .around(time, 3, Duration.ZERO, change -> found.add(change.revision()));
        return found;
    }

    @Test
    void aPeriodHasEachChangeOnce() throws IOException {
        List<ArchivedChange> found = new ArrayList<>();
        new ChangeSearch(ClusterCatalog.read(catalog.repository()), change -> true, ProgressListener.NONE)
                .between(before(6), before(61), found::add);
        assertThat(found.stream().map(change -> (int) change.revision()))
                .containsExactlyElementsOf(IntStream.rangeClosed(6, 60).boxed().toList());
        assertThat(found.getFirst().valueBytes()).isEqualTo(6);
        assertThat(found.get(44).kind()).isEqualTo(ArchivedChange.Kind.DELETE_RANGE);
    }

    @Test
    void aroundCountsTheChangesThatMatch() throws IOException {
        assertThat(around(before(50), KeyRange.all())).containsExactly(47L, 48L, 49L, 50L, 51L, 52L);
        assertThat(around(before(50), KeyRange.prefix(Server.bytes("a/"))))
                .containsExactly(21L, 31L, 41L, 50L, 51L, 61L);
        assertThat(around(Instant.EPOCH, KeyRange.all())).containsExactly(1L, 2L, 3L);
        assertThat(around(before(100).plusSeconds(60), KeyRange.all())).containsExactly(98L, 99L, 100L);
    }

    @Test
    void aroundShowsTheRangeDeletesNearByAndSaysWhetherItIsCut() throws IOException {
        Duration near = Duration.ofMinutes(10);
        ChangeSearch search =
                new ChangeSearch(ClusterCatalog.read(catalog.repository()), change -> true, ProgressListener.NONE);
        List<Long> found = new ArrayList<>();
        ChangeSearch.Sink sink = change -> found.add(change.revision());
        assertThat(search.around(before(10), 2, near, sink).any()).isTrue();
        assertThat(found).containsExactly(8L, 9L, 10L, 11L, 50L);
        found.clear();
        assertThat(search.around(before(90), 2, near, sink).any()).isTrue();
        assertThat(found).containsExactly(50L, 88L, 89L, 90L, 91L);

        assertThat(search.around(before(51), 50, near, sink).any()).isFalse();
        assertThat(search.around(before(50), 50, Duration.ZERO, sink).any()).isTrue();
        assertThat(search.around(before(52), 50, Duration.ZERO, sink).any()).isTrue();
    }

    @Test
    void aKeyMatchesTheRangeDeletesThatCoverIt() throws IOException {
        assertThat(around(before(50), KeyRange.closed(Server.bytes("a/11"), Server.bytes("a/11"))))
                .containsExactly(11L, 50L);
        assertThat(around(before(50), KeyRange.closed(Server.bytes("a0"), Server.bytes("a0"))))
                .isEmpty();
        assertThat(around(before(50), KeyRange.closedOpen(Server.bytes("a"), Server.bytes("a/"))))
                .isEmpty();
    }
}
