package dev.varve.storage.index;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.index.RangeTombstones.Fragment;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class MemtableRangesTest {

    private static final int KEYS = 12;

    private record Put(int key, long revision) {}

    private static Memtable memtable(int bytes) {
        return new Memtable(Arena.ofAuto().allocate(bytes, 8), KeyDigests.PLAIN);
    }

    private static byte[] key(int number) {
        return ByteBuffer.allocate(5).put((byte) 0).putInt(number).array();
    }

    private static Fragment range(int start, int end, long revision) {
        return new Fragment(key(start), key(end), new long[] {revision});
    }

    private static boolean delete(Memtable memtable, int start, int end, long revision) {
        return memtable.addRangeTombstones(RangeTombstones.of(List.of(range(start, end, revision))))
                .isEmpty();
    }

    private static void put(Memtable memtable, int key, long revision) {
        assertThat(memtable.add(key(key), 5, EntryKind.POINTER, revision, 1, 0, 100, null, 0, 0, 0, 0))
                .isTrue();
    }

    /** Entries of revision 0 lie in tables. Those of revision 1 are the part of a write in an earlier memtable. */
    @Test
    void everyReaderFindsTheSameEntriesHiddenAsWithWholeTombstones() throws IOException {
        for (int seed = 0; seed < 400; seed++) {
            Random random = new Random(seed);
            Memtable memtable = memtable(1 << 20);
            RangeTombstones whole = RangeTombstones.NONE;
            List<Put> puts = new ArrayList<>();
            IntStream.range(0, KEYS).forEach(key -> puts.addAll(List.of(new Put(key, 0), new Put(key, 1))));
            for (int revision = 1; revision <= 16; revision++) {
                for (int record = 0; record < 2; record++) {
                    if (random.nextInt(3) == 0) {
                        puts.add(new Put(random.nextInt(KEYS), revision));
                        put(memtable, puts.getLast().key, revision);
                    }
                    List<Fragment> ranges = new ArrayList<>();
                    for (int i = random.nextInt(revision == 1 ? 1 : -1, 3); i > 0; i--) {
                        int start = random.nextInt(KEYS);
                        ranges.add(range(start, start + 1 + random.nextInt(KEYS / 2), revision));
                    }
                    assertThat(memtable.addRangeTombstones(RangeTombstones.ofWrite(ranges))
                                    .isEmpty())
                            .isTrue();
                    whole = whole.with(RangeTombstones.ofWrite(ranges));
                }
            }
            for (int read = 1; read <= 16; read++) {
                for (Put put : puts) {
                    assertHiddenAlike(memtable, whole, put, read, seed);
                }
            }
        }
    }

    private static void assertHiddenAlike(Memtable memtable, RangeTombstones whole, Put put, long read, int seed)
            throws IOException {
        byte[] key = key(put.key);
        boolean hidden = whole.covering(key, 5, read) > put.revision;
        List<Long> found = new ArrayList<>(List.of(
                memtable.rangeTombstones().covering(key, 5, read),
                memtable.ranges().forFlush().cursor().covering(key, 5, read)));
        for (int around = Math.max(0, put.key - 2); around <= put.key + 2; around++) {
            Stretch stretch = new Stretch();
            memtable.ranges().narrow(stretch, key(around), 5, read);
            if (stretch.contains(key, 5)) {
                found.add(stretch.revision());
            }
        }
        assertThat(found.stream().allMatch(tombstone -> (tombstone > put.revision) == hidden))
                .as("seed %d: %s as of %d has the tombstones %s", seed, put, read, found)
                .isTrue();
    }

    @Test
    void trimsOfALogTakeAsMuchRoomAsDisjointRanges() throws IOException {
        Memtable memtable = memtable(32 << 20);
        int trims = 0;
        do {
            put(memtable, trims + 100, 2L * trims + 1);
            trims++;
        } while (delete(memtable, 0, trims, 2L * trims));
        assertThat(trims).isBetween(8_190, 8_193);
        Stretch stretch = new Stretch();
        memtable.ranges().narrow(stretch, key(0), 5, Long.MAX_VALUE);
        assertThat(stretch.to()).as("a cursor passes all at once").isEqualTo(key(trims - 1));
        FragmentSource newest = memtable.ranges().forFlush().select(fragment -> Arrays.copyOf(fragment.revisions(), 1));
        assertThat(RangeTombstones.copyOf(newest, null, null).count()).isEqualTo(1);
    }

    @Test
    void anEntryInATrimmedRangeCostsOneFurtherTombstone() {
        Memtable memtable = memtable(32 << 20);
        for (int trim = 1; trim <= 1_000; trim++) {
            put(memtable, trim / 2, 2L * trim - 1);
            assertThat(delete(memtable, 0, trim, 2L * trim)).isTrue();
        }
        assertThat(memtable.rangeTombstones().count()).isBetween(1_000, 2_001);
    }

    @Test
    void anEntryAmongTooManyToCheckIsStillHidden() {
        Memtable memtable = memtable(32 << 20);
        delete(memtable, 0, 1, 1);
        delete(memtable, 0, 5, 2);
        for (int key = 4; key < 20_000; key++) {
            put(memtable, key, 3);
        }
        delete(memtable, 0, 6, 4);
        assertThat(memtable.rangeTombstones().covering(key(4), 5, 9)).isEqualTo(4);
    }

    @Test
    void aLargeWriteIsTakenOnlyAsFarAsThereIsRoom() {
        Memtable memtable = memtable(1 << 20);
        RangeTombstones write = RangeTombstones.of(IntStream.range(0, 5_000)
                .mapToObj(i -> range(2 * i, 2 * i + 1, 7))
                .toList());
        RangeTombstones rest = memtable.addRangeTombstones(write);
        assertThat(memtable.ranges().fill()).isBetween(0.99, 1.0);
        assertThat(memtable.rangeTombstones().with(rest)).hasToString(write.toString());
    }
}
