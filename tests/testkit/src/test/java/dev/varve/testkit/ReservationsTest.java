package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.Checksum;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * What later versions may write is refused where it must not be misread, kept where it does no harm, and never taken
 * for damage.
 */
class ReservationsTest {

    private static final byte[] KEY = "key".getBytes(UTF_8);

    @TempDir
    Path directory;

    private Store open() {
        return Store.open(directory, Scenario.OPTIONS);
    }

    /** Makes a client write of frames; returns why it failed, or null. */
    private static @Nullable StoreException write(Store store, FrameEncoder frames) {
        CompletableFuture<@Nullable StoreException> done = new CompletableFuture<>();
        store.writer()
                .prepare(new WriteBatch(), frames, Durability.MAJORITY, (revision, failure) -> done.complete(failure))
                .submit();
        return done.join();
    }

    private void assertThatItIsRefused() {
        StoreException refusal = catchThrowableOfType(StoreException.class, this::open);
        assertThat(refusal.kind()).isEqualTo(StoreException.Kind.UNSUPPORTED_VERSION);
        assertThat(refusal).hasMessageContaining("needs a newer Varve");
    }

    @Test
    void aLogWithAnUnknownFlagIsRefused() {
        try (Store store = open()) {
            store.put(KEY, KEY);
            FrameEncoder frames = new FrameEncoder(64).add(FrameKind.PUT, true, Frames.USER, KEY, KEY);
            ByteBuffer bytes = frames.payload();
            bytes.put(5, (byte) (bytes.get(5) | 32));
            bytes.putInt(0, Checksum.of(bytes, 4, bytes.limit() - 4));
            assertThat(write(store, frames)).isNotNull();
        }
        assertThatItIsRefused();
    }

    @Test
    void aStoreWhoseClusterHasAHigherLevelIsRefused() {
        try (Store store = open()) {
            store.put(KEY, KEY);
            assertThat(write(store, ClusterLevel.row(ClusterLevel.HIGHEST + 1))).isNotNull();
            assertThat(store.state().manifestState().clusterLevel()).isEqualTo(ClusterLevel.HIGHEST + 1);
        }
        assertThatItIsRefused();
    }

    @Test
    void rowsOfOtherGroupsAndKeyspacesAreKeptAndNotServed() throws IOException {
        byte[] group = {(byte) 0xff, 0, 0, 0, 1, 5};
        Path copy = directory.resolveSibling(directory.getFileName() + "-copy");
        try (Store store = open()) {
            store.put(KEY, KEY);
            FrameEncoder rows = new FrameEncoder(64)
                    .add(FrameKind.PUT, true, Frames.SYSTEM, group, KEY)
                    .add(FrameKind.PUT, false, 5, KEY, KEY)
                    .add(FrameKind.PUT, false, 65_535, KEY, KEY);
            assertThat(write(store, rows)).isNull();
            store.compact();
        }
        try (Store store = open()) {
            assertThatRowsAreThere(store, group);
            store.checkpoint(copy);
        }
        try (Store store = Store.open(copy, Scenario.OPTIONS)) {
            assertThatRowsAreThere(store, group);
        }
    }

    private static void assertThatRowsAreThere(Store store, byte[] group) throws IOException {
        assertThat(value(store, Frames.SYSTEM, group)).isEqualTo(KEY);
        assertThat(value(store, 5, KEY)).isEqualTo(KEY);
        assertThat(value(store, 65_535, KEY)).isEqualTo(KEY);
        try (var cursor = store.range(KeyRange.all(), Order.ASCENDING)) {
            assertThat(cursor.next()).isTrue();
            assertThat(cursor.key()).isEqualTo(KEY);
            assertThat(cursor.next()).isFalse();
        }
    }

    private static byte[] value(Store store, int keyspace, byte[] key) throws IOException {
        StateMachine.Found found = store.state().get(keyspace, key, Long.MAX_VALUE, false);
        return Objects.requireNonNull(found).value();
    }

    @Test
    void votesOfOtherGroupsAreKeptAndWhatWasHeldIsRemoved() throws IOException {
        open().close();
        Path vote = Files.writeString(directory.resolve("0000000000000001.vote"), "of group 1");
        Files.createDirectories(directory.resolve("held/later/deeper"));
        Files.writeString(directory.resolve("held/later/deeper/file"), "held");
        Files.writeString(directory.resolve("held/stray"), "held");

        try (Store store = open()) {
            store.put(KEY, KEY);
        }

        assertThat(vote).hasContent("of group 1");
        assertThat(directory.resolve("held")).doesNotExist();
    }
}
