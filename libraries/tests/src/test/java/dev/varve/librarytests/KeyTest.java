package dev.varve.librarytests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import dev.varve.database.Key;
import dev.varve.database.Range;
import dev.varve.testkit.Checkout;
import dev.varve.testkit.Seeds;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class KeyTest {

    private static final List<Class<?>> TYPES =
            List.of(byte[].class, Long.class, String.class, Instant.class, UUID.class);

    /** The neighbours of each character with a meaning, and two whose order differs in UTF-16. */
    private static final int[] CODE_POINTS = {
        0, 1, 9, 10, 16, ' ', '!', '"', '$', '%', '&', '/', '0', '2', '=', 'a', '~', 0x7f, 0xe9, 0xffff, 0x10000
    };

    private static long number(RandomGenerator random) {
        long near = switch (random.nextInt(3)) {
            case 0 -> Math.powExact(10L, random.nextInt(19));
            case 1 -> Long.MAX_VALUE;
            default -> random.nextLong() >> random.nextInt(64);
        };
        return (random.nextBoolean() ? near : -near) + random.nextInt(-1, 2);
    }

    private static Object part(RandomGenerator random, int type) {
        return switch (type) {
            case 0 -> {
                byte[] bytes = new byte[random.nextInt(3)];
                for (int i = 0; i < bytes.length; i++) {
                    bytes[i] = (byte) (random.nextInt(4) * 0x55);
                }
                yield bytes;
            }
            case 1 -> number(random);
            case 2 -> {
                int[] text = random.ints(random.nextInt(3), 0, CODE_POINTS.length)
                        .map(index -> CODE_POINTS[index])
                        .toArray();
                yield new String(text, 0, text.length);
            }
            case 3 ->
                Instant.ofEpochSecond(
                        Math.clamp(number(random), Instant.MIN.getEpochSecond(), Instant.MAX.getEpochSecond()),
                        Math.floorMod(number(random), 1_000_000_000));
            default -> new UUID(number(random), number(random));
        };
    }

    private static int compareParts(Object one, Object other) {
        if (one.getClass() != other.getClass()) {
            return TYPES.indexOf(one.getClass()) - TYPES.indexOf(other.getClass());
        }
        return switch (one) {
            case byte[] bytes -> Arrays.compareUnsigned(bytes, (byte[]) other);
            case Long number -> number.compareTo((Long) other);
            case String text ->
                Arrays.compare(
                        text.codePoints().toArray(),
                        ((String) other).codePoints().toArray());
            case Instant time -> time.compareTo((Instant) other);
            default -> Arrays.compareUnsigned(bits((UUID) one), bits((UUID) other));
        };
    }

    private static long[] bits(UUID id) {
        return new long[] {id.getMostSignificantBits(), id.getLeastSignificantBits()};
    }

    /** Returns tuples that often share their first parts. */
    private static List<Object[]> tuples(RandomGenerator random) {
        List<Object[]> tuples = new ArrayList<>();
        tuples.add(new Object[0]);
        int usualType = random.nextInt(TYPES.size());
        while (tuples.size() < 100) {
            Object[] other = tuples.get(random.nextInt(tuples.size()));
            Object[] tuple = Arrays.copyOf(other, random.nextInt(other.length + 1) + 1);
            tuple[tuple.length - 1] = part(random, random.nextInt(4) > 0 ? usualType : random.nextInt(TYPES.size()));
            tuples.add(tuple);
        }
        return tuples;
    }

    private static byte[] bytes(Key key) {
        return key.toString().getBytes(StandardCharsets.UTF_8);
    }

    @Test
    void bytesSortAsThePartsDoAndAShorterTupleIsAPrefix() {
        Seeds.forEach(KeyTest.class, "bytesSortAsThePartsDoAndAShorterTupleIsAPrefix", Seeds.count(200), seed -> {
            List<Object[]> tuples = tuples(Seeds.random(seed));
            List<Key> keys = tuples.stream().map(Key::of).toList();
            for (int i = 0; i < keys.size(); i++) {
                assertThat(Key.parse(keys.get(i).toString())).isEqualTo(keys.get(i));
                for (int j = 0; j < keys.size(); j++) {
                    compare(tuples.get(i), keys.get(i), tuples.get(j), keys.get(j));
                }
            }
        });
    }

    private static void compare(Object[] one, Key oneKey, Object[] other, Key otherKey) {
        int order = Integer.signum(Arrays.compare(one, other, KeyTest::compareParts));
        int mismatch = Arrays.mismatch(one, other, KeyTest::compareParts);
        boolean isPrefix = mismatch < 0 || mismatch == one.length;
        if (Integer.signum(Arrays.compareUnsigned(bytes(oneKey), bytes(otherKey))) != order
                || Integer.signum(oneKey.compareTo(otherKey)) != order
                || otherKey.toString().startsWith(oneKey.toString()) != isPrefix
                || Range.prefix(oneKey).contains(otherKey) != isPrefix) {
            throw new AssertionError(oneKey + " and " + otherKey + " do not relate as their parts do");
        }
    }

    @Test
    void eachTypeHasTheDocumentedText() throws IOException {
        String page = Files.readString(Checkout.ROOT.resolve("docs/formats/keys.md"));
        Map.<Object, String>of(
                        new byte[] {1, -1},
                        "b=01ff!",
                        0,
                        "i=a0!",
                        42L,
                        "i=b42!",
                        -42,
                        "i=Y57!",
                        "a b/é",
                        "s=a%20b/é!",
                        Instant.parse("2030-01-01T00:00:00.5Z"),
                        "t=j1893456000.500000000!",
                        new UUID(10, 11),
                        "u=00000000-0000-000a-0000-00000000000b!")
                .forEach((part, text) -> {
                    assertThat(Key.of(part)).hasToString(text);
                    assertThat(page).contains('`' + text + '`');
                });
    }

    @Test
    void aParsedKeyHasItsParts() {
        byte[] bytes = {7};
        UUID id = new UUID(-1, 2);
        Key given = Key.of("50%", (short) -3).append(bytes, id, Instant.MIN);
        bytes[0] = 0;
        Key key = Key.parse(given.toString());

        assertThat(key.size()).isEqualTo(5);
        assertThat(Stream.<Object>of(key.string(0), key.integer(1), key.uuid(3), key.instant(4)))
                .containsExactly("50%", -3L, id, Instant.MIN);
        assertThat(key.bytes(2)).containsExactly(7).isEqualTo(given.bytes(2));
        assertThatIllegalArgumentException().isThrownBy(() -> key.integer(0)).withMessageContaining("is a String");
    }

    @Test
    void partsWithoutAnOrderedFormAreRefused() {
        assertThatIllegalArgumentException().isThrownBy(() -> Key.of(1.5)).withMessageContaining("java.lang.Double");
        assertThatIllegalArgumentException().isThrownBy(() -> Key.of("a", null)).withMessageContaining("null");
        assertThatIllegalArgumentException().isThrownBy(() -> Key.of("\ud800")).withMessageContaining("surrogate");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "!",
                "s=a",
                "s=a b!",
                "s=%41!",
                "s=%2!",
                "i=b07!",
                "i=a12!",
                "i=!",
                "i=Z9!",
                "b=FF!",
                "t=a1!",
                "t=a1.5!",
                "t=s9223372036854775807.000000000!",
                "x=1!",
                "u=1-1-1-1-1!"
            })
    void otherTextsAreNoKeys(String text) {
        assertThatIllegalArgumentException().isThrownBy(() -> Key.parse(text)).withMessageContaining(text);
    }
}
