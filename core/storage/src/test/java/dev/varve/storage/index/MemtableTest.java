package dev.varve.storage.index;

import static dev.varve.storage.index.KeyDigestsTest.like;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.io.LazyMemory;
import dev.varve.storage.io.NeedsLinuxCalls;
import java.io.IOException;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class MemtableTest {

    private final MemorySegment memory = Arena.ofAuto().allocate(1 << 20, 8);
    private final Memtable memtable = new Memtable(memory, KeyDigests.PLAIN);

    private static byte[] bytes(String text) {
        return text.getBytes(ISO_8859_1);
    }

    private static boolean put(Memtable target, String key, long revision, String value) {
        byte[] indexKey = bytes(key);
        byte[] inline = bytes(value);
        return target.add(
                indexKey,
                indexKey.length,
                EntryKind.INLINE,
                revision,
                revision,
                (int) revision,
                inline.length,
                ByteBuffer.wrap(inline),
                0,
                0,
                0,
                0);
    }

    private void put(String key, long revision, String value) {
        assertThat(put(memtable, key, revision, value)).isTrue();
    }

    private static String text(IndexCursor cursor) throws IOException {
        String key = new String(cursor.keyBytes(), 0, cursor.keyLength(), ISO_8859_1);
        byte[] value = requireNonNull(cursor.entry().value());
        return key + "@" + cursor.revision() + "=" + new String(value, ISO_8859_1);
    }

    private static List<String> ascending(Memtable memtable) throws IOException {
        List<String> all = new ArrayList<>();
        IndexCursor cursor = memtable.cursor();
        for (boolean found = cursor.seek(null); found; found = cursor.next()) {
            all.add(text(cursor));
        }
        return all;
    }

    private static List<String> descending(Memtable memtable) throws IOException {
        List<String> all = new ArrayList<>();
        IndexCursor cursor = memtable.cursor();
        for (boolean found = cursor.seekBefore(null); found; found = cursor.previous()) {
            all.add(text(cursor));
        }
        return all;
    }

    private String get(String key, long maxRevision) {
        IndexEntry entry = memtable.get(bytes(key), maxRevision);
        return entry == null ? "nothing" : new String(requireNonNull(entry.value()), ISO_8859_1);
    }

    /** Run with what all keys of the test begin with, and what the memtable takes them to begin with. */
    @Retention(RetentionPolicy.RUNTIME)
    @ParameterizedTest
    @CsvSource({
        "'\0', ''",
        "'\0a common beginning ', ''",
        "'\0a common beginning ', '\0a common beginning 1'",
        "'\0a common beginning ', '\0a common beginning that none of them has'",
        "'\7', '\0072'",
        "'\7', '\7\7'",
        "'\7', '\6'"
    })
    private @interface EachPrefix {}

    @EachPrefix
    void entriesStandInOrderHoweverManyAreLinkedTogether(String prefix, String usual) throws IOException {
        Random random = new Random(6);
        Memtable memtable = new Memtable(memory.fill((byte) -1), like(usual));
        Memtable singly = new Memtable(Arena.ofAuto().allocate(1 << 20, 8), KeyDigests.PLAIN);
        TreeMap<String, List<String>> expected = new TreeMap<>();
        int nextLink = 100;
        for (int revision = 1; revision < 4_000; revision++) {
            String key = (random.nextInt(4) == 0 ? "" : prefix) + random.nextInt(1_000);
            for (int times = random.nextInt(8) == 0 ? 2 : 1; times > 0; times--) {
                put(memtable, key, revision, "v" + times);
                put(singly, key, revision, "v" + times);
                singly.order();
                expected.computeIfAbsent(key, _ -> new ArrayList<>()).addFirst(key + "@" + revision + "=v" + times);
            }
            if (revision == nextLink) {
                memtable.order();
                nextLink += 1 + random.nextInt(random.nextInt(8) == 0 ? revision : 2 * FetchedPaths.KEYS_MAX);
            }
        }

        List<String> all = expected.values().stream().flatMap(List::stream).toList();
        assertThat(ascending(memtable)).isEqualTo(all);
        assertThat(descending(memtable)).isEqualTo(all.reversed());
        for (int level = 0; level < Nodes.MAX_HEIGHT; level++) {
            assertThat(nodes(memtable, level)).as("level %d", level).isEqualTo(nodes(singly, level));
        }
    }

    @Test
    void lookupsNeverLinkAndOnlyALongOneAsksForTheOrder() {
        SkipList list = memtable.order();
        for (int revision = 1; revision <= 3_000; revision++) {
            put("key" + revision % 1_000, revision, "v" + revision);
        }
        memtable.endBatch();
        for (int i = 1; i < 1_000; i++) {
            assertThat(get("key" + i, Long.MAX_VALUE)).isEqualTo("v" + (2_000 + i));
            assertThat(get("key" + i, 2_000)).isEqualTo("v" + (1_000 + i));
            assertThat(get("key" + i, i - 1)).isEqualTo("nothing");
        }
        assertThat(list.linked()).isZero();

        for (int revision = 3_001; revision <= 8_000; revision++) {
            put("key7", revision, "v" + revision);
        }
        for (int i = 0; i < 2_000; i++) { // Versions are linked anyway if they are nearly all of the new nodes.
            put("once" + i, 8_000, "v");
        }
        int hot = candidate("key7");
        int neighbour = 1_000;
        while (candidate("key" + neighbour) != hot) {
            neighbour++;
        }
        assertThat(get("key" + neighbour, Long.MAX_VALUE)).isEqualTo("nothing");
        assertThat(get("key7", 7_000)).isEqualTo("v7000");
        memtable.endBatch();
        assertThat(list.linked())
                .as("other keys of the bucket skip its versions")
                .isZero();

        assertThat(get("key7", 3_000)).isEqualTo("v2007");
        assertThat(list.linked()).isZero();
        memtable.endBatch();
        assertThat(list.linked()).isEqualTo(10_000);

        for (int revision = 8_001; revision <= 8_100; revision++) {
            put("key7", revision, "v" + revision);
        }
        assertThat(get("key7", 8_001)).isEqualTo("v8001");
        assertThat(get("key7", 3_000)).isEqualTo("v2007");
        assertThat(get("key7", 6)).isEqualTo("nothing");
    }

    private int candidate(String key) {
        return memtable.candidate(BloomFilter.hash(bytes(key), key.length()));
    }

    @Test
    void batchesAreLinkedAtTheirEndWhileClientsUseTheOrder() throws IOException {
        put("a", 1, "v");
        memtable.keepOrdered();
        Memtable next = memtable.successor(Arena.ofAuto().allocate(32 << 20, 8));
        SkipList list = next.order();
        int added = 0;
        while (list.linked() == added && added <= Memtable.UNLINKED_MAX) {
            put(next, "key" + added, ++added, "v");
            next.endBatch();
        }
        assertThat(added).as("entries until the order counts as unused").isEqualTo(Memtable.UNLINKED_MAX);

        IndexCursor cursor = next.cursor();
        put(next, "last", ++added, "v");
        next.endBatch();
        assertThat(cursor.seekBefore(null)).isTrue();
        assertThat(text(cursor)).startsWith("last@");
    }

    @Test
    @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void nodesThatWereLinkedHalfwayCanBeLinkedAgain() throws IOException {
        for (int i = 0; i < 1_000; i++) {
            put("key" + i * 7 % 500, i, "v");
        }
        List<String> all = ascending(memtable);
        Nodes nodes = memtable.nodes();
        for (int step : new int[] {1_000, 10}) {
            long first = nodes.link(Nodes.HEAD, 0);
            SkipList again = new SkipList(nodes, KeyDigests.PLAIN);
            nodes.setLink(Nodes.HEAD, 0, first); // It finds the nodes linked, but only on the lowest level.
            for (int count = step; count <= 1_000; count += step) {
                again.link(count);
            }

            assertThat(ascending(memtable)).isEqualTo(all);
        }
    }

    @Test
    void aReaderNeverHasToLinkMoreThanALimit() {
        Memtable large = new Memtable(Arena.ofAuto().allocate(32 << 20, 8), KeyDigests.PLAIN);
        SkipList list = large.order();
        for (int i = 0; i < Memtable.UNLINKED_MAX + 10; i++) {
            put(large, "key" + i, i, "");
            large.endBatch();
        }

        assertThat(list.linked()).isEqualTo(Memtable.UNLINKED_MAX);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", " and so much more", "\u00ff"})
    void bytesOfKeysThatAreLinkedInTogetherHaveNoSign(String rest) throws IOException {
        Memtable memtable = new Memtable(memory.fill((byte) -1), KeyDigests.PLAIN);
        List<String> keys = List.of(
                "a common beginning\1", "a common beginning\177", "a common beginning\200", "a common beginning\377");
        for (String key : keys.reversed()) {
            put(memtable, key + rest, 1, "v");
        }
        assertThat(ascending(memtable))
                .isEqualTo(keys.stream().map(key -> key + rest + "@1=v").toList());
    }

    @Test
    @NeedsLinuxCalls
    void onlyUnusedMemoryIsDiscarded() throws IOException {
        MemorySegment reused = LazyMemory.allocate(1 << 20).fill((byte) 7);
        Memtable target = new Memtable(reused, KeyDigests.PLAIN);
        String value = "v".repeat(1000);
        for (int i = 100; i < 300; i++) {
            assertThat(put(target, "key" + i, i, value)).isTrue();
            target.discardUnused();
        }

        assertThat(ascending(target)).hasSize(200).allMatch(entry -> entry.endsWith("=" + value));
        assertThat(reused.asSlice(256 << 10, 704 << 10).toArray(ValueLayout.JAVA_BYTE))
                .isEqualTo(new byte[704 << 10]);
    }

    /** Memtables with the same additions have the same nodes at the same addresses. */
    private static List<Integer> nodes(Memtable memtable, int level) {
        List<Integer> nodes = new ArrayList<>();
        SkipList list = memtable.order();
        for (int node = list.next(Nodes.HEAD, level); node != 0; node = list.next(node, level)) {
            nodes.add(node);
        }
        return nodes;
    }

    /** It takes less than a second, or, if each key passes those before it one by one, many minutes. */
    @Test
    @Timeout(60)
    void fetchedKeysWithACommonBeginningAreNotPassedOneByOne() {
        Random random = new Random(7);
        Memtable large = new Memtable(Arena.ofAuto().allocate(64 << 20, 8), KeyDigests.PLAIN);
        for (int i = 0; i < 300_000; i += FetchedPaths.KEYS_MAX) {
            for (int number = 0; number < FetchedPaths.KEYS_MAX; number++) {
                assertThat(put(large, "\0a common beginning " + random.nextInt(), i + 1, ""))
                        .isTrue();
            }
            large.order();
        }
        assertThat(large.order().linked()).isEqualTo(300_000);
    }

    @Test
    void anEmptyOneHasNothing() throws IOException {
        assertThat(memtable.get(bytes("k"), Long.MAX_VALUE)).isNull();
        assertThat(ascending(memtable)).isEmpty();
        assertThat(descending(memtable)).isEmpty();
        assertThat(memtable.cursor().seek(bytes("k"))).isFalse();
        assertThat(memtable.cursor().seekBefore(bytes("k"))).isFalse();
        assertThat(memtable.entries()).isZero();
    }

    @Test
    void versionsOfAKeyStandNewestFirst() throws IOException {
        put("b", 5, "five");
        put("a", 4, "four");
        put("b", 7, "seven");
        put("b", 9, "nine");
        assertThat(ascending(memtable)).containsExactly("a@4=four", "b@9=nine", "b@7=seven", "b@5=five");
        assertThat(descending(memtable)).containsExactly("b@5=five", "b@7=seven", "b@9=nine", "a@4=four");
        assertThat(memtable.entries()).isEqualTo(4);
    }

    @Test
    void aReadSeesTheNewestVersionUpToItsRevision() {
        put("b", 5, "five");
        put("b", 9, "nine");
        put("c", 1, "one");
        assertThat(get("b", 4)).isEqualTo("nothing");
        assertThat(get("b", 5)).isEqualTo("five");
        assertThat(get("b", 8)).isEqualTo("five");
        assertThat(get("b", 9)).isEqualTo("nine");
        assertThat(get("b", Long.MAX_VALUE)).isEqualTo("nine");
        assertThat(get("a", Long.MAX_VALUE)).isEqualTo("nothing");
        assertThat(get("bb", Long.MAX_VALUE)).isEqualTo("nothing");
    }

    @Test
    void ofTheSameKeyAndRevisionTheLastAddedCountsInBothDirections() throws IOException {
        put("a", 1, "before");
        put("b", 5, "first");
        put("b", 5, "second");
        put("b", 5, "third");
        put("c", 1, "behind");
        assertThat(get("b", 5)).isEqualTo("third");
        List<String> all = ascending(memtable);
        assertThat(all).containsExactly("a@1=before", "b@5=third", "b@5=second", "b@5=first", "c@1=behind");
        Collections.reverse(all);
        assertThat(descending(memtable)).isEqualTo(all);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"", "a", "aaaaaaa", "aaaaaaaa", "aaaaaaaa\0", "aaaaaaaaab", "aab", "0", "\u0080", "\u00ff\u00ff"
            })
    void keysThatShareTheirFirstEightBytesAreToldApartWhateverPrefixIsUsual(String usual) throws IOException {
        Memtable memtable = new Memtable(memory, like(usual));
        List<String> keys = new ArrayList<>(List.of(
                "a",
                "a\0",
                "a\0\0\0\0\0\0\0",
                "a\0\0\0\0\0\0\0\0",
                "aaaaaaa",
                "aaaaaaaa",
                "aaaaaaaa\0",
                "aaaaaaaa\u007f",
                "aaaaaaaa\u0080",
                "aaaaaaaa\u00ff",
                "aaaaaaaaa",
                "aaaaaaaaab",
                "\u0080",
                "\u00ff".repeat(8),
                "\u00ff".repeat(9)));
        Collections.shuffle(keys, new Random(1));
        for (int i = 0; i < keys.size(); i++) {
            assertThat(put(memtable, keys.get(i), i, keys.get(i))).isTrue();
        }
        List<String> sorted = new ArrayList<>(keys);
        sorted.sort((a, b) -> Arrays.compareUnsigned(bytes(a), bytes(b)));
        assertThat(ascending(memtable))
                .containsExactlyElementsOf(sorted.stream()
                        .map(key -> key + "@" + keys.indexOf(key) + "=" + key)
                        .toList());
        for (String key : keys) {
            IndexEntry entry = requireNonNull(memtable.get(bytes(key), Long.MAX_VALUE));
            assertThat(entry.value()).isEqualTo(bytes(key));
        }
    }

    @Test
    void whatMostKeysBeginWithIsToldOnceThereAreEnoughOfThem() {
        Memtable memtable = new Memtable(memory, like("expected"));
        for (int i = 0; i < 15; i++) {
            put(memtable, "user:%04d".formatted(i), 1, "");
        }
        assertThat(tellsApart(memtable, "expected:2", "expected:1")).isTrue();
        assertThat(tellsApart(memtable, "user:0002", "user:0001")).isFalse();
        for (int i = 15; i < 1000; i++) {
            put(memtable, (i % 8 == 0 ? "account:%04d" : i % 8 == 1 ? "visit:%04d" : "user:%04d").formatted(i), 1, "");
        }
        assertThat(tellsApart(memtable, "expected:2", "expected:1")).isFalse();
        assertThat(tellsApart(memtable, "user:0002", "user:0001")).isTrue();
    }

    @Test
    void manyVersionsOfOneKeyHaveItForAPrefix() {
        for (int revision = 1; revision <= 16; revision++) {
            put("counter", revision, "");
        }
        assertThat(tellsApart(memtable, "counter2", "counter1")).isTrue();
    }

    /** True if the digests that the next memtable gets do. */
    private static boolean tellsApart(Memtable memtable, String greater, String less) {
        KeyDigests digests = MemtableSurvey.usualDigests(memtable);
        return digests.of(bytes(greater), greater.length()) > digests.of(bytes(less), less.length());
    }

    @Test
    void aCursorIsPlacedAtOrBeforeAnyKey() throws IOException {
        for (int i = 0; i < 1000; i += 2) {
            put("%03d".formatted(i * 7 % 1000), 1, "old");
            put("%03d".formatted(i * 7 % 1000), 2, "new");
        }
        IndexCursor cursor = memtable.cursor();
        for (int i = 0; i < 999; i++) {
            byte[] key = bytes("%03d".formatted(i));
            assertThat(cursor.seek(key)).isEqualTo(i <= 998);
            assertThat(text(cursor)).isEqualTo("%03d@2=new".formatted(i + i % 2));
            assertThat(cursor.seekBefore(key)).isEqualTo(i > 0);
            if (i > 0) {
                assertThat(text(cursor)).isEqualTo("%03d@1=old".formatted((i - 1) / 2 * 2));
            }
        }
        assertThat(cursor.seek(bytes("999"))).isFalse();
        assertThat(cursor.seekBefore(bytes("999"))).isTrue();
        assertThat(text(cursor)).isEqualTo("998@1=old");
        assertThat(cursor.next()).isFalse();
    }

    @Test
    void aCursorTurnsRound() throws IOException {
        for (String key : List.of("a", "b", "c")) {
            put(key, 1, "x");
        }
        IndexCursor cursor = memtable.cursor();
        assertThat(cursor.seek(bytes("b"))).isTrue();
        assertThat(cursor.previous()).isTrue();
        assertThat(cursor.next()).isTrue();
        assertThat(cursor.next()).isTrue();
        assertThat(text(cursor)).isEqualTo("c@1=x");
        assertThat(cursor.previous()).isTrue();
        assertThat(text(cursor)).isEqualTo("b@1=x");
    }

    @Test
    void keysAndValuesMayBeEmptyOrLarge() {
        byte[] key = new byte[65_538];
        Arrays.fill(key, (byte) 0xff);
        byte[] value = new byte[300_000];
        Arrays.fill(value, (byte) 7);
        put("", 1, "");
        assertThat(memtable.add(
                        key,
                        key.length,
                        EntryKind.INLINE,
                        2,
                        0,
                        0,
                        value.length - 5,
                        ByteBuffer.wrap(value),
                        5,
                        0,
                        0,
                        0))
                .isTrue();
        assertThat(get("", 1)).isEmpty();
        IndexEntry large = requireNonNull(memtable.get(key, 2));
        assertThat(large.value()).hasSize(value.length - 5).containsOnly(7);
    }

    @Test
    void anInlineValueIsTakenFromItsPlaceInTheBuffer() {
        ByteBuffer frames = ByteBuffer.wrap(bytes("....value....")).position(2).limit(3);
        byte[] key = bytes("k");
        assertThat(memtable.add(key, 1, EntryKind.INLINE, 1, 0, 0, 5, frames, 4, 0, 0, 0))
                .isTrue();
        assertThat(get("k", 1)).isEqualTo("value");
        assertThat(frames.position()).isEqualTo(2);
        assertThat(frames.limit()).isEqualTo(3);
    }

    @Test
    void aPointerIsKeptAndItsValueIsNot() {
        byte[] key = bytes("key and more");
        long used = memtable.usedBytes();
        assertThat(memtable.add(key, 3, EntryKind.POINTER, 6, (1L << 32) + 120, 0xCAFE_BABE, 1 << 30, null, 0, 0, 0, 0))
                .isTrue();
        assertThat(memtable.get(bytes("key"), 9))
                .isEqualTo(new IndexEntry(EntryKind.POINTER, 6, (1L << 32) + 120, 1 << 30, 0xCAFE_BABE, null));
        assertThat(memtable.usedBytes() - used).isLessThan(256);
    }

    @Test
    void aKeyKeepsItsDeadline() {
        byte[] value = bytes("value");
        long deadline = 1_800_000_000_000_001L;
        assertThat(memtable.add(
                        bytes("inline"), 6, EntryKind.INLINE, 1, 0, 7, 5, ByteBuffer.wrap(value), 0, deadline, 0, 0))
                .isTrue();
        assertThat(memtable.add(
                        bytes("elsewhere"), 9, EntryKind.POINTER, 2, 100, 8, 5_000, null, 0, deadline + 1, 0, 0))
                .isTrue();
        assertThat(get("inline", 9)).isEqualTo("value");
        assertThat(requireNonNull(memtable.get(bytes("inline"), 9)).deadlineMicros())
                .isEqualTo(deadline);
        assertThat(memtable.get(bytes("elsewhere"), 9))
                .isEqualTo(new IndexEntry(EntryKind.POINTER, 2, 100, 5_000, 8, null, deadline + 1, 0));
    }

    @Test
    void aKeyWithoutADeadlineTakesNoRoomForOne() {
        long[] used = new long[2];
        for (int i = 0; i < 2; i++) {
            Memtable one = new Memtable(Arena.ofAuto().allocate(4096, 8), KeyDigests.PLAIN);
            long empty = one.usedBytes();
            assertThat(one.add(bytes("k"), 1, EntryKind.POINTER, 1, 100, 0, 9, null, 0, i, 0, 0))
                    .isTrue();
            used[i] = one.usedBytes() - empty;
        }
        assertThat(used[1] - used[0]).isEqualTo(Long.BYTES);
    }

    @Test
    void aTombstoneHidesWhatIsOlder() {
        byte[] key = bytes("k");
        put("k", 1, "value");
        assertThat(memtable.add(key, 1, EntryKind.TOMBSTONE, 2, 0, 0, 0, null, 0, 0, 0, 0))
                .isTrue();
        assertThat(requireNonNull(memtable.get(key, 2)).isTombstone()).isTrue();
        assertThat(get("k", 1)).isEqualTo("value");
    }

    @Test
    void whatDoesNotFitChangesNothing() throws IOException {
        Memtable small = new Memtable(Arena.ofAuto().allocate(4 << 10, 8), KeyDigests.PLAIN);
        int added = 0;
        while (put(small, "key%03d".formatted(added), 1, "value")) {
            added++;
        }
        assertThat(added).isBetween(40, 70);
        List<String> before = ascending(small);
        long used = small.usedBytes();
        assertThat(put(small, "key000", 9, "v".repeat(100))).isFalse();
        assertThat(small.entries()).isEqualTo(added);
        assertThat(small.usedBytes()).isEqualTo(used).isLessThanOrEqualTo(4 << 10);
        assertThat(ascending(small)).isEqualTo(before).hasSize(added);
    }

    @Test
    void memoryIsUsedAgain() throws IOException {
        for (int i = 0; i < 1000; i++) {
            put("key" + i, i, "value" + i);
        }
        Memtable next = new Memtable(memtable.memory(), KeyDigests.PLAIN);
        assertThat(ascending(next)).isEmpty();
        for (int i = 0; i < 500; i++) {
            assertThat(put(next, "%03d".formatted(499 - i), 1, "v")).isTrue();
        }
        assertThat(ascending(next)).hasSize(500).isSorted();
        assertThat(next.entries()).isEqualTo(500);
    }

    @Test
    void keysOfAllKeyspacesAndLengthsStandInOrder() throws IOException {
        Random random = new Random(5);
        TreeMap<byte[], Long> expected = new TreeMap<>(Arrays::compareUnsigned);
        for (long revision = 1; revision <= 3_000; revision++) {
            byte[] key = new byte[random.nextInt(12)];
            for (int i = 0; i < key.length; i++) {
                key[i] = (byte) (random.nextInt(3) - 1);
            }
            byte[] indexKey = IndexKey.of(random.nextBoolean() ? random.nextInt(5) : 126 + random.nextInt(300), key);
            assertThat(memtable.add(
                            indexKey, indexKey.length, EntryKind.TOMBSTONE, revision, 0, 0, 0, null, 0, 0, 0, 0))
                    .isTrue();
            expected.put(indexKey, revision);
        }
        List<byte[]> keys = new ArrayList<>();
        IndexCursor cursor = memtable.cursor();
        for (boolean found = cursor.seek(null); found; found = cursor.next()) {
            byte[] key = Arrays.copyOf(cursor.keyBytes(), cursor.keyLength());
            if (keys.isEmpty() || !Arrays.equals(keys.getLast(), key)) {
                keys.add(key);
            }
        }
        assertThat(keys).containsExactlyElementsOf(expected.keySet());
        expected.forEach((key, revision) -> assertThat(memtable.get(key, Long.MAX_VALUE))
                .extracting("revision")
                .isEqualTo(revision));
    }

    @Test
    void whatAnEntryIsSaidToNeedSuffices() {
        byte[] value = new byte[100];
        for (int length = 4_000; length < 4_200; length++) {
            byte[] key = new byte[length];
            MemorySegment exact = Arena.ofAuto().allocate(Memtable.bytesFor(length, value.length), 8);
            assertThat(new Memtable(exact, KeyDigests.PLAIN)
                            .add(
                                    key,
                                    length,
                                    EntryKind.INLINE,
                                    1,
                                    0,
                                    0,
                                    value.length,
                                    ByteBuffer.wrap(value),
                                    0,
                                    9,
                                    0,
                                    7))
                    .isTrue();
        }
    }

    @Test
    void aKeyThatIsNotThereIsMostlyRecognisedByItsHash() {
        Memtable large = new Memtable(Arena.ofAuto().allocate(1 << 20, 8), KeyDigests.PLAIN);
        int taken = 0;
        for (int i = 0; i < 5_000; i++) {
            byte[] key = bytes("key" + i);
            assertThat(large.add(key, key.length, EntryKind.TOMBSTONE, 1, 0, 0, 0, null, 0, 0, 0, 0))
                    .isTrue();
            assertThat(large.candidate(BloomFilter.hash(key, key.length))).isPositive();
            byte[] absent = bytes("absent" + i);
            taken += large.candidate(BloomFilter.hash(absent, absent.length)) != 0 ? 1 : 0;
        }
        assertThat(taken).isLessThan(100);
    }

    @Test
    void anEmptyMemtableTakesARangeTombstoneHoweverLongItsKeys() {
        Memtable small = new Memtable(Arena.ofAuto().allocate(8 << 10, 8), KeyDigests.PLAIN);
        byte[] start = new byte[6 << 10];
        assertThat(small.addRangeTombstones(RangeTombstones.NONE.with(start, new byte[] {1}, 1)))
                .isSameAs(RangeTombstones.NONE);
        assertThat(small.addRangeTombstones(RangeTombstones.NONE.with(start, new byte[] {1}, 2))
                        .count())
                .isEqualTo(1);
        assertThat(small.rangeTombstones().count()).isEqualTo(1);
    }

    @Test
    void aSampleHasEveryPartOfTheKeysAndNoneTwice() {
        for (int i = 0; i < 5_000; i++) {
            put(String.format("%04d", i * 7 % 2_500), i + 1, "");
        }
        List<String> sample = MemtableSurvey.sample(memtable, 100).keys().stream()
                .map(key -> new String(key, ISO_8859_1))
                .toList();
        assertThat(sample).hasSizeBetween(100, 1_600).isSorted().doesNotHaveDuplicates();
        assertThat(sample)
                .filteredOn(key -> key.compareTo("1250") < 0)
                .hasSizeBetween(sample.size() / 3, sample.size() * 2 / 3);
        assertThat(MemtableSurvey.sample(memtable, 10_000).keys())
                .as("all there are")
                .hasSize(2_500);
        Memtable empty = new Memtable(Arena.ofAuto().allocate(4096, 8), KeyDigests.PLAIN);
        assertThat(MemtableSurvey.sample(empty, 100).keys()).isEmpty();
    }

    @Test
    void aKeyIsNoLikelierInASampleForBeingOverwrittenOften() {
        for (int i = 0; i < 4_000; i++) {
            put(String.format("cold%04d", i), i + 1, "");
        }
        for (int i = 0; i < 8_000; i++) {
            put("hot" + i % 40, 4_001 + i, "");
        }
        MemtableSurvey.Sample sample = MemtableSurvey.sample(memtable, 100);
        assertThat(sample.keys().size() * sample.each()).isBetween(2_000, 8_000);
        assertThat(sample.keys())
                .filteredOn(key -> key[0] == 'h')
                .as("one in a hundred")
                .hasSizeLessThan(20);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void theFirstRangeNeitherSortsNorVisitsTheVersionsOfAHotKey(boolean ascending) throws IOException {
        Memtable large = new Memtable(Arena.ofAuto().allocate(8 << 20, 8), KeyDigests.PLAIN);
        for (int revision = 1; revision <= 60_000; revision++) {
            assertThat(put(large, "hot", revision, "v" + revision)).isTrue();
            large.endBatch();
        }
        assertThat(large.unlinked()).isLessThanOrEqualTo(Memtable.REPEATED_MAX);

        IndexCursor cursor = large.cursor(() -> 60_000);
        List<String> visited = new ArrayList<>();
        for (boolean found = ascending ? cursor.seek(null) : cursor.seekBefore(null);
                found;
                found = ascending ? cursor.next() : cursor.previous()) {
            visited.add(text(cursor));
        }
        assertThat(visited).contains("hot@60000=v60000").hasSizeLessThan(10);
    }

    @Test
    void theHeadOfAGrowingCollectionDoesNotHaveItsRowsLinked() {
        for (int revision = 1; revision <= 2 * Memtable.REPEATED_MAX; revision++) {
            put("head", revision, "v");
            put("row" + revision, revision, "v");
            memtable.endBatch();
        }
        assertThat(memtable.unlinked()).isEqualTo(memtable.entries());
    }

    @Test
    void aReverseRangeSkipsTheChangesThatOneWriteHasReplaced() throws IOException {
        for (int change = 1; change <= 1000; change++) {
            put("k", 7, "v" + change);
        }
        IndexCursor cursor = memtable.cursor(() -> 7);
        List<String> visited = new ArrayList<>();
        for (boolean found = cursor.seekBefore(null); found; found = cursor.previous()) {
            visited.add(text(cursor));
        }
        assertThat(visited).containsExactly("k@7=v1", "k@7=v1000");
    }
}
