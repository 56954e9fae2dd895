package dev.varve.storage.index;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class KeyDigestsTest {

    @ParameterizedTest
    @CsvSource({
        "abc, abc",
        "abc abd, ab",
        "ab abc, ab",
        "a b, ''",
        "a km1 km2 z, km",
        "a b km1 km2 km3 km4 y z, km",
        "a b km1 km2 y z, ''"
    })
    void theUsualPrefixIsThatOfTheMiddleHalf(String sorted, String prefix) {
        List<byte[]> keys = Stream.of(sorted.split(" "))
                .map(key -> key.getBytes(ISO_8859_1))
                .toList();
        assertThat(new String(KeyFamily.usualPrefix(keys, keys), ISO_8859_1)).isEqualTo(prefix);
    }

    @ParameterizedTest
    @CsvSource({
        "user:0002, user:0001",
        "user:00, user:",
        "user:, user",
        "usert, users",
        "user, use",
        "use, us",
        "us, bccount",
        "bccount, account",
        "z, y",
        "y, users"
    })
    void theyTellKeysApartBehindTheUsualPrefixAndWhereTheyDifferFromIt(String greater, String less) {
        KeyDigests digests = like("user:");
        assertThat(digest(digests, greater)).isGreaterThan(digest(digests, less));
    }

    /** Of each length as many bytes as have room in 34 bits without what the given keys share. */
    @ParameterizedTest
    @CsvSource({
        "00000000 99999999, 12345678, 12345677",
        "abcdefgh zyxwvuts, bccount, bccounr",
        "key-00000000 key-12345678 key-99999999, key-87654321, key-87654320",
        "AZaz09-_ _-90zaZA, Key-2, Key-1"
    })
    void bitsThatTheKeysShareTakeNoRoom(String keys, String greater, String less) {
        KeyDigests digests = like(keys.split(" "));
        assertThat(digest(digests, greater)).isGreaterThan(digest(digests, less));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "0 9",
                "10 11 12 13 19",
                "user:a user:z",
                "user:0 user:9 user:5",
                "\u0080 \u0090 \u0085",
                "\0 \u00ff",
                "\0user:1 \0user:2 \1user:1 \1user:2"
            })
    void theyAreOrderedAsAnyKeysAre(String usual) {
        assertOrdered(like(usual.split(" ")));
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3, 7, 20, 200})
    void soAreThoseOfSeveralFamilies(int families) {
        Random random = new Random(families);
        String[] prefixes = anyKeys(random).limit(families).toArray(String[]::new);
        assertOrdered(learn(
                learn(KeyDigests.PLAIN, prefixes),
                anyKeys(random).limit(families).toArray(String[]::new)));
    }

    @Test
    void eachFamilyOfKeysIsToldApartAlsoAfterAPause() {
        String[] busy = {"\0counter:000000", "\0session:eu:000000", "\0session:us:000000", "\1\4time", "\2board/000000"
        };
        KeyDigests digests = learn(KeyDigests.PLAIN, busy);
        for (int pause = 0; pause < 5; pause++) {
            for (String prefix : busy) {
                assertThat(digest(digests, prefix + "123457"))
                        .as(prefix)
                        .isGreaterThan(digest(digests, prefix + "123456"));
            }
            digests = learn(digests, "\0other:000000");
        }
        assertThat(digest(digests, "\0other:000000123457")).isGreaterThan(digest(digests, "\0other:000000123456"));
    }

    /** Learns from twenty keys of each prefix. Six digits follow it. */
    private static KeyDigests learn(KeyDigests former, String... prefixes) {
        Random random = new Random(1);
        return former.learn(Stream.of(prefixes)
                .flatMap(prefix -> random.ints(20, 0, 1_000_000).mapToObj(number -> prefix + "%06d".formatted(number)))
                .map(key -> key.getBytes(ISO_8859_1))
                .toList());
    }

    private static Stream<String> anyKeys(Random random) {
        String[] parts = {"user:", "0", "1", "9", "/", ":", "a", "z", "\0", "\1", "\u007f", "\u0080", "\u0085", "\u00ff"
        };
        return Stream.generate(() -> random.ints(random.nextInt(11), 0, parts.length)
                .mapToObj(part -> parts[part])
                .reduce("", String::concat));
    }

    private static void assertOrdered(KeyDigests digests) {
        String[] keys = anyKeys(new Random(1)).limit(20_000).sorted().toArray(String[]::new);
        for (int i = 1; i < keys.length; i++) {
            assertThat(digest(digests, keys[i])).isBetween(-1L << 36, (1L << 36) - 1);
            assertThat(digest(digests, keys[i])).isGreaterThanOrEqualTo(digest(digests, keys[i - 1]));
        }
    }

    /** As in a memtable of which half is what the system remembers of the writes. */
    @Test
    void keysOfUsersAndOfTheSystemAreToldApartByThemselves() {
        KeyDigests digests = like("\0user:0001", "\0user:0002", "\0user:7003", "\1\1hour\0\7ab", "\1\1hour\0\177ab");
        assertThat(digest(digests, "\0user:12345678")).isGreaterThan(digest(digests, "\0user:12345677"));
        assertThat(digest(digests, "\1\1hour\0\2cd")).isGreaterThan(digest(digests, "\1\1hour\0\1cd"));
    }

    /** As tables have them that hold both. */
    @ParameterizedTest
    @ValueSource(ints = {1, 4, 9})
    void rangesMayBeginWithKeysOfUsersAndEndWithThoseOfTheSystem(int ranges) {
        List<byte[]> smallest = new ArrayList<>(Collections.nCopies(ranges, "\0user:1".getBytes(ISO_8859_1)));
        List<byte[]> largest = new ArrayList<>(Collections.nCopies(ranges, "\1system:5".getBytes(ISO_8859_1)));
        largest.addFirst("\0user:9".getBytes(ISO_8859_1));
        smallest.addLast("\1system:2".getBytes(ISO_8859_1));
        KeyDigests digests = KeyDigests.like(smallest, largest);
        assertThat(digest(digests, "\0user:12345678")).isGreaterThan(digest(digests, "\0user:12345677"));
        assertThat(digest(digests, "\1system:12345678")).isGreaterThan(digest(digests, "\1system:12345677"));
    }

    @Test
    void keysThatAreNotAsUsualSayNothingOfTheBits() {
        KeyDigests digests = like("a", "user:1", "user:2", "user:3", "user:4", "\u00ff");
        assertThat(digest(digests, "user:12345678")).isGreaterThan(digest(digests, "user:12345677"));
    }

    /** Those for keys like these, which need not be sorted. */
    static KeyDigests like(String... keys) {
        List<byte[]> sorted = Stream.of(keys)
                .map(key -> key.getBytes(ISO_8859_1))
                .sorted(Arrays::compareUnsigned)
                .toList();
        return KeyDigests.like(sorted, sorted);
    }

    private static long digest(KeyDigests digests, String key) {
        return digests.of(key.getBytes(ISO_8859_1), key.length());
    }
}
