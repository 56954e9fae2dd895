package dev.varve.sequencer;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.sequencer.collections.Thresholds;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.Rows;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;

/** Reads and changes the rows of two keys as a seed chooses. The result's value is all that it has seen. */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
record RandomSteps(long seed, byte[] first, byte[] second) implements Operation {

    /** A few steps reach both forms, values outside the head, and range tombstones. */
    static final Thresholds TINY = new Thresholds(4, 44, 3, 2, Integer.MAX_VALUE, 1 << 20, 2, 4, 4);

    private static final int SUFFIXES = 12;

    @Override
    public List<byte[]> keys() {
        return List.of(first, second);
    }

    @Override
    public Result apply(KeyView view) {
        Random random = new Random(seed);
        List<Object> seen = new ArrayList<>();
        for (int steps = 1 + random.nextInt(8); steps > 0; steps--) {
            byte[] key = random.nextInt(5) == 0 ? second : first;
            if (random.nextInt(30) < (view.type(key) == KeyType.STRING ? 27 : 1)) {
                seen.add(editString(view, key, random));
                continue;
            }
            Rows rows = view.rows(key);
            seen.add(view.type(key));
            if (rows == null || random.nextInt(40) == 0) {
                rows = view.create(key, random.nextInt(4) == 0 ? KeyType.STREAM : KeyType.SET);
                for (int i = random.nextInt(10); i > 0; i--) {
                    rows.put(suffix(random), value(random));
                }
            }
            seen.add(step(rows, random));
            seen.add(rows.count() + "/" + rows.sizeBytes() + "/" + Arrays.toString(rows.fields()));
            if (random.nextInt(60) == 0) {
                view.delete(key);
                seen.add(ModelRows.text(rows)); // The former rows can still be read.
            }
        }
        return new Result(null, 0, seen.toString().getBytes(ISO_8859_1));
    }

    /** Many bytes are zeros, so that chunks also shrink and vanish. */
    private static String editString(KeyView view, byte[] key, Random random) {
        if (view.type(key) != KeyType.STRING || random.nextInt(20) == 0) {
            var _ = view.createChunked(key);
        }
        byte[] bytes = new byte[random.nextInt(10)];
        for (int i = 0; i < bytes.length; i++) {
            bytes[i] = (byte) Math.max(0, random.nextInt(-3, 4));
        }
        view.write(key, random.nextInt(random.nextInt(10) == 0 ? 90 : 12), bytes);
        return random.nextBoolean()
                ? ""
                : Arrays.toString(Objects.requireNonNull(view.get(key)).bytes());
    }

    private static Object step(Rows rows, Random random) {
        byte[] suffix = suffix(random);
        return switch (random.nextInt(14)) {
            case 0, 1, 2, 3 -> rows.put(suffix, value(random));
            case 4 -> {
                if (rows.length(suffix) < 0) {
                    rows.add(suffix, value(random));
                } else {
                    rows.remove(suffix, rows.length(suffix));
                }
                yield "toggled";
            }
            case 5, 6 -> rows.delete(suffix);
            case 7, 8 -> Arrays.toString(rows.get(suffix));
            case 9 -> rows.deleteRange(suffix, suffix(random));
            case 10 -> {
                rows.setFields(value(random));
                yield "fields";
            }
            case 11 -> {
                List<String> all = new ArrayList<>();
                rows.forEach(row -> all.add(text(row)));
                yield all.stream().sorted().toList();
            }
            default -> {
                List<String> some = new ArrayList<>();
                int limit = 1 + random.nextInt(SUFFIXES);
                byte[] from = random.nextBoolean() ? new byte[0] : suffix;
                rows.scan(
                        from, suffix(random), random.nextBoolean(), row -> some.add(text(row)) && some.size() < limit);
                yield some;
            }
        };
    }

    private static String text(Rows.Row row) {
        return Arrays.toString(row.suffix()) + row.length() + Arrays.toString(row.value());
    }

    /** Some suffixes begin with others, and some bytes are negative. */
    private static byte[] suffix(Random random) {
        int number = random.nextInt(SUFFIXES);
        byte[] suffix = new byte[1 + number % 2];
        suffix[0] = (byte) (number / 2 * 51);
        return suffix;
    }

    private static byte[] value(Random random) {
        byte[] value = new byte[random.nextInt(7)];
        random.nextBytes(value);
        return value;
    }
}
