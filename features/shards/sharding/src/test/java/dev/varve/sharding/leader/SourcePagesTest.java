package dev.varve.sharding.leader;

import static dev.varve.sharding.leader.SimulatedShards.bytes;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.ExpiryTime;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Intake.Position;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.sequencer.shards.Slice;
import dev.varve.sharding.protocol.PageReply;
import dev.varve.sharding.protocol.PageReply.Page;
import dev.varve.sharding.protocol.PageRequest;
import dev.varve.sharding.protocol.ShardView;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.LostSpans;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.HashSet;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** Copies the keys from d to h of a real store in pages, while they are written. */
class SourcePagesTest {

    private static final int BATCH_BYTES = 16 << 10;
    private static final int VALUE_BYTES = 3 * BATCH_BYTES;
    private static final Descriptor SOURCE =
            new Descriptor(0, 2, KeyRange.closedOpen(bytes("d"), bytes("h")), Descriptor.NO_PARENT, List.of());
    private static final MergePlan PLAN = new MergePlan(1, 9, 1, SOURCE, 1);

    private static final class Copy implements AutoCloseable {

        final Random random;
        final Store store;
        final SourcePages pages;

        /** The revision, marks and value of each entry, by its index key. */
        final Map<byte[], String> entries = new TreeMap<>(Arrays::compareUnsigned);

        Position position = Position.START;
        int pagesWithinWrites;

        Copy(long seed) {
            random = new Random(seed);
            store = Store.open(
                    Path.of("/data"),
                    StoreOptions.defaults()
                            .withSegmentBytes(1 << 20)
                            .withMaxValueBytes(VALUE_BYTES)
                            .withMaxBatchBytes(BATCH_BYTES),
                    new Environment(new SimulatedFileSystem(), Ticker.system(), InstantSource.system(), random));
            pages = new SourcePages(store, new ShardView(store), () -> 7);
            CompletableFuture<Long> written = new CompletableFuture<>();
            store.writer()
                    .prepare(
                            new WriteBatch(),
                            new ExpiryTime(5).addTo(SOURCE.addTo(new FrameEncoder(0))),
                            Durability.ACCEPTED,
                            (revision, _) -> written.complete(revision))
                    .submit();
            assertThat(written.orTimeout(20, TimeUnit.SECONDS).join()).isPositive();
        }

        private byte[] key() {
            return bytes((char) ('c' + random.nextInt(7)) + "" + random.nextInt(10));
        }

        private byte[] value(int length) {
            byte[] value = new byte[length];
            random.nextBytes(value);
            return value;
        }

        private static byte[] row(byte[] key, int number) {
            byte[] prefix = RowKeys.prefix(key);
            return ByteBuffer.allocate(prefix.length + 1)
                    .put(prefix)
                    .put((byte) number)
                    .array();
        }

        void write() {
            WriteBatch batch = new WriteBatch();
            int dice = random.nextInt(20);
            if (dice == 0) {
                batch.put(key(), value(VALUE_BYTES));
            } else {
                for (int left = dice == 1 ? 100 : 1 + random.nextInt(4); left > 0; left--) {
                    change(batch, dice == 1 ? 4000 : 1000);
                }
            }
            if (dice == 1) {
                CollectionChanges.of(batch).writeInParts(0);
            } else if (dice < 10 && dice > 1) {
                byte[] key = key();
                CollectionChanges.of(batch).deleteRows(row(key, 3), row(key, 6));
                CollectionChanges.of(batch).putRow(row(key, random.nextInt(9)), value(300));
                CollectionChanges.of(batch).publish(key, value(10), false);
            }
            var _ = store.write(batch, Durability.ACCEPTED);
        }

        private void change(WriteBatch batch, int lengthMax) {
            switch (random.nextInt(30)) {
                case 0 -> batch.deleteRange(new KeyRange(key(), random.nextInt(8) == 0 ? null : key()));
                case 1, 2, 3 -> batch.delete(key());
                default -> batch.put(key(), value(random.nextInt(lengthMax)));
            }
        }

