package dev.varve.backup.tasks;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.Marker;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.source.HoldEndedException;
import dev.varve.storage.WriteBatch;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class BackupCreationTest {

    private final Scene scene;

    BackupCreationTest() throws IOException {
        scene = new Scene(1);
        scene.server.write(100);
    }

    @AfterEach
    void close() {
        scene.close();
    }

    @Test
    void aSecondBackupCopiesOnlyNewFilesAndLeavesNothingBehind() throws IOException {
        BackupCreation.Result first = scene.create();
        assertThat(first.copiedFiles()).isEqualTo(first.backup().fileCount()).isPositive();
        assertThat(scene.create().copiedFiles()).isZero();
        scene.server.write(new WriteBatch().put(Server.bytes("new"), new byte[1]));
        BackupCreation.Result third = scene.create();
        assertThat(third.copiedBytes()).isPositive().isLessThan(third.backup().sizeBytes() / 10);
        scene.assertRestores(third.backup());
        assertThat(scene.node.openHolds).isZero();
        assertThat(scene.objects("locks/")).isEmpty();
        assertThat(scene.machine.files().list(Scene.WORK)).isEmpty();
        assertThat(scene.machine.files().openFiles()).isEmpty();
    }

    @Test
    void anotherIncarnationIsRefusedUntilItIsAccepted() throws IOException {
        var _ = scene.create();
        Map<String, Long> before = scene.objects();
        try (Server other = new Server(scene.clock, 5)) {
            long incarnation = other.store.incarnation();
            assertThatThrownBy(() -> scene.create(scene.repository, other))
                    .hasMessageContaining("add --accept " + BackupName.incarnationText(incarnation));
            Destination wrong = new Destination(scene.repository, null, OptionalLong.of(incarnation + 1));
            assertThatThrownBy(() -> BackupCreation.create(wrong, List.of(other), Scene.WORK, scene.context()))
                    .isInstanceOf(BackupException.class);
            assertThat(scene.objects()).isEqualTo(before);

            Destination accepting = new Destination(scene.repository, null, OptionalLong.of(incarnation));
            var _ = BackupCreation.create(accepting, List.of(other), Scene.WORK, scene.context());
            var _ = scene.create(scene.repository, other);
            assertThatThrownBy(scene::create).hasMessageContaining("follows the incarnation");
        }
    }

    @Test
    void nothingIsWrittenBeforeANodeGrantsAHold() throws IOException {
        scene.node.refusal = new BackupException("The user lacks a right.");
        assertThatThrownBy(scene::create).hasMessage("The user lacks a right.");
        scene.node.down = true;
        assertThatThrownBy(scene::create).hasMessage("http://a is down.");
        assertThat(scene.machine.files().exists(Scene.REPOSITORY)).isFalse();
    }

    @Test
    void aDirectoryWithOtherContentsIsRefused() throws IOException {
        scene.machine.files().createDirectories(Scene.REPOSITORY.resolve("lost+found"));
        scene.machine.files().create(Scene.REPOSITORY.resolve("letter.txt")).close();
        assertThatThrownBy(scene::create).hasMessageContaining("is not a repository, and is not empty");
        scene.repository.delete("letter.txt");
        var _ = scene.create();
        scene.repository.delete(Marker.OBJECT);
        assertThatThrownBy(scene::create)
                .hasMessageContaining("has backups, but the object varve-repository is missing");
    }

    @Test
    void theNodeOfTheNewestBackupIsAwaitedForAMinute() throws IOException {
        Node other = new Node("http://b", scene.server);
        var _ = scene.create();
        assertThat(scene.create(scene.repository, other, scene.node).backup().address())
                .isEqualTo("http://a");

        scene.node.down = true;
        Instant start = scene.clock.instant();
        TaskContext returning = scene.context(duration -> {
            scene.clock.advance(duration);
            scene.node.down = scene.clock.instant().isBefore(start.plusSeconds(50));
        });
        Destination destination = scene.destination(scene.repository);
        assertThat(BackupCreation.create(destination, List.of(other, scene.node), Scene.WORK, returning)
                        .backup()
                        .address())
                .isEqualTo("http://a");

        scene.node.down = true;
        assertThat(scene.create(scene.repository, other, scene.node).backup().address())
                .isEqualTo("http://b");
        assertThat(scene.notes).contains("http://a is down. The backup uses http://b, and copies all its files.");
    }

    @Test
    void aDownloadContinuesAfterBrokenConnectionsAndAnEndedHold() throws IOException {
        AtomicInteger requests = new AtomicInteger();
        scene.node.network = (hold, file, offset) -> switch (requests.incrementAndGet()) {
            case 2, 7 -> throw new IOException("connection reset");
            case 4 -> throw new HoldEndedException("The hold has ended.");
            default -> new ByteArrayInputStream(hold.read(file, offset).readNBytes(1_000));
        };
        scene.assertRestores(scene.create().backup());
        assertThat(scene.node.openHolds).isZero();
    }

    @Test
    void aNodeThatSendsNothingOrEndsEveryHoldFailsTheBackup() {
        scene.node.network = (hold, file, offset) -> InputStream.nullInputStream();
        assertThatThrownBy(scene::create).hasMessageContaining("http://a does not send the file");
        scene.node.network = (hold, file, offset) -> {
            throw new HoldEndedException("The disk is nearly full.");
        };
        assertThatThrownBy(scene::create)
                .hasMessageStartingWith("The disk is nearly full.")
                .hasMessageContainingAll("http://a may reach several nodes", "Name each node");
    }

    /** Overwrites every key, and collects the old values. */
    private void replaceEverything() {
        for (int batch = 0; batch < 10; batch++) {
            WriteBatch writes = new WriteBatch();
            for (int i = 0; i < 20; i++) {
                writes.put(Server.bytes("key/%03d".formatted(20 * batch + i)), new byte[3_000]);
            }
            scene.server.write(writes);
        }
        scene.server.store.compact();
    }

    @Test
    void aBackupCompletesWithOneHoldWhileTheStoreReplacesAllItsFiles() throws IOException {
        replaceEverything();
        long revision = scene.server.model.revision();
        List<Path> held = new ArrayList<>();
        scene.node.network = (hold, file, offset) -> {
            replaceEverything();
            held.add(Server.DATA.resolve(file.name().toString()));
            return hold.read(file, offset);
        };
        scene.assertRestores(new Moment.OfBackup(scene.create().backup().name()), revision);
        assertThat(scene.server.machine.files().disk().paths()).doesNotContain(held.getFirst(), held.getLast());
    }

    @Test
    void aBackupThatTheStoreOutrunsFailsInsteadOfCopyingForEver() {
        replaceEverything();
        AtomicInteger requests = new AtomicInteger();
        scene.node.network = (hold, file, offset) -> {
            assertThat(requests.incrementAndGet()).isLessThan(100);
            if (requests.get() % 2 == 0) {
                replaceEverything();
                throw new HoldEndedException("The disk is nearly full.");
            }
            return hold.read(file, offset);
        };
        assertThatThrownBy(scene::create).hasMessageContainingAll("faster than they are copied", "--bytes-per-second");
    }

    @Test
    void aDamagedFileFailsTheBackupWhichNamesFileAndNode() throws IOException {
        scene.node.network = (hold, file, offset) -> {
            byte[] bytes = hold.read(file, offset).readAllBytes();
            bytes[200] ^= 1;
            return new ByteArrayInputStream(bytes);
        };
        assertThatThrownBy(scene::create)
                .hasMessageMatching("The file \\w+\\.\\w+ of the node \\S+ \\(http://a\\) is damaged at offset .*");
        assertThat(scene.objects().keySet()).containsExactly(Marker.OBJECT);
    }

    @Test
    void aFileThatVanishesDuringTheBackupFailsIt() throws IOException {
        Repository losing = scene.repository.watchedBy(call -> {
            if (call.startsWith("done files/")) {
                scene.repository.delete(call.substring("done ".length()));
            }
        });
        assertThatThrownBy(() -> scene.create(losing, scene.node))
                .hasMessageContaining("was deleted during the backup");
        assertThat(scene.objects("backups/")).isEmpty();
    }

    @Test
    void aBackupThatStallsWhileAPruneDeletesItsFileNamesTheLostLock() throws IOException {
        AtomicBoolean stalled = new AtomicBoolean();
        Repository stalling = scene.repository.watchedBy(call -> {
            if (call.startsWith("done files/")) {
                scene.repository.delete(call.substring("done ".length()));
                stalled.set(true);
            } else if (call.startsWith("list files") && stalled.getAndSet(false)) {
                scene.clock.advance(Duration.ofMinutes(11));
            }
        });
        assertThatThrownBy(() -> scene.create(stalling, scene.node)).hasMessageContaining("could not rewrite its lock");
    }

    @Test
    void aLongBackupRewritesItsLockAndGivesUpIfItCannot() throws IOException {
        scene.node.network = (hold, file, offset) -> {
            scene.clock.advance(Duration.ofSeconds(50));
            assertThatThrownBy(() -> Prune.delete(scene.open(), Duration.ofDays(1), scene.context()))
                    .hasMessageStartingWith("A backup is running");
            return new ByteArrayInputStream(hold.read(file, offset).readNBytes(1_000));
        };
        AtomicInteger writes = new AtomicInteger();
        Repository failing = scene.repository.watchedBy(call -> {
            if (call.startsWith("put locks/") && writes.incrementAndGet() > 1) {
                throw new IOException("timeout");
            }
        });
        assertThatThrownBy(() -> scene.create(failing, scene.node)).hasMessageContaining("could not rewrite its lock");
        Instant start = scene.clock.instant();
        scene.assertRestores(scene.create().backup());
        assertThat(scene.clock.instant()).isAfter(start.plus(Duration.ofMinutes(11)));
    }

    @Test
    void anInterruptReleasesTheLockAndTheHold() throws IOException {
        scene.node.network = (hold, file, offset) -> {
            Thread.currentThread().interrupt();
            return hold.read(file, offset);
        };
        Repository likeABucket = scene.repository.watchedBy(call -> Pause.checkInterrupt());
        Throwable failure = catchThrowable(() -> scene.create(likeABucket, scene.node));
        assertThat(Thread.interrupted()).isTrue();
        assertThat(failure).isInstanceOf(InterruptedIOException.class);
        assertThat(scene.objects("locks/")).isEmpty();
        assertThat(scene.node.openHolds).isZero();
    }

    @Test
    void theDownloadOfAKilledBackupIsRemovedTheNextDay() throws IOException {
        Path left = Scene.WORK.resolve("varve-backup-0123456789abcdef");
        scene.machine.files().createDirectories(left);
        scene.machine.files().create(left.resolve("0000000100000003.table")).close();
        var _ = scene.create();
        assertThat(scene.machine.files().exists(left)).isTrue();
        scene.clock.advance(Duration.ofHours(25));
        var _ = scene.create();
        assertThat(scene.machine.files().exists(left)).isFalse();
    }
}
