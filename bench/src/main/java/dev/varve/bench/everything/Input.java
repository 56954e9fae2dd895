package dev.varve.bench.everything;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.util.SplittableRandom;

/** The keys and values of one trial. Its keys have a prefix of their own. Not thread-safe. */
final class Input {

    /** Too long to stand in a table, so the value takes a read of the log. */
    static final int ITEM_BYTES = 370;

    private static final int WORD_BYTES = 23;
    private static final int VALUE_BYTES_PER_SIZE = 100;

    private final int number;
    private final int size;
    private final SplittableRandom random = new SplittableRandom(1);

    /** @param number differs for all inputs of a run */
    Input(int number, int size) {
        this.number = number;
        this.size = size;
    }

    /** Returns the number of keys, members or arguments. */
    int size() {
        return size;
    }

    /** Returns an input with the same prefix, and another size. */
    Input withSize(int other) {
        return new Input(number, other);
    }

    String key(String name) {
        return (100_000 + number) + ":" + name;
    }

    byte[] keyBytes(String name) {
        return key(name).getBytes(ISO_8859_1);
    }

    String word() {
        return letters(WORD_BYTES);
    }

    String item() {
        return letters(ITEM_BYTES);
    }

    /** Returns a value whose length grows with the size. */
    String value() {
        return letters(size * VALUE_BYTES_PER_SIZE);
    }

    /** Returns random letters, which hardly compress, and need no escape in JSON. */
    String letters(int count) {
        byte[] letters = new byte[count];
        random.nextBytes(letters);
        for (int i = 0; i < count; i++) {
            letters[i] = (byte) ('a' + (letters[i] & 15));
        }
        return new String(letters, ISO_8859_1);
    }
}