        /** Applies the next page as one write. Returns whether the copy is current. */
        boolean pull() throws IOException {
            IntSummaryStatistics reserved = new IntSummaryStatistics();
            Page page = Page.decode(((Page) pages.read(new PageRequest(PLAN, position, 0), 1, reserved)).encode());
            if (page.scannedBytes() == 0 && page.changes().frames().length > VALUE_BYTES) {
                assertThat(reserved.getMax()).as("for a record of the log").isGreaterThan(VALUE_BYTES);
            }
            assertThat(page.changes().frames().length).isLessThan(BATCH_BYTES + VALUE_BYTES + 1000);
            assertThat(page.needs()).isEqualTo(new PageReply.Needs(store.state().clusterLevel(), 5, 7, LostSpans.NONE));
            ByteBuffer frames = ByteBuffer.wrap(page.changes().frames());
            Slice.forEach(frames, this::deleteRange);
            Set<String> changed = new HashSet<>();
            Slice.forEach(frames, frame -> {
                byte[] key = IndexKey.of(frame.keyspace(), frame.key());
                assertThat(frame.kind() == FrameKind.RANGE_DELETE || changed.add(Arrays.toString(key)))
                        .isTrue();
                if (frame.kind() == FrameKind.PUT) {
                    entries.put(key, text(frame.origin(), frame.marks(), frame.value()));
                } else if (frame.kind() != FrameKind.RANGE_DELETE) {
                    assertThat(frame.kind()).isEqualTo(FrameKind.DELETE);
                    assertThat(SOURCE.has(owner(key))).isTrue();
                    entries.remove(key);
                }
            });
            position = page.next();
            pagesWithinWrites += position.part() == 0 ? 0 : 1;
            return page.isCurrent();
        }

        private void deleteRange(FrameCursor frame) {
            if (frame.kind() == FrameKind.RANGE_DELETE) {
                KeyRange range = new KeyRange(frame.key(), frame.value());
                boolean ofKeys = frame.keyspace() == Frames.USER;
                assertThat(!ofKeys || SOURCE.has(range)).isTrue();
                entries.keySet()
                        .removeIf(key -> ofKeys
                                ? range.contains(owner(key))
                                : key[0] == Frames.ROWS && range.contains(IndexKey.key(key, key.length)));
            }
        }

        private static byte[] owner(byte[] indexKey) {
            byte[] key = IndexKey.key(indexKey, indexKey.length);
            return indexKey[0] == Frames.ROWS ? RowKeys.key(key) : key;
        }

        private static String text(long revision, int marks, byte[] value) {
            return revision + " " + marks + " " + Arrays.hashCode(value);
        }

        Map<byte[], String> original() throws IOException {
            Map<byte[], String> all = new TreeMap<>(Arrays::compareUnsigned);
            long revision = store.state().openSnapshot();
            try (RangeReader items = store.state().range(null, null, true, revision)) {
                for (RangeItem item = items.next(); item != null; item = items.next()) {
                    if (item.indexKey()[0] != Frames.SYSTEM && SOURCE.has(owner(item.indexKey()))) {
                        all.put(
                                item.indexKey(),
                                text(item.revision(), item.entry().marks(), item.value()));
                    }
                }
            }
            store.state().releaseSnapshot(revision);
            return all;
        }

        @Override
        public void close() {
            store.close();
        }
    }

    @Test
    void aCopyThatIsCurrentEqualsTheSource() {
        int[] pagesWithinWrites = {0};
        Seeds.forEach(getClass(), "aCopyThatIsCurrentEqualsTheSource", Seeds.count(20), seed -> {
            try (Copy copy = new Copy(seed)) {
                for (int i = 0; i < 300; i++) {
                    copy.write();
                    for (boolean pulls = i > 60; pulls && copy.random.nextInt(4) > 0; ) {
                        if (copy.pull()) {
                            assertThat(copy.entries).isEqualTo(copy.original());
                        }
                    }
                }
                while (!copy.pull()) {
                    assertThat(copy.position.revision()).isPositive();
                }
                assertThat(copy.entries).isEqualTo(copy.original());
                pagesWithinWrites[0] += copy.pagesWithinWrites;
            }
        });

        assertThat(pagesWithinWrites[0]).isPositive();
    }

    @Test
    void onlyAReplicaWithThePlannedDescriptorEpochAndRevisionAnswers() throws IOException {
        try (Copy copy = new Copy(1)) {
            PageRequest first = new PageRequest(PLAN, Position.START, 0);
            Descriptor earlier = new Descriptor(0, 1, KeyRange.all(), Descriptor.NO_PARENT, List.of());

            assertThat(copy.pages.read(first, 0)).isInstanceOf(PageReply.Unavailable.class);
            assertThat(copy.pages.read(first, 2)).isInstanceOf(PageReply.Changed.class);
            assertThat(copy.pages.read(new PageRequest(new MergePlan(1, 9, 1, earlier, 1), Position.START, 0), 1))
                    .isInstanceOf(PageReply.Changed.class);
            assertThat(copy.pages.read(new PageRequest(PLAN, Position.START, copy.store.revision() + 1), 1))
                    .isInstanceOf(PageReply.Unavailable.class);
        }
    }
}
