package dev.varve.redis;

import dev.varve.sequencer.operations.Database;
import dev.varve.sequencer.operations.Numbers;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/** The arguments of a command. The first one is its name. */
public sealed class Arguments permits Call {

    private static final int PIECE_BYTES = 64 << 10;

    public static final int SHOWN_CHARACTERS_MAX = 128;

    /** The longest name, password or setting that the server keeps. */
    public static final int KEPT_BYTES_MAX = 1 << 10;

    /** No word, name or number is longer. */
    private static final int TEXT_BYTES_MAX = 64 << 10;

    private final byte[][] all;
    private final Database database;

    /** Creates arguments whose keys are those of the first database. */
    public Arguments(byte[][] all) {
        this(all, Database.FIRST);
    }

    public Arguments(byte[][] all, Database database) {
        this.all = all;
        this.database = database;
    }

    Arguments(Arguments other, Database database) {
        this(other.all, database);
    }

    /** Returns these arguments with the keys of another database. */
    public Arguments in(Database other) {
        return new Arguments(all, other);
    }

    /** The database of the keys. */
    public Database database() {
        return database;
    }

    /** The number of arguments, the name included. */
    public int size() {
        return all.length;
    }

    public byte[] bytes(int index) {
        return all[index];
    }

    /**
     * Returns a word, a name or a number as characters, without decoding them. A longer argument is not copied whole,
     * since no account has memory for that. Its text ends in dots, so it is no valid number either.
     */
    public String text(int index) {
        byte[] argument = all[index];
        return argument.length <= TEXT_BYTES_MAX
                ? new String(argument, StandardCharsets.ISO_8859_1)
                : new String(argument, 0, TEXT_BYTES_MAX, StandardCharsets.ISO_8859_1) + "...";
    }

    /** Returns a part of an argument that should be a number or an id. One that is too long for that stays too long. */
    static byte[] numberIn(byte[] argument, int from, int to) {
        return Arrays.copyOfRange(argument, from, Math.min(to, from + KEPT_BYTES_MAX));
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

    /** Returns the database that an argument names. */
    public Database database(int index) {
        long number = number(index);
        if (number != (int) number) {
            throw new CommandException(
                    "ERR value is out of range, value must between " + Integer.MIN_VALUE + " and " + Integer.MAX_VALUE);
        } else if (number < 0 || number >= database.count()) {
            throw new CommandException("ERR DB index is out of range");
        }
        return Database.of((int) number, database.count());
    }

    /**
     * Returns the key in the store that an argument names. {@link #bytes} is the name that the client knows. The name
     * may be {@linkplain EmptyKey empty}.
     */
    public byte[] key(int index) {
        return database.key(all[index]);
    }

    /** Returns the arguments from one index on, which are keys. */
    public List<byte[]> keysFrom(int first) {
        List<byte[]> keys = new ArrayList<>(all.length - first);
        for (int i = first; i < all.length; i++) {
            keys.add(key(i));
        }
        return keys;
    }

    /** Returns the arguments from one index on. */
    public Arguments from(int first) {
        return new Arguments(Arrays.copyOfRange(all, first, all.length), database);
    }

    /** Returns the size of what {@link #encode} writes. */
    public int encodedBytes() {
        return Math.toIntExact(2 + Integer.BYTES * (1L + all.length) + all[0].length + sizeBytes());
    }

    /** Writes the database and the arguments, for another node. */
    public void encode(ByteBuffer out) {
        out.put((byte) database.number()).put((byte) database.count()).putInt(all.length);
        for (byte[] argument : all) {
            out.putInt(argument.length).put(argument);
        }
    }

    /** Adds the same bytes as pieces. A large argument is a piece as it is, and the others fill pieces in between. */
    void encode(List<byte[]> pieces) {
        ByteBuffer out = ByteBuffer.allocate(2 * PIECE_BYTES);
        out.put((byte) database.number()).put((byte) database.count()).putInt(all.length);
        for (byte[] argument : all) {
            out.putInt(argument.length);
            boolean isLarge = argument.length >= PIECE_BYTES - Integer.BYTES;
            if (!isLarge) {
                out.put(argument);
            }
            if (isLarge || out.position() >= PIECE_BYTES) {
                pieces.add(written(out));
            }
            if (isLarge) {
                pieces.add(argument);
            }
        }
        pieces.add(written(out));
    }

    private static byte[] written(ByteBuffer out) {
        byte[] piece = new byte[out.position()];
        out.get(0, piece).clear();
        return piece;
    }

    /**
     * Reads what {@link #encode(ByteBuffer)} has written.
     *
     * @throws BufferUnderflowException if the bytes are something else
     */
    public static Arguments decode(ByteBuffer in) {
        int number = in.get();
        int count = in.get();
        byte[][] all = new byte[length(in, in.remaining() / Integer.BYTES)][];
        if (all.length == 0 || number < 0 || number >= count || count > Database.COUNT) {
            throw new BufferUnderflowException();
        }
        for (int i = 0; i < all.length; i++) {
            all[i] = new byte[length(in, in.remaining())];
            in.get(all[i]);
        }
        return new Arguments(all, Database.of(number, count));
    }

    private static int length(ByteBuffer in, int max) {
        int length = in.getInt();
        if (length < 0 || length > max) {
            throw new BufferUnderflowException();
        }
        return length;
    }
}
