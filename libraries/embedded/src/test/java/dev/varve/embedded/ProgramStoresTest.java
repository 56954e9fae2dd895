package dev.varve.embedded;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.Changes;
import dev.varve.storage.Durability;
import dev.varve.storage.Health;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** What holds for both stores that a program can open. */
@Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class ProgramStoresTest {

    private static final byte[] KEY = "key".getBytes(UTF_8);
    private static final byte[] OTHER = "other".getBytes(UTF_8);

    enum Kind {
        PLAIN,
        EMBEDDED;

        Store open(Path directory) {
            StoreOptions small =
                    StoreOptions.defaults().withSegmentBytes(1 << 20).withMaxBatchBytes(1 << 19);
            return this == PLAIN ? Store.open(directory, small) : EmbeddedStore.open(directory, small);
        }
    }

    @TempDir
    private Path directory;

    private static CompletableFuture<Long> put(Store store, byte[] key) {
        return store.writeAsync(new WriteBatch().put(key, key), Durability.MAJORITY);
    }

    /** Runs an action in the callback of a write, and returns its result. */
    private static <T> T inCallback(Store store, Supplier<T> action) throws Exception {
        CompletableFuture<T> result = new CompletableFuture<>();
        store.submit(new WriteBatch().put(KEY, KEY), Durability.MAJORITY, (_, _) -> {
            var _ = result.completeAsync(action, Runnable::run);
        });
        return result.get();
    }

    @ParameterizedTest
    @EnumSource
    void aWatchThatIsBehindGetsEveryChangeAndCanResumeAfterARestart(Kind kind) {
        try (Store store = kind.open(directory);
                Changes changes = store.changes(0, key -> key.length == KEY.length)) {
            store.put(KEY, KEY);
            byte[] value = new byte[200_000];
            new Random(1).nextBytes(value);
            for (int i = 0; i < 15; i++) {
                store.put(OTHER, value, Durability.ACCEPTED);
            }
            store.compact();
            assertThat(changes.next()).isTrue();
            assertThat(changes.position()).isEqualTo(1);
        }
        try (Store store = kind.open(directory);
                Changes changes = store.changes(1)) {
            assertThat(changes.next()).isTrue();
            assertThat(changes.position()).isEqualTo(2);
        }
    }

    @ParameterizedTest
    @EnumSource
    void aCallbackMayCloseTheStoreAndLaterCallbacksStillRun(Kind kind) throws Exception {
        Store store = kind.open(directory);
        CompletableFuture<Long> later = inCallback(store, () -> {
            CompletableFuture<Long> write = put(store, OTHER);
            store.close();
            return write;
        });

        assertThat(later.get()).isEqualTo(2);
        assertThat(store.health().state()).isEqualTo(Health.State.CLOSED);
        try (Store again = kind.open(directory)) {
            assertThat(again.get(OTHER)).isEqualTo(OTHER);
        }
    }

    @ParameterizedTest
    @EnumSource
    void aCallbackThatJoinsAnotherWriteIsRefusedAndThatWriteGoesOn(Kind kind) throws Exception {
        Store store = kind.open(directory);
        CompletableFuture<Long> write = inCallback(store, () -> {
            CompletableFuture<Long> other = put(store, OTHER);
            assertThatThrownBy(other::join).isInstanceOf(IllegalStateException.class);
            assertThatThrownBy(other.thenApply(revision -> revision + 1)::get)
                    .isInstanceOf(IllegalStateException.class)
                    .hasMessageContaining("thenCompose");
            return other;
        });

        assertThat(write.get()).isEqualTo(2);
        assertThat(inCallback(store, write::join)).isEqualTo(2);
        store.close();
    }

    @Tag("proof")
    @ParameterizedTest
    @EnumSource
    void writesAreRefusedWhileTooManyCallbacksWaitForASlowOne(Kind kind) {
        WriteBatch large = new WriteBatch().put(KEY, new byte[400_000]);
        CompletableFuture<Void> released = new CompletableFuture<>();
        try (Store store = kind.open(directory)) {
            store.submit(new WriteBatch().put(KEY, KEY), Durability.ACCEPTED, (_, _) -> released.join());
            List<CompletableFuture<Long>> taken = new ArrayList<>();
            try {
                CompletableFuture<Long> write = store.writeAsync(large, Durability.ACCEPTED);
                for (; !write.isDone() && taken.size() < 400; write = store.writeAsync(large, Durability.ACCEPTED)) {
                    taken.add(write);
                    store.put(OTHER, OTHER, Durability.ACCEPTED); // So only the callbacks are behind.
                }
                assertThat(write).isCompletedExceptionally();
                assertThat(write.exceptionNow())
                        .hasMessageContaining("callbacks")
                        .extracting(failure -> ((StoreException) failure).kind())
                        .isEqualTo(StoreException.Kind.OVERLOADED);
                if (store instanceof EmbeddedStore embedded) {
                    assertThat(embedded.updateAsync(new Update().delete(KEY), Durability.ACCEPTED))
                            .isCompletedExceptionally();
                }
            } finally {
                released.complete(null);
            }
            taken.forEach(CompletableFuture::join);
            assertThat(put(store, KEY).join()).isEqualTo(2L * taken.size() + 2);
        }
    }

    @Tag("proof")
    @ParameterizedTest
    @EnumSource
    void aCallbackThatWaitsForItsWritesInAnotherWayEnds(Kind kind) throws Exception {
        Store store = kind.open(directory);
        inCallback(store, () -> CompletableFuture.allOf(put(store, OTHER)).join());
        assertThat(put(store, KEY).get()).isEqualTo(3);
        store.close();
    }

    @Tag("proof")
    @ParameterizedTest
    @EnumSource
    void aCallbackThatJoinsTheWriteOfAnotherThreadEnds(Kind kind) throws Exception {
        Store store = kind.open(directory);
        CompletableFuture<Long> other = new CompletableFuture<>();
        CompletableFuture<Long> joined = new CompletableFuture<>();
        store.submit(new WriteBatch().put(KEY, KEY), Durability.MAJORITY, (_, _) -> joined.complete(other.join()));
        store.submit(
                new WriteBatch().put(OTHER, OTHER), Durability.MAJORITY, (revision, _) -> other.complete(revision));
        assertThat(joined.get()).isEqualTo(2);
        store.close();
    }

    @ParameterizedTest
    @EnumSource
    void anInterruptedThreadGetsTheTrueResultsAndKeepsItsFlag(Kind kind) {
        Thread.currentThread().interrupt();
        try (Store store = kind.open(directory)) {
            assertThat(store.put(KEY, KEY)).isEqualTo(1);
            store.compact();
            assertThat(store.get(KEY)).isEqualTo(KEY);
        }
        assertThat(Thread.interrupted()).isTrue();
    }

    /** Exits in a callback. Its shutdown hook writes once more, and closes the store. */
    static final class Exiting {
        public static void main(String[] args) throws InterruptedException {
            Store store = Kind.valueOf(args[0]).open(Path.of(args[1]));
            Runtime.getRuntime().addShutdownHook(new Thread(() -> {
                if (Boolean.parseBoolean(args[2])) {
                    put(store, OTHER).join();
                }
                store.close();
            }));
            store.submit(new WriteBatch().put(KEY, KEY), Durability.MAJORITY, (_, _) -> System.exit(7));
            Thread.currentThread().join();
        }
    }

    @Tag("proof")
    @ParameterizedTest
    @EnumSource
    void aProgramThatExitsInACallbackEndsAlthoughItsHookUsesTheStore(Kind kind) throws Exception {
        for (String writes : new String[] {"false", "true"}) {
            Process program = new ProcessBuilder(
                            Path.of(System.getProperty("java.home"), "bin", "java")
                                    .toString(),
                            "-XX:TieredStopAtLevel=1",
                            "-cp",
                            System.getProperty("java.class.path"),
                            Exiting.class.getName(),
                            kind.name(),
                            directory.toString(),
                            writes)
                    .redirectErrorStream(true)
                    .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                    .start();
            try {
                assertThat(program.waitFor(1, TimeUnit.MINUTES)).isTrue();
                assertThat(program.exitValue()).isEqualTo(7);
            } finally {
                program.destroyForcibly();
            }
        }
        try (Store store = kind.open(directory)) {
            assertThat(store.get(OTHER)).isEqualTo(OTHER);
        }
    }
}
