package dev.varve.storage;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.io.DiskFileSystem;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.InterceptedFiles;
import dev.varve.storage.io.OwnedFiles;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The directory of an open store is moved or replaced. A copy of the stopped store waits beside it. */
@EnabledOnOs(OS.LINUX)
class LostDirectoryTest {

    private static final StoreOptions SMALL =
            StoreOptions.defaults().withSegmentBytes(256 << 10).withMemtableBytes(64 << 10);
    private static final byte[] VALUE = new byte[70_000];

    @TempDir
    private Path root;

    private Path data;
    private Path copy;
    private Path former;

    @BeforeEach
    void createStoreAndCopy() throws IOException {
        data = root.resolve("parent/data");
        copy = root.resolve("copy");
        former = root.resolve("former");
        try (Store store = Store.open(data, SMALL)) {
            store.put(key(0), VALUE);
        }
        Files.createDirectory(copy);
        for (Path file : entries(data)) {
            Files.copy(file, copy.resolve(file.getFileName()));
        }
    }

    private static byte[] key(int number) {
        return ("k" + number).getBytes(UTF_8);
    }

    private static List<Path> entries(Path directory) throws IOException {
        try (Stream<Path> entries = Files.list(directory)) {
            return entries.toList();
        }
    }

    private static Map<Path, Integer> contents(Path directory) throws IOException {
        Map<Path, Integer> hashes = new TreeMap<>();
        for (Path file : entries(directory)) {
            hashes.put(file.getFileName(), Arrays.hashCode(Files.readAllBytes(file)));
        }
        return hashes;
    }

    private void swap() throws IOException {
        Files.move(data, former);
        Files.move(copy, data);
    }

    private static void assertRefuses(Store store) {
        assertThatThrownBy(() -> store.put(key(99), VALUE))
                .isInstanceOfSatisfying(
                        StoreException.class, e -> assertThat(e.kind()).isEqualTo(StoreException.Kind.LOG_FAILED))
                .hasMessageContaining("was moved, replaced or deleted");
        assertThat(store.health().state()).isEqualTo(Health.State.LOG_FAILED);
        assertThat(store.health().detail()).contains("was moved, replaced or deleted", "restart");
    }

    private static void assertHasKeys(Path directory, int count) {
        try (Store store = Store.open(directory, SMALL)) {
            for (int number = 0; number < count; number++) {
                assertThat(store.get(key(number))).as("key %d", number).isEqualTo(VALUE);
            }
            assertThat(store.get(key(99))).isNull();
        }
    }

    /** The command {@code cp} truncates and fills the files that exist, so they keep their inodes. */
    @Test
    void aCopyOverTheLockFileEndsTheWrites() throws IOException {
        try (Store store = Store.open(data, SMALL)) {
            store.put(key(1), VALUE);
            Files.write(data.resolve("LOCK"), Files.readAllBytes(copy.resolve("LOCK")));
            assertRefuses(store);
        }
    }

    /** {@code cp -a} also sets the time that the file had when the copy was made. */
    @Test
    void aCopyThatKeepsTheTimesOfAnEarlierStartEndsTheWrites() throws IOException {
        FileTime earlier = FileTime.fromMillis(0);
        Files.setLastModifiedTime(data.resolve("LOCK"), earlier);
        try (Store store = Store.open(data, SMALL)) {
            Files.write(data.resolve("LOCK"), new byte[0]);
            Files.setLastModifiedTime(data.resolve("LOCK"), earlier);
            assertRefuses(store);
        }
    }

