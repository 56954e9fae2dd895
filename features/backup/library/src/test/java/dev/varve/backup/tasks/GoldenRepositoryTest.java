package dev.varve.backup.tasks;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.catalog.Period;
import dev.varve.backup.catalog.PieceStream;
import dev.varve.backup.catalog.StoredPiece;
import dev.varve.backup.encryption.EncryptionKey;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.Description;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.ObjectCipher;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.restore.RestoreOptions;
import dev.varve.backup.restore.RestoredKey;
import dev.varve.backup.restore.RestoredKeys;
import dev.varve.sequencer.collections.KeyRows;
import dev.varve.sequencer.collections.ReadCosts;
import dev.varve.sequencer.collections.Thresholds;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.users.Secret;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.io.Environment;
import dev.varve.testkit.GoldenFile;
import dev.varve.testkit.SimulatedEnvironment;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/**
 * Reads repositories that version 0.3.0 wrote. They never change. A new format gets new directories, which
 * {@code -Dgolden.rewrite=true} writes if they do not exist.
 */
class GoldenRepositoryTest {

    private static final Path GOLDEN = Path.of("src/test/resources/golden");

    private static final KeyRows.Owner OWNER = new KeyRows.Owner() {
        @Override
        public void beforeChange() {}

        @Override
        public void afterChange() {}
    };

    @Test
    void thePlainRepositoryOfFormatOneIsRead() throws IOException {
        check("repository-1", null);
    }

    @Test
    void theEncryptedRepositoryOfFormatOneIsRead() throws IOException {
        RandomGenerator random = new Random(1);
        check("repository-1-encrypted", Objects.requireNonNull(EncryptionKey.parse(Secret.generate(random), random)));
    }

    @Test
    void theCollectionsOfFormatOneAreRestored() throws IOException {
        Path path = GOLDEN.resolve("repository-1-collections");
        Repository directory = new DirectoryRepository(Environment.system(), path);
        if (Boolean.getBoolean("golden.rewrite") && !Files.exists(path)) {
            try (Scene scene = new Scene(SimulatedEnvironment.create(1), directory, null)) {
                writeCollections(scene.server.store, "backup/");
                BackupRun run = scene.startRun();
                writeCollections(scene.server.store, "log/");
                scene.clock.advance(Duration.ofSeconds(10));
                Scene.step(run);
            }
        }
        OpenRepository repository = OpenRepository.open(directory, null);
        List<String> lines = new ArrayList<>();
        lines.add(Catalog.read(repository)
                .periods()
                .getLast()
                .groups()
                .getLast()
                .last()
                .object());
        Environment target = SimulatedEnvironment.create(7).environment();
        try (RestoredKeys keys = RestoredKeys.open(
                repository,
                target,
                Server.DATA,
                RestoreOptions.to(Moment.LATEST),
                new byte[0],
                ProgressListener.NONE)) {
            for (RestoredKey key = keys.next(); key != null; key = keys.next()) {
                Rows rows = keys.rows(key);
                List<Integer> contents = new ArrayList<>();
                rows.forEach(row -> contents.add(Arrays.hashCode(row.suffix()) ^ Arrays.hashCode(row.value())));
                lines.add(new String(key.key(), UTF_8) + ": " + rows.type().text() + " of " + contents.size()
                        + " rows with hash " + contents.hashCode());
            }
        }
        GoldenFile.compare("repository-1-collections.txt", String.join("\n", lines) + "\n");
    }

    /** Writes a list whose rows stand in its head, one that has rows of its own, and a message. */
    private static void writeCollections(Store store, String prefix) {
        WriteBatch batch = new WriteBatch();
        for (int count : new int[] {3, 70}) {
            byte[] key = Server.bytes(prefix + count);
            KeyRows rows = KeyRows.create(key, KeyType.LIST, count, Thresholds.DEFAULTS, ReadCosts.FREE, OWNER);
            for (int i = 0; i < count; i++) {
                rows.add(new byte[] {1, (byte) i}, Server.bytes("element".repeat(i == 1 ? 50 : 1) + i));
            }
            CollectionChanges.of(batch).putHead(key, rows.head(), 0);
            var _ = rows.addRowsTo(batch);
        }
        CollectionChanges.of(batch).publish(Server.bytes("news"), Server.bytes("written"), false);
        store.write(batch, Durability.MAJORITY);
    }

    private static void check(String name, @Nullable ObjectCipher cipher) throws IOException {
        Repository directory = new DirectoryRepository(Environment.system(), GOLDEN.resolve(name));
        if (Boolean.getBoolean("golden.rewrite") && !Files.exists(GOLDEN.resolve(name))) {
            write(directory, cipher);
        }
        Repository readOnly = new WatchedRepository(directory, InstantSource.system()).watchedBy(call -> {
            if (call.startsWith("put") || call.startsWith("delete")) {
                throw new AccessDeniedException(call);
            }
        });
        OpenRepository repository = OpenRepository.open(readOnly, cipher);
        assertThat(Verification.verify(repository, ProgressListener.NONE).damage())
                .isEmpty();
        GoldenFile.compare(name + ".txt", describe(repository));
    }

    private static void write(Repository directory, @Nullable ObjectCipher cipher) throws IOException {
        try (Scene scene = new Scene(SimulatedEnvironment.create(1), directory, cipher)) {
            scene.server.write(6);
            BackupRun run = scene.startRun();
            scene.archive(run, 2, 2);
            scene.server.store.compact();
            scene.clock.advance(Duration.ofDays(1));
            scene.archive(run, 2, 2);
            scene.assertRestoresLatest();
        }
    }

    /** Lists all that a repository says. Also checks that this version writes descriptions and pieces the same way. */
    private static String describe(OpenRepository repository) throws IOException {
        List<String> lines = new ArrayList<>();
        Catalog catalog = Catalog.read(repository);
        for (Backup backup : catalog.backups()) {
            Description description = repository.description(backup.name());
            assertSameContents(repository, backup.name().object(), description::writeTo);
            lines.add(backup.name().object() + " of " + backup.node() + " at index "
                    + backup.checkpoint().index());
            description.files().forEach(file -> lines.add("  " + file.object()));
            Scene.restored(repository, new Moment.OfBackup(backup.name())).forEach(entry -> lines.add("  " + entry));
        }
        for (Period period : catalog.periods()) {
            lines.add("period from " + period.from() + " to " + period.to());
            PieceStream pieces = catalog.pieces(
                    period, period.backups().getFirst().checkpoint().index());
            for (StoredPiece piece = pieces.next(); piece != null; piece = pieces.next()) {
                assertSameContents(repository, piece.name().object(), repository.piece(piece.name())::writeTo);
                lines.add(piece.name().object());
                Scene.restored(repository, new Moment.AtTime(piece.name().until()))
                        .forEach(entry -> lines.add("  " + entry));
            }
        }
        new ChangeSearch(ClusterCatalog.read(catalog.repository()), change -> true, ProgressListener.NONE)
                .between(
                        Instant.MIN,
                        Instant.MAX,
                        change -> lines.add(change.time() + " " + change.revision() + " " + change.kind() + " "
                                + new String(change.key(), UTF_8)));
        return String.join("\n", lines) + "\n";
    }

    private static void assertSameContents(OpenRepository repository, String object, Repository.Contents contents)
            throws IOException {
        ByteArrayOutputStream written = new ByteArrayOutputStream();
        contents.writeTo(written);
        try (InputStream in = repository.read(object)) {
            assertThat(written.toByteArray()).as(object).isEqualTo(in.readAllBytes());
        }
    }
}
