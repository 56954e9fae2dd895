package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.Change;
import dev.varve.storage.Changes;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.WriteVisitor;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.LazyBytes;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A reader of the changes holds little of a large record, and shows only bytes whose checksum has matched. */
@Timeout(120)
class LargeChangesTest {

    private static final int MIB = 1 << 20;
    private static final Predicate<IoCall> LOG_READS = FaultPlan.kinds(Set.of(CallKind.READ), ".log");

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private final Store store = Store.open(CheckedStore.DIRECTORY, StoreOptions.defaults(), machine.environment());
    private final Changes changes = store.changes(0);
    private final Random random = new Random(7);

    private record Puts(BiConsumer<String, Supplier<byte[]>> receiver) implements WriteVisitor {
        @Override
        public void put(byte[] key, boolean isHead, Supplier<byte[]> value) {
            receiver.accept(new String(key, UTF_8), value);
        }

        @Override
        public void delete(byte[] key, boolean expired) {}

        @Override
        public void deleteRange(KeyRange range) {}

        @Override
        public void message(byte[] channel, boolean sharded, int scope, Supplier<byte[]> message) {}
    }

    @AfterEach
    void close() {
        changes.close();
        store.close();
    }

    private byte[] randomBytes(int length) {
        byte[] bytes = new byte[length];
        random.nextBytes(bytes);
        return bytes;
    }

    private byte[] putLarge() {
        byte[] value = randomBytes(MIB);
        store.put("large".getBytes(UTF_8), value);
        return value;
    }

    private byte[] nextValue() {
        assertThat(changes.next()).isTrue();
        return ((Change.Put) changes.changes().getFirst()).value();
    }

    /** Damages the middle of the large value, or repairs it. */
    private void flipBit() {
        SimulatedDisk disk = machine.files().disk();
        Path log = disk.paths().stream()
                .filter(path -> path.toString().endsWith(".log") && disk.sizeBytes(path) > MIB)
                .min(Path::compareTo)
                .orElseThrow();
        try {
            disk.flipBit(log, 8L * MIB / 2);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void theKeysOfALargeRecordAreReadWithoutItsValues() {
        WriteBatch batch = new WriteBatch();
        List<String> written = new ArrayList<>();
        for (int length : new int[] {10, MIB, 0, 100_000, 100_000, MIB}) {
            batch.put(("k" + written.size()).getBytes(UTF_8), randomBytes(length));
            written.add("k" + written.size() + " " + length);
        }
        store.write(batch, Durability.LEADER);
        List<IoCall> calls = new ArrayList<>();
        String reader = Thread.currentThread().getName();
        machine.files().watch(call -> {
            if (call.thread().equals(reader) && LOG_READS.test(call)) {
                calls.add(call);
            }
        });
        List<String> seen = new ArrayList<>();

        changes.visitNext(new Puts((key, value) -> seen.add(key + " " + LazyBytes.lengthOf(value))));

        assertThat(seen).isEqualTo(written);
        assertThat(calls).isNotEmpty().allMatch(call -> call.length() < Allocator.LARGE_BYTES);
    }

    @Test
    void theChangesOfOneRecordAreReadWhereverTheWindowEnds() {
        FrameEncoder frames = new FrameEncoder(MIB);
        List<byte[]> values = new ArrayList<>();
        for (int i = 0; i < 300; i++) {
            int length = i % 50 == 0 ? (128 << 10) - 17 - i / 10 : random.nextInt(i % 20 == 0 ? 200_000 : 3000);
            values.add(randomBytes(length));
            frames.add(FrameKind.PUT, i == 0, Frames.USER, new byte[] {1, (byte) (i >> 8), (byte) i}, values.get(i));
        }
        CompletableFuture<Long> written = new CompletableFuture<>();
        store.writer()
                .prepare(new WriteBatch(), frames, Durability.LEADER, (revision, _) -> written.complete(revision))
                .submit();
        written.join();
        List<byte[]> seen = new ArrayList<>();

        changes.visitNext(new Puts((_, value) -> seen.add(value.get())));

        assertThat(seen).containsExactlyElementsOf(values);
    }

    @Test
    void noKeyIsShownIfItsValueIsDamaged() {
        byte[] value = putLarge();
        flipBit();
        List<String> seen = new ArrayList<>();

        assertThatThrownBy(() -> changes.visitNext(new Puts((key, _) -> seen.add(key))))
                .isInstanceOf(StoreException.class)
                .hasMessageContaining("checksum");

        assertThat(seen).isEmpty();
        flipBit();
        assertThat(nextValue()).isEqualTo(value);
    }

    @Test
    void aValueIsVerifiedWhenItIsLoaded() {
        byte[] value = putLarge();
        Puts late = new Puts((_, lazy) -> {
            flipBit();
            var _ = lazy.get();
        });

        assertThatThrownBy(() -> changes.visitNext(late))
                .isInstanceOf(StoreException.class)
                .hasMessageContaining("checksum");

        flipBit();
        assertThat(nextValue()).isEqualTo(value);
    }

    @Test
    void aWriteIsNotPassedOverWhicheverReadFails() {
        byte[] value = putLarge();
        String reader = Thread.currentThread().getName();
        int failures = 0;
        for (boolean found = false; !found; ) {
            changes.pause();
            machine.files()
                    .faults()
                    .failOnce(
                            LOG_READS.and(call -> call.thread().equals(reader)),
                            failures + 1,
                            FaultPlan::inputOutputError);
            try {
                assertThat(nextValue()).isEqualTo(value);
                found = true;
            } catch (StoreException e) {
                assertThat(changes.position()).isZero();
                failures++;
            }
        }
        machine.files().faults().heal();
        assertThat(failures).isGreaterThan(8);
    }
}
