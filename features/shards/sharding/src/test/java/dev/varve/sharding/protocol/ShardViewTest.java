package dev.varve.sharding.protocol;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.DecisionRow;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.PreparedRow;
import dev.varve.sequencer.shards.Slice;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import dev.varve.testkit.SimulatedFileSystem;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ShardViewTest {

    private static final KeyRange M_TO_P = KeyRange.closedOpen(bytes("m"), bytes("p"));

    private final Store store = Store.open(
            Path.of("/data"),
            StoreOptions.defaults().withSegmentBytes(1 << 20),
            new Environment(new SimulatedFileSystem(), Ticker.system(), InstantSource.system(), new Random(1)));
    private final ShardView view = new ShardView(store);
    private final PreparedKeys prepared = view.prepared();

    @AfterEach
    void close() {
        store.close();
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private long write(byte kind, byte[] key, byte[] value) {
        FrameEncoder frames = new FrameEncoder(0).add(kind, true, Frames.SYSTEM, key, value);
        CompletableFuture<Long> revision = new CompletableFuture<>();
        store.writer()
                .prepare(new WriteBatch(), frames, Durability.MAJORITY, (made, failure) -> revision.complete(made))
                .submit();
        return revision.orTimeout(20, TimeUnit.SECONDS).join();
    }

    private static AttemptId attempt(int number) {
        return new AttemptId(1, 2, number);
    }

    private long prepare(int number, List<byte[]> keys, List<KeyRange> ranges) {
        PreparedRow row = new PreparedRow(attempt(number), keys, ranges, Slice.EMPTY);
        return write(FrameKind.PUT, PreparedRow.key(row.attempt()), row.encode());
    }

    private long finish(int number) {
        return write(FrameKind.DELETE, PreparedRow.key(attempt(number)), new byte[0]);
    }

    @Test
    void preparedKeysCountInTheHeapUntilTheirFinishOrTheEndOfTheReplica() {
        Allocator allocator = store.state().environment().allocator();
        List<byte[]> keys = IntStream.range(0, 300)
                .mapToObj(i -> ByteBuffer.allocate(1000).putInt(i).array())
                .toList();
        prepare(1, keys, List.of(M_TO_P));
        assertThat(allocator.usedBytes(Purpose.WORK))
                .as("a start that fails leaves nothing")
                .isZero();
        view.begin();
        assertThat(allocator.usedBytes(Purpose.WORK)).isGreaterThanOrEqualTo(Allocator.LARGE_BYTES);
        finish(1);
        assertThat(allocator.usedBytes(Purpose.WORK)).isZero();

        prepare(2, keys, List.of());
        assertThat(allocator.usedBytes(Purpose.WORK)).isPositive();
        view.close();
        assertThat(allocator.usedBytes(Purpose.WORK)).isZero();
    }

    @Test
    void aKeyIsPreparedForAllReadsThatBeganBeforeItsFinish() {
        assertThat(prepared.mayHave(KeyRange.all(), 0)).isFalse();
        long before = prepare(1, List.of(bytes("a")), List.of(M_TO_P));
        prepare(2, List.of(bytes("z")), List.of());
        long after = finish(1);

        assertThat(List.of("a", "b", "n", "p", "z"))
                .filteredOn(key -> prepared.mayHave(bytes(key), before))
                .containsExactly("a", "n", "z");
        assertThat(prepared.mayHave(KeyRange.closedOpen(bytes("b"), bytes("m")), before))
                .isFalse();
        assertThat(prepared.mayHave(KeyRange.closedOpen(bytes("b"), bytes("n")), before))
                .isTrue();
        assertThat(prepared.mayHave(KeyRange.closedOpen(bytes("a"), bytes("z")), after))
                .isFalse();
        assertThat(prepared.mayHave(KeyRange.all(), after)).isTrue();
    }

    @Test
    void aRowThatIsForgottenCountsForEveryKey() {
        long before = prepare(
                1, IntStream.range(0, 5000).mapToObj(i -> bytes("k" + i)).toList(), List.of());
        long after = finish(1);
        prepare(2, List.of(bytes("z")), List.of());

        assertThat(prepared.mayHave(bytes("k7"), before)).isTrue();
        assertThat(prepared.mayHave(bytes("k7"), after)).isFalse();
    }

    @Test
    void aScanWaitsOnlyForTheRowsThatArePreparedByNowInItsRange() {
        List<String> served = new ArrayList<>();
        prepare(1, List.of(bytes("n")), List.of());
        prepare(2, List.of(bytes("z")), List.of());
        var _ = prepared.await(List.of(KeyRange.prefix(bytes("a")), M_TO_P), () -> served.add("waiting"));
        prepared.await(M_TO_P, () -> served.add("cancelled")).run();
        var _ = prepared.await(KeyRange.prefix(bytes("a")), () -> served.add("free"));
        prepare(3, List.of(bytes("o")), List.of());
        assertThat(served).containsExactly("free");

        finish(1);

        assertThat(served).containsExactly("free", "waiting");
    }

    @Test
    void theDescriptorIsKnownAsOfNowAndOfASnapshot() {
        Descriptor root = Descriptor.UNSHARDED.split(null, 1, List.of());
        try (Snapshot before = store.snapshot()) {
            write(
                    FrameKind.PUT,
                    Descriptor.key(1),
                    root.first(root.children().getLast()).encode());
            assertThat(view.descriptor()).isEqualTo(Descriptor.UNSHARDED);

            write(FrameKind.PUT, Descriptor.key(0), root.encode());

            assertThat(view.descriptor()).isEqualTo(root);
            assertThat(view.descriptorAt(before.revision())).isEqualTo(Descriptor.UNSHARDED);
        }
    }

    @Test
    void rowsThatCannotBeDecodedStopReads() {
        long revision = write(FrameKind.PUT, PreparedRow.key(attempt(1)), new byte[] {9});
        assertThat(prepared.mayHave(bytes("a"), revision)).isTrue();

        write(FrameKind.PUT, Descriptor.key(0), new byte[] {9});
        assertThatThrownBy(view::descriptor).hasMessageContaining("its format is unknown");
    }

    @Test
    void theBytesOfTheRowsStayAsTheyAre() {
        HexFormat hex = HexFormat.of();
        Slice slice = new Slice(new byte[] {7}, true);

        assertThat(hex.formatHex(PreparedRow.key(attempt(3))))
                .isEqualTo("0a" + "00000001" + "0000000000000002" + "0000000000000003");
        assertThat(hex.formatHex(
                        new PreparedRow(attempt(3), List.of(bytes("a")), List.of(KeyRange.all()), slice).encode()))
                .isEqualTo("01" + "00000001" + "0000000161" + "00000001" + "0000" + "01" + "0000000107");
        assertThat(hex.formatHex(new DecisionRow(attempt(3), List.of(4)).encode()))
                .isEqualTo("01" + "00000001" + "00000004");
    }
}
