package dev.varve.redis;

import dev.varve.commands.operations.Numbers;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;

/** The arguments of a command. The first one is its name. */
public sealed class Arguments permits Call {

    public static final int SHOWN_CHARACTERS_MAX = 128;

    /** The longest name, password or setting that the server keeps. */
    public static final int KEPT_BYTES_MAX = 1 << 10;

    private final byte[][] all;

    public Arguments(byte[][] all) {
        this.all = all;
    }

    Arguments(Arguments other) {
        this(other.all);
    }

    /** The number of arguments, the name included. */
    public int size() {
        return all.length;
    }

    public byte[] bytes(int index) {
        return all[index];
    }

    /** Returns the bytes as characters, without decoding them. */
    public String text(int index) {
        return new String(all[index], StandardCharsets.ISO_8859_1);
    }

    /** Returns the beginning of an argument as text, as Redis shows it in errors: up to a zero byte. */
    public String shown(int index) {
        byte[] argument = all[index];
        int end = 0;
        while (end < Math.min(SHOWN_CHARACTERS_MAX, argument.length) && argument[end] != 0) {
            end++;
        }
        return new String(argument, 0, end, StandardCharsets.UTF_8);
    }

    /**
     * Returns an argument that the server keeps, such as a name.
     *
     * @throws CommandException if it is too long
     */
    public String kept(int index) {
        if (all[index].length > KEPT_BYTES_MAX) {
            throw new CommandException("ERR the text has " + all[index].length + " bytes, the limit is "
                    + KEPT_BYTES_MAX + ". Use a shorter one");
        }
        return text(index);
    }

    /** The size of all arguments after the name. */
    public long sizeBytes() {
        long bytes = 0;
        for (int i = 1; i < all.length; i++) {
            bytes += all[i].length;
        }
        return bytes;
    }

    /** Returns whether an argument is this word, in capitals or not. */
    public boolean is(int index, String word) {
        byte[] argument = all[index];
        if (argument.length != word.length()) {
            return false;
        }
        for (int i = 0; i < argument.length; i++) {
            if (upper(argument[i]) != word.charAt(i)) {
                return false;
            }
        }
        return true;
    }

    private static int upper(byte character) {
        return character >= 'a' && character <= 'z' ? character - 'a' + 'A' : character;
    }

    /** Returns a whole number. */
    public long number(int index) {
        Long number = Numbers.parse(all[index]);
        if (number == null) {
            throw CommandException.notAnInteger();
        }
        return number;
    }

    /** Requires the number of the only database. */
    public void requireDatabase(int index) {
        long number = number(index);
        if (number != (int) number) {
            throw new CommandException(
                    "ERR value is out of range, value must between " + Integer.MIN_VALUE + " and " + Integer.MAX_VALUE);
        } else if (number != 0) {
            throw new CommandException("ERR DB index is out of range");
        }
    }

    /**
     * Returns a key.
     *
     * @throws CommandException if it is empty
     */
    public byte[] key(int index) {
        return checkedKey(all[index]);
    }

    /** Returns the arguments from one index on, which are keys. */
    public List<byte[]> keysFrom(int first) {
        List<byte[]> keys = List.of(Arrays.copyOfRange(all, first, all.length));
        keys.forEach(Arguments::checkedKey);
        return keys;
    }

    /** Returns the arguments from one index on. */
    public Arguments from(int first) {
        return new Arguments(Arrays.copyOfRange(all, first, all.length));
    }

    private static byte[] checkedKey(byte[] key) {
        if (key.length == 0) {
            throw new CommandException("ERR the key is empty. Varve needs a key of at least one byte");
        }
        return key;
    }
}