    @Test
    void ordinaryUsesOfTheLockFileDoNotEndTheWrites() throws IOException {
        Path lock = data.resolve("LOCK");
        try (Store store = Store.open(data, SMALL)) {
            Files.setPosixFilePermissions(lock, PosixFilePermissions.fromString("rw-rw----"));
            Files.setOwner(lock, Files.getOwner(lock));
            Files.copy(lock, root.resolve("saved"));
            Files.createLink(root.resolve("linked"), lock);
            // A backup tool that restores the time of access sets both times, perhaps in whole seconds.
            long seconds = Files.getLastModifiedTime(lock).toInstant().getEpochSecond();
            Files.setLastModifiedTime(lock, FileTime.fromMillis(seconds * 1000));
            assertThatThrownBy(() -> Store.open(data, SMALL)).isInstanceOf(StoreException.class);
            store.put(key(1), VALUE);
        }
        assertHasKeys(data, 2);
    }

    @Test
    void aReaderLeavesTheTimeOfTheLockFile() throws IOException {
        Path lock = Files.setLastModifiedTime(data.resolve("LOCK"), FileTime.fromMillis(0));
        Environment.system().files().lockToRead(lock).close();
        assertThat(Files.getLastModifiedTime(lock).toMillis()).isZero();
    }

    @ParameterizedTest
    @ValueSource(strings = {"renamed", "swapped", "parent swapped", "link changed", "lock deleted", "lock replaced"})
    void theNextWriteIsRefusedAndBothStoresStayWhole(String change) throws IOException {
        Map<Path, Integer> copied = contents(copy);
        Path link = Files.createSymbolicLink(root.resolve("link"), data);
        Path own = data;
        Path other = copy;
        try (Store store = Store.open(change.equals("link changed") ? link : data, SMALL)) {
            store.put(key(1), VALUE);
            switch (change) {
                case "renamed" -> own = Files.move(data, former);
                case "swapped" -> {
                    swap();
                    own = former;
                    other = data;
                }
                case "parent swapped" -> {
                    own = Files.move(data.getParent(), former).resolve("data");
                    Files.createDirectory(data.getParent());
                    other = Files.move(copy, data);
                }
                case "link changed" -> {
                    Files.delete(link);
                    Files.createSymbolicLink(link, copy);
                }
                default -> {
                    Files.delete(data.resolve("LOCK"));
                    if (change.equals("lock replaced")) {
                        Files.createFile(data.resolve("LOCK"));
                    }
                }
            }

            assertRefuses(store);
            assertThat(store.get(key(1))).isEqualTo(VALUE);
        }

        assertThat(contents(other)).isEqualTo(copied);
        assertThat(Files.exists(data)).isEqualTo(!change.equals("renamed"));
        assertHasKeys(own, 2);
        assertHasKeys(other, 1);
    }

    /** A shutdown deletes the spare segment. The other directory has a file of that name. */
    @Test
    void aShutdownRightAfterTheSwapLeavesTheOtherDirectoryUntouched() throws IOException {
        Map<Path, Integer> copied;
        try (Store store = Store.open(data, SMALL)) {
            store.put(key(1), VALUE);
            List<Path> spares = List.of();
            while (spares.isEmpty()) {
                spares = entries(data).stream()
                        .map(file -> copy.resolve(file.getFileName()))
                        .filter(file -> file.toString().endsWith(".log") && !Files.exists(file))
                        .toList();
            }
            Files.createFile(spares.getLast());
            copied = contents(copy);
            swap();
        }

        assertThat(contents(data)).isEqualTo(copied);
        assertHasKeys(former, 2);
    }

    @Test
    void aDirectoryThatWasDeletedAndCreatedAgainStaysEmpty() throws IOException {
        try (Store store = Store.open(data, SMALL)) {
            Files.move(data, former); // The store could create a file while its directory is being emptied.
            Files.createDirectory(data);

            assertRefuses(store);
            assertThatThrownBy(() -> store.checkpoint(root.resolve("checkpoint")))
                    .isInstanceOf(StoreException.class);
        }

        assertThat(data).isEmptyDirectory();
    }

