package dev.varve.backup.tasks;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.catalog.Period;
import dev.varve.backup.catalog.PieceGroup;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.EntryMark;
import dev.varve.backup.format.ObjectOutput;
import dev.varve.backup.format.Piece;
import dev.varve.backup.format.PieceName;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.log.LogEntry;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.AccessDeniedException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Archives with many pieces. {@code -Dvarve.backup.days=365} lists a year of pieces, also in a heap of 48 MiB. */
class LongArchiveTest {

    private static final long PIECES = Integer.getInteger("varve.backup.days", 10) * 8_640L;
    private static final int GROUP = PieceName.GROUP_PIECES;

    @Test
    void theArchiverBeginsANewGroupAfterAThousandPiecesAlsoAcrossARestart() throws IOException {
        try (Scene scene = new Scene(1)) {
            scene.archive(scene.startRun(), GROUP - 10, 1);
            scene.archive(scene.startRun(), 20, 1);
            assertThat(scene.catalog().periods().getFirst().groups())
                    .extracting(PieceGroup::count)
                    .containsExactly(GROUP, 10);
            scene.assertRestoresLatest();
        }
    }

    @Test
    void theCatalogKeepsOneRecordForEachGroup() throws IOException {
        try (Scene scene = new Scene(1)) {
            Backup backup = scene.create().backup();
            OpenRepository repository = scene.open(new MadeUpPieces(scene.repository, backup));
            Catalog catalog = Catalog.read(repository);
            Period period = catalog.periods().getFirst();
            assertThat(period.lastRevision()).isEqualTo(PIECES);
            assertThat(period.groups()).hasSize((int) Math.ceilDiv(PIECES, GROUP));

            Instant last = period.to().minusSeconds(15);
            List<Long> found = new ArrayList<>();
            new ChangeSearch(ClusterCatalog.read(catalog.repository()), change -> true, ProgressListener.NONE)
                    .around(last, 1, Duration.ZERO, change -> found.add(change.revision()));
            assertThat(found).containsExactly(PIECES - 2, PIECES - 1);
            assertThat(Prune.preview(repository, Duration.ofDays(30), scene.context())
                            .pieces())
                    .as("only the piece before the backup")
                    .isOne();
        }
    }

    /** Has a piece with one write for every ten seconds, without storing them. */
    private record MadeUpPieces(Repository stored, Backup backup) implements Repository {

        private PieceName name(long index) {
            long group = (index - 1) / GROUP * GROUP + 1;
            return new PieceName(
                    backup.name(), group, index, index, index, backup.time().plusSeconds(10 * index), 0);
        }

        @Override
        public List<String> folders(String folder) {
            return folder.equals(PieceName.FOLDER)
                    ? List.of(backup.name().toString())
                    : Stream.iterate(1L, group -> group <= PIECES, group -> group + GROUP)
                            .map(String::valueOf)
                            .toList();
        }

        @Override
        public List<Listed> list(String folder) throws IOException {
            if (!folder.startsWith(PieceName.FOLDER)) {
                return stored.list(folder);
            }
            long group = Long.parseLong(folder.substring(folder.lastIndexOf('/') + 1));
            return Stream.iterate(group, index -> index < group + GROUP && index <= PIECES, index -> index + 1)
                    .map(index -> new Listed(name(index).object(), 100, Instant.EPOCH))
                    .toList();
        }

        @Override
        public InputStream get(String object) throws IOException {
            if (!object.startsWith(PieceName.FOLDER)) {
                return stored.get(object);
            }
            long index = Long.parseLong(object.replaceAll(".*/|-.*", ""));
            PieceName name = name(index);
            FrameEncoder frames = new FrameEncoder(0).add(FrameKind.PUT, true, Frames.USER, new byte[1], new byte[1]);
            EntryMark last = backup.checkpoint();
            LogEntry entry =
                    new LogEntry(RecordType.WRITES, index, last.term(), last.timeMicros(), index, frames.payload());
            ByteArrayOutputStream bytes = new ByteArrayOutputStream();
            ObjectOutput out = new ObjectOutput(object, bytes);
            new Piece(name, new EntryMark(index - 1, last.term(), last.timeMicros()), name.until(), 0, List.of(entry))
                    .writeTo(out);
            out.finish();
            return new ByteArrayInputStream(bytes.toByteArray());
        }

        @Override
        public String location() {
            return stored.location();
        }

        @Override
        public void put(String name, Contents contents) throws IOException {
            throw new AccessDeniedException(name);
        }

        @Override
        public void delete(String name) throws IOException {
            throw new AccessDeniedException(name);
        }
    }
}
