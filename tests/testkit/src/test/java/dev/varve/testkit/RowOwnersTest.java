package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.CollectionChanges;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.versions.RowOwners;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Plain writes of keys with rows are reported, and hardly any others. */
class RowOwnersTest {

    private static final byte[] VALUE = {1};

    private final Store store = Store.open(
            CheckedStore.DIRECTORY,
            StoreOptions.defaults().withSegmentBytes(1 << 20).withMaxBatchBytes(1 << 19),
            SimulatedEnvironment.create(1).environment());
    private final RowOwners owners = store.state().rowOwners();

    @AfterEach
    void close() {
        store.close();
    }

    private static List<String> keys(String prefix, int count) {
        return IntStream.range(0, count).mapToObj(i -> prefix + i).toList();
    }

    private void write(List<String> keys, BiConsumer<WriteBatch, byte[]> change) {
        for (int from = 0; from < keys.size(); from += 1000) {
            WriteBatch batch = new WriteBatch();
            keys.stream().skip(from).limit(1000).forEach(key -> change.accept(batch, key.getBytes(UTF_8)));
            store.write(batch, Durability.ACCEPTED);
        }
    }

    private void putRows(List<String> keys) {
        write(keys, (batch, key) -> CollectionChanges.of(batch).putRow(RowKeys.prefix(key), VALUE));
    }

    /** Puts keys, and returns those that are reported. */
    private List<String> put(List<String> keys) {
        write(keys, (batch, key) -> batch.put(key, VALUE));
        return reported();
    }

    private List<String> reported() {
        return owners.take(Integer.MAX_VALUE).keys().stream()
                .map(key -> new String(key, UTF_8))
                .toList();
    }

    @Test
    void eachOwnerIsReportedAndFewOtherKeys() {
        owners.listen(() -> {});
        assertThat(put(keys("plain", 100))).isEmpty();
        List<String> all = keys("\0o\0", 20_000);
        putRows(all);
        assertThat(put(keys("plain", 20_000))).hasSizeLessThan(300);
        assertThat(put(all.subList(0, 2000))).hasSize(2000);
        write(all.subList(18_000, 20_000), WriteBatch::delete);
        assertThat(reported()).hasSize(2000);

        write(all, WriteBatch::delete);
        RowOwners.Replaced replaced = owners.take(Integer.MAX_VALUE);
        assertThat(replaced.keys()).hasSizeBetween(2000, 5000);
        assertThat(replaced.hasDropped()).isTrue();
    }

    @Test
    void aWriteThatDeletesTheRowsItselfIsNotReported() {
        owners.listen(() -> {});
        putRows(List.of("a", "b"));
        WriteBatch batch = new WriteBatch();
        CollectionChanges.of(batch).deleteRow(RowKeys.prefix(new byte[] {'a'}));
        store.write(batch.delete(new byte[] {'a'}).delete(new byte[] {'b'}), Durability.ACCEPTED);
        assertThat(reported()).containsExactly("b");
    }

    @Test
    void aPassAddsTheOwnersOfOlderRowsAndForgetsFormerOnes() {
        putRows(List.of("old"));
        owners.listen(() -> {});
        putRows(List.of("former"));
        assertThat(put(List.of("old"))).as("a guess").containsExactly("old");
        assertThat(put(keys("plain", 100))).hasSizeLessThan(10);

        owners.beginPass();
        owners.found("old".getBytes(UTF_8));
        putRows(List.of("new"));
        owners.endPass();
        assertThat(put(List.of("former", "new", "old", "plain"))).containsExactly("new", "old");

        owners.stop();
        assertThat(put(List.of("old"))).isEmpty();
    }
}