    /** The writes need new segments, flushes, merges and deletes. */
    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12})
    void aSwapJustBeforeAnyChangeOfNamesLosesNoAcknowledgedWrite(int nth) throws IOException {
        Map<Path, Integer> copied = contents(copy);
        Set<String> changes = Set.of("create", "delete", "rename", "syncDirectory");
        AtomicInteger left = new AtomicInteger(Integer.MAX_VALUE);
        FileSystem files = InterceptedFiles.wrap(DiskFileSystem.instance(), (method, _) -> {
            if (changes.contains(method) && left.decrementAndGet() == 0) {
                swap();
            }
        });
        List<Long> acknowledged = new ArrayList<>();
        try (Store store = Store.open(data, SMALL, Environment.system().with(files))) {
            left.set(nth);
            assertThatThrownBy(() -> {
                        while (acknowledged.size() < 90) {
                            acknowledged.add(store.put(key(acknowledged.size() + 1), VALUE));
                            store.flush();
                        }
                    })
                    .hasMessageContaining("was moved, replaced or deleted");
        }

        assertThat(contents(data)).isEqualTo(copied);
        assertHasKeys(former, acknowledged.size() + 1);
    }

    @ParameterizedTest
    @ValueSource(strings = {"create", "delete", "rename"})
    void aSwapBetweenTheCheckAndItsCallDoesNotReachTheOtherDirectory(String call) throws IOException {
        Map<Path, Integer> copied = contents(copy);
        FileSystem files = DiskFileSystem.instance();
        Path lock = data.resolve("LOCK");

        switch (call) {
            case "create" ->
                assertThatThrownBy(() -> files.create(data.resolve("new"), this::swap))
                        .isInstanceOf(IOException.class);
            case "delete" -> files.delete(lock, this::swap);
            default -> files.rename(lock, data.resolve("new"), this::swap);
        }

        assertThat(contents(data)).isEqualTo(copied);
        assertThat(contents(former)).isNotEqualTo(copied);
    }

    @Test
    void aDirectoryThatDeniesAccessForAWhileIsStillTheOwnOne() throws Exception {
        AtomicInteger denials = new AtomicInteger();
        FileSystem denying = InterceptedFiles.wrap(DiskFileSystem.instance(), (method, _) -> {
            if (method.equals("identity") && denials.getAndDecrement() > 0) {
                throw new AccessDeniedException(data.toString());
            }
        });
        OwnedFiles files = OwnedFiles.of(denying, data);
        try (var _ = files.lock(data.resolve("LOCK"))) {
            denials.set(1); // Only the lock file is hidden.
            files.checkLock();
            files.create(data.resolve("new")).close();

            denials.set(2); // So is the directory.
            assertThatThrownBy(files::checkLock).hasMessageContaining("was moved");
        }
    }

    @Test
    void aCopyOfHardLinksIsAnotherDirectoryAlthoughItHasTheSameLock() throws Exception {
        Files.delete(copy.resolve("LOCK"));
        Files.createLink(copy.resolve("LOCK"), data.resolve("LOCK"));
        OwnedFiles files = OwnedFiles.of(DiskFileSystem.instance(), data);
        try (var _ = files.lock(data.resolve("LOCK"))) {
            swap();

            assertThatThrownBy(() -> files.create(data.resolve("new"))).hasMessageContaining("was moved");
        }
        assertThat(data.resolve("new")).doesNotExist();
    }

    @Test
    void aNodeLosesItsDirectoryWithAnOpenShardButNotWithAClosedOne() throws Exception {
        OwnedFiles node = OwnedFiles.of(DiskFileSystem.instance(), root);
        Environment environment = Environment.system().with(node);
        try (var _ = node.lock(root.resolve("LOCK"))) {
            Store closed = Store.open(copy, SMALL, environment);
            closed.close();
            Files.move(copy, root.resolve("deleted"));
            closed.state().checkDirectory();
            assertThat(node.loss()).isNull();

            try (Store shard = Store.open(data, SMALL, environment)) {
                Files.move(data, former);
                assertRefuses(shard);
            }
            assertThatThrownBy(() -> node.createDirectories(data)).hasMessageContaining(data + " or its lock file");
        }
    }
}
