package dev.varve.backup.restore;

import static dev.varve.backup.restore.ArchivedStore.bytes;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.restore.ArchivedStore.Restored;
import dev.varve.backup.tasks.ChangeSearch;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.WriteParts;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** An archive with a write of several records in several pieces, and with void parts. */
@Timeout(300)
class LargeWriteArchiveTest {

    /** Two such values exceed one answer to the archiver. */
    private static final int VALUE_BYTES = 5 << 20;

    private final ArchivedStore source = new ArchivedStore();

    /** A time after each record. */
    private final List<Instant> times = new ArrayList<>();

    /** Logs two void parts, a put of a, a write of b, c and d with a backup amid its parts, and a put of e. */
    LargeWriteArchiveTest() throws IOException {
        source.start();
        WriteParts lost = parts(100, "x", "y", "z");
        log(lost, 0);
        log(lost, 1);
        source.put("a", "small");
        WriteParts kept = parts(VALUE_BYTES, "b", "c", "d");
        log(kept, 0);
        source.backUp();
        source.archive();
        log(kept, 1);
        log(kept, 2);
        log(kept.commit());
        source.put("e", "small");
        source.pass(Duration.ofSeconds(1));
        source.archive();
        source.archive();
    }

    @AfterEach
    void close() {
        source.close();
    }

    private static WriteParts parts(int valueBytes, String... keys) {
        FrameEncoder frames = new FrameEncoder(0);
        for (String key : keys) {
            frames.add(FrameKind.PUT, frames.frames() == 0, Frames.USER, bytes(key), new byte[valueBytes]);
        }
        frames.cutInto(valueBytes);
        return Objects.requireNonNull(frames.parts());
    }

    private void log(WriteParts parts, int number) throws IOException {
        FrameEncoder frames = new FrameEncoder(0);
        FrameCursor each = FrameCursor.plain(parts.part(number));
        while (each.next()) {
            frames.add(each.kind(), each.first(), each.keyspace(), each.key(), each.value());
        }
        log(frames);
    }

    private void log(FrameEncoder record) {
        source.pass(Duration.ofSeconds(1));
        source.write(record);
        source.pass(Duration.ofSeconds(1));
        times.add(source.now());
        source.pass(Duration.ofSeconds(1));
    }

    private String keys(Moment moment) throws IOException {
        try (Restored restored = source.restore(moment)) {
            return String.join("", restored.keys()) + " " + restored.store().revision();
        }
    }

    @Test
    void aRestoreToAnyMomentHasAllOfTheWriteOrNothing() throws IOException {
        List<String> states = new ArrayList<>();
        for (Instant time : times) {
            states.add(keys(new Moment.AtTime(time)));
        }

        assertThat(states).containsExactly(" 0", " 0", "a 1", "a 1", "a 1", "abcd 2");
        assertThat(keys(source.revision(1))).isEqualTo("a 1");
        assertThat(keys(source.revision(2))).isEqualTo("abcd 2");
        assertThat(keys(Moment.LATEST)).isEqualTo("abcde 3");
    }

    @Test
    void aSearchShowsTheWriteAtTheTimeOfItsCommitAndNoVoidPart() throws IOException {
        assertThat(search(Instant.EPOCH, source.now())).containsExactly("a1", "b2", "c2", "d2", "e3");
        assertThat(search(Instant.EPOCH, times.get(4))).containsExactly("a1");
        assertThat(search(times.get(4), times.get(5))).containsExactly("b2", "c2", "d2");
    }

    private List<String> search(Instant from, Instant to) throws IOException {
        List<String> found = new ArrayList<>();
        new ChangeSearch(ClusterCatalog.read(source.repository()), change -> true, ProgressListener.NONE)
                .between(from, to, change -> found.add(new String(change.key(), UTF_8) + change.revision()));
        return found;
    }
}
