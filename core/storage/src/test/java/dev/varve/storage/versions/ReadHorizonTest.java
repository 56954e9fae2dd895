package dev.varve.storage.versions;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.compaction.LiveVersions;
import dev.varve.storage.index.RangeTombstones;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class ReadHorizonTest {

    private static final byte[] KEY = {'k'};

    @Test
    void whatTheNewCheckpointShowsIsKeptThoughSomethingNewerBecomesVisibleMeanwhile() throws IOException {
        AtomicInteger looks = new AtomicInteger();
        ReadHorizon readers = new ReadHorizon(
                () -> looks.getAndIncrement() == 0 ? 15 : 18, () -> 3, new SnapshotRegistry(() -> 0, 1));
        LiveVersions live = readers.live(15, RangeTombstones.NONE, (key, length) -> true);
        assertThat(live.keep(KEY, KEY.length, 18, false)).isTrue();
        assertThat(live.keep(KEY, KEY.length, 8, false))
                .as("what revision 15 shows")
                .isTrue();
        assertThat(live.keep(KEY, KEY.length, 7, false)).isFalse();
    }
}
