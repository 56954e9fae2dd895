package dev.varve.server.resp;

import dev.varve.commands.operations.Numbers;
import dev.varve.redis.Database;
import dev.varve.server.net.RequestMemory;
import dev.varve.storage.memory.Allocator;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/**
 * Decodes the commands of one connection, one after the other. A command is an array of strings of bytes, or one line
 * of words. Each argument gets an array of its own, which the store can keep. The bytes of a large argument are copied
 * there as they arrive, so that they are never held twice.
 *
 * <p>The error texts are those of Redis, by which clients tell errors apart.
 */
final class CommandDecoder {

    /** What the decoder needs. */
    enum State {
        /** More bytes from the client. */
        INPUT,
        /** A call of {@link #grant} or {@link #drop}. */
        MEMORY,
        /** Perhaps a call of {@link #leaveValue}: the long value of a {@code SET} comes next. */
        LONG_VALUE,
        /** Nothing: a command is complete. */
        COMMAND
    }

    /** A command up to this size needs no call of {@link #grant}. */
    static final int SMALL_BYTES_MAX = 16 << 10;

    private static final int LINE_BYTES_MAX = 64 << 10;
    private static final int ARGUMENT_BYTES_MAX = 512 << 20;
    private static final int STRANGER_ARGUMENTS_MAX = 10;
    private static final int LINE_END_BYTES = 2;
    private static final int EMPTY_ARGUMENT_BYTES = "$0\r\n\r\n".length();
    private static final int SHORT_DIGITS_MAX = 7;

    /** The memory of an argument besides its bytes. */
    private static final int ARRAY_BYTES = 32;

    /** The memory for the objects that a command makes of each argument while it runs. */
    static final int OBJECT_BYTES = 192;

    private static final int NAME_BYTES_MAX = 32;
    private static final int ARGUMENTS_KEPT_MAX = 64;
    private static final byte[] NO_NAME = {};

    /** A longer value of a {@code SET} is reported before it is read. */
    private final int plainBytesMax;

    private final int stringBytesMax;
    private final long chargedBytesMax;
    private long bytesBeside;

    private byte[][] arguments = new byte[8][];

    /** The number of complete arguments of the current command. */
    private int count;

    /** The number of arguments that are still to come. */
    private int left;

    private boolean begun;

    /** The length of the next argument, whose bytes have no place yet; -1 if it is not known. */
    private int announced = -1;

    /** The line of an inline command, until there is memory for its words. */
    private byte @Nullable [] inline;

    /** The argument that is being read, and how many of its bytes have arrived. */
    private byte @Nullable [] partial;

    private int filled;

    /** Bytes that are not needed: line ends, and arguments of a dropped command. */
    private long skipped;

    private long bytes;

    /** What the regions of large arguments take beyond their lengths. */
    private long paddingBytes;

    /** What copies of its arguments would take if they were all keys. */
    private long keyBytes;

    private boolean copiesKeys;

    /** The number of arguments that the current command has announced. */
    private int total;

    private long granted = SMALL_BYTES_MAX;
    private boolean dropped;

    /** What {@link #mayExceedValue} returned before the command was dropped, and its options with it. */
    private boolean droppedMayExceedValue;

    /** The name of the previous command. Most clients repeat it, and it then needs no new array. */
    private byte[] lastName = NO_NAME;

    /** @param chargedBytesMax see {@link RequestMemory#partBytes} */
    CommandDecoder(int plainBytesMax, int stringBytesMax, long chargedBytesMax) {
        this.chargedBytesMax = chargedBytesMax;
        this.plainBytesMax = plainBytesMax;
        this.stringBytesMax = stringBytesMax;
    }

    /**
     * Continues with the given bytes, and takes what it needs of them.
     *
     * @param stranger whether the client has no rights yet. It may then send only small commands
     * @throws ProtocolException if the bytes are no command
     */
    State decode(ByteBuf in, boolean stranger) throws ProtocolException {
        while (true) {
            if (skipped > 0) {
                int length = (int) Math.min(skipped, in.readableBytes());
                in.skipBytes(length);
                skipped -= length;
                if (skipped > 0) {
                    return State.INPUT;
                }
            } else if (partial != null) {
                if (!fill(partial, in)) {
                    return State.INPUT;
                }
            } else if (inline != null) {
                if (chargedBytes() > granted) {
                    return State.MEMORY;
                }
                split(inline);
            } else if (announced >= 0) {
                if (!dropped && chargedBytes() > granted) {
                    return State.MEMORY;
                }
                place(in);
            } else if (left > 0) {
                if (!readLength(in, stranger)) {
                    return State.INPUT;
                } else if (announced > plainBytesMax && isAtValueOfSet()) {
                    return State.LONG_VALUE;
                }
            } else if (begun) {
                begun = false;
                return State.COMMAND;
            } else if (!begin(in, stranger)) {
                return State.INPUT;
            }
        }
    }

    /** Says whether the next bytes belong to a {@link Database} with a prefix, for which commands copy their keys. */
    void setCopiesKeys(boolean copies) {
        copiesKeys = copies;
    }

    /** Says how much the connection's transaction needs beside the next command. */
    void setBytesBeside(long bytes) {
        bytesBeside = bytes;
    }

    // ---- The parts of a command ----

    /** Reads the number of arguments, or a whole command in one line. Returns false if more bytes are needed. */
    private boolean begin(ByteBuf in, boolean stranger) throws ProtocolException {
        if (!in.isReadable()) {
            return false;
        }
        boolean array = in.getByte(in.readerIndex()) == '*';
        long length = array ? shortNumber(in) : -1;
        if (length < 0) {
            byte[] line = line(in, array ? "too big mbulk count string" : "too big inline request");
            if (line == null) {
                return false;
            }
            if (!array) {
                clear();
                total = InlineCommand.wordsMax(line);
                bytes = line.length + (long) total * ARRAY_BYTES;
                begun = total > 0;
                if (begun) {
                    inline = line;
                    in.readerIndex(in.readerIndex() - 1); // The caller goes on only while there is input.
                }
                return true;
            }
            Long number = Numbers.parse(Arrays.copyOfRange(line, 1, line.length));
            if (number == null || number > Integer.MAX_VALUE) {
                throw new ProtocolException("invalid multibulk length");
            }
            length = number;
        }
        clear();
        if (length > STRANGER_ARGUMENTS_MAX && stranger) {
            throw new ProtocolException("unauthenticated multibulk length");
        }
        left = (int) Math.max(0, length);
        total = left;
        begun = left > 0;
        return true;
    }

    /** Makes the arguments of an inline command, which can take many times the memory of its line. */
    private void split(byte[] line) throws ProtocolException {
        endInline();
        InlineCommand.split(line).forEach(this::add);
    }

    private void endInline() {
        skipped += inline == null ? 0 : 1;
        inline = null;
    }

    private boolean readLength(ByteBuf in, boolean stranger) throws ProtocolException {
        if (in.isReadable() && in.getByte(in.readerIndex()) != '$') {
            throw new ProtocolException("expected '$', got '" + (char) in.getUnsignedByte(in.readerIndex()) + "'");
        }
        int length = shortNumber(in);
        if (length < 0) {
            byte[] line = line(in, "too big bulk count string");
            if (line == null) {
                return false;
            }
            Long number = Numbers.parse(Arrays.copyOfRange(line, 1, line.length));
            if (number == null || number < 0 || (number > ARGUMENT_BYTES_MAX && !isAtValueOfSet())) {
                throw new ProtocolException("invalid bulk length");
            } else if (number > Math.max(ARGUMENT_BYTES_MAX, stringBytesMax)) {
                throw new ProtocolException("invalid bulk length: " + SetUpload.tooLong(number, stringBytesMax));
            }
            length = number.intValue();
        }
        if (length > SMALL_BYTES_MAX && stranger) {
            throw new ProtocolException("unauthenticated bulk length");
        }
        announced = length;
        bytes += (long) length + ARRAY_BYTES;
        paddingBytes += Allocator.sizeOf(length) - length;
        keyBytes += Math.min(length, Database.COPIED_BYTES_MAX);
        return true;
    }

    /** Reads a number of a few digits without creating an object. Returns -1 if the line has another form. */
    private static int shortNumber(ByteBuf in) {
        int begin = in.readerIndex() + 1;
        int end = Math.min(begin + SHORT_DIGITS_MAX, in.writerIndex() - LINE_END_BYTES);
        int number = 0;
        for (int at = begin; at <= end; at++) {
            int digit = in.getByte(at) - '0';
            if (digit >= 0 && digit <= 9) {
                number = 10 * number + digit;
                continue;
            }
            boolean valid = at > begin && (at == begin + 1 || in.getByte(begin) != '0');
            if (!valid || in.getByte(at) != '\r' || in.getByte(at + 1) != '\n') {
                return -1;
            }
            in.readerIndex(at + LINE_END_BYTES);
            return number;
        }
        return -1;
    }

    /** Gives the announced argument its place. */
    private void place(ByteBuf in) {
        int length = announced;
        announced = -1;
        left--;
        if (dropped) {
            skipped = (long) length + LINE_END_BYTES;
        } else if (count == 0 && startsWith(in, lastName, length)) {
            in.skipBytes(length);
            add(lastName);
            skipped = LINE_END_BYTES;
        } else {
            partial = new byte[length];
            filled = 0;
        }
    }

    private static boolean startsWith(ByteBuf in, byte[] name, int length) {
        if (name.length != length || in.readableBytes() < length) {
            return false;
        }
        for (int i = 0; i < length; i++) {
            if (in.getByte(in.readerIndex() + i) != name[i]) {
                return false;
            }
        }
        return true;
    }

    /** Copies bytes into an argument. Returns whether it is complete. */
    private boolean fill(byte[] argument, ByteBuf in) {
        int length = Math.min(argument.length - filled, in.readableBytes());
        in.readBytes(argument, filled, length);
        filled += length;
        if (filled < argument.length) {
            return false;
        }
        partial = null;
        skipped = LINE_END_BYTES;
        if (count == 0 && argument.length <= NAME_BYTES_MAX) {
            lastName = argument;
        }
        add(argument);
        return true;
    }

    private void add(byte[] argument) {
        if (count == arguments.length) {
            arguments = Arrays.copyOf(arguments, 2 * count);
        }
        arguments[count++] = argument;
    }

    /** Returns the next line without its end, or null if it has not arrived yet. */
    private static byte @Nullable [] line(ByteBuf in, String ifTooLong) throws ProtocolException {
        int length = in.bytesBefore((byte) '\n');
        if (length > LINE_BYTES_MAX || (length < 0 && in.readableBytes() > LINE_BYTES_MAX)) {
            throw new ProtocolException(ifTooLong);
        }
        if (length < 0) {
            return null;
        }
        int end = length > 0 && in.getByte(in.readerIndex() + length - 1) == '\r' ? length - 1 : length;
        byte[] line = ByteBufUtil.getBytes(in, in.readerIndex(), end);
        in.skipBytes(length + 1);
        return line;
    }

    private void forgetArguments() {
        if (arguments.length > ARGUMENTS_KEPT_MAX) {
            arguments = new byte[8][];
        } else {
            Arrays.fill(arguments, 0, count, null);
        }
        count = 0;
    }

    private void clear() {
        forgetArguments();
        bytes = 0;
        paddingBytes = 0;
        keyBytes = 0;
        granted = SMALL_BYTES_MAX;
        dropped = false;
    }

    // ---- Long values ----

    private boolean isAtValueOfSet() {
        if (dropped || count == 0 || arguments[0].length > NAME_BYTES_MAX) {
            return false;
        }
        return switch (new String(arguments[0], StandardCharsets.ISO_8859_1).toLowerCase(Locale.ROOT)) {
            case "set", "setnx" -> count == 2;
            case "setex", "psetex" -> count == 3;
            default -> false;
        };
    }

    /** The length of the value that comes next. */
    int valueBytes() {
        return announced;
    }

    /** Returns the arguments before that value. */
    byte[][] beforeValue() {
        return Arrays.copyOf(arguments, count);
    }

    /** Leaves the bytes of that value to the caller. The command gets a placeholder, which {@code MONITOR} shows. */
    void leaveValue() {
        add(("(" + announced + " bytes)").getBytes(StandardCharsets.US_ASCII));
        bytes -= announced;
        paddingBytes -= Allocator.sizeOf(announced) - announced;
        keyBytes -= Math.min(announced, Database.COPIED_BYTES_MAX);
        announced = -1;
        left--;
        skipped = LINE_END_BYTES;
    }

    /** Discards the current command, and the bytes of its value that the caller has not read. */
    void skip(int valueBytes) {
        skipped += valueBytes;
        drop();
    }

    // ---- Memory ----

    /** The size of the current command, as far as its lengths are known. */
    long bytes() {
        return bytes;
    }

    /** The memory that the current command needs until it is answered, as far as its lengths are known. */
    long memoryBytes() {
        return bytes + (long) total * OBJECT_BYTES;
    }

    /**
     * Like {@link #memoryBytes}, with whole regions for large arguments, and with the copy that a script makes of its
     * arguments. Keys with a prefix are copied for the command, and again for its run. The limits of a command do not
     * count the difference.
     */
    long chargedBytes() {
        long own = memoryBytes();
        long withKeys = copiesKeys ? own + 2 * keyBytes : own;
        if (withKeys <= SMALL_BYTES_MAX) {
            return withKeys;
        }
        boolean isScript = hasPrefix(lastName, "eval") || hasPrefix(lastName, "fcall");
        long all = withKeys + paddingBytes + (isScript ? bytes + paddingBytes : 0);
        return Math.max(own, Math.min(chargedBytesMax - bytesBeside, all));
    }

    private static boolean hasPrefix(byte[] word, String lowerCase) {
        for (int i = 0; i < lowerCase.length(); i++) {
            if (i == word.length || (word[i] | ('a' - 'A')) != lowerCase.charAt(i)) {
                return false;
            }
        }
        return word.length <= NAME_BYTES_MAX;
    }

    /** Returns the most that the arguments take before {@link #grant} is called. */
    long keptBytesMax() {
        if (dropped) {
            return 0;
        } else if (inline != null) {
            return inline.length;
        } else if (announced >= 0) { // The command waits for memory.
            return bytes - announced;
        }
        return left > 0 || partial != null ? SMALL_BYTES_MAX : bytes;
    }

    /** Returns how many bytes of the current command are not decoded yet, at least. */
    int missingBytes() {
        long argumentBytes = partial == null ? 0 : (long) partial.length - filled + LINE_END_BYTES;
        return Math.clamp(skipped + argumentBytes + (long) left * EMPTY_ARGUMENT_BYTES, 0, Integer.MAX_VALUE);
    }

    /** The number of bytes of the current command that have arrived, at least. */
    long arrivedBytes() {
        return bytes - (partial == null ? 0 : partial.length - filled) - skipped;
    }

    /**
     * Returns whether the current command may be larger than one value: {@code MSET} and its variants, and the commands
     * that compare a string with an argument. Its name must have arrived.
     */
    boolean mayExceedValue() {
        if (dropped) {
            return droppedMayExceedValue;
        }
        return hasPrefix(lastName, "mset")
                || hasPrefix(lastName, "delifeq")
                || hasPrefix(lastName, "delex")
                || (lastName.length == 3
                        && hasPrefix(lastName, "set")
                        && Arrays.stream(arguments, Math.min(3, count), count).anyMatch(word -> hasPrefix(word, "if")));
    }

    /** Allows the current command to have so many bytes. */
    void grant(long newBytes) {
        granted = newBytes;
    }

    /** Discards the current command. It still has to be read, so that the next one can be. */
    void drop() {
        droppedMayExceedValue = mayExceedValue();
        dropped = true;
        partial = null;
        endInline();
        byte[] name = count == 0 || arguments[0].length > NAME_BYTES_MAX ? NO_NAME : arguments[0];
        forgetArguments();
        add(name);
    }

    /** Returns whether the current command was discarded. */
    boolean isDropped() {
        return dropped;
    }

    // ---- The complete command ----

    /** Returns the arguments of the complete command, the first of which is its name. They are not kept. */
    byte[][] take() {
        byte[][] all = Arrays.copyOf(arguments, count);
        forgetArguments();
        return all;
    }

    /** Returns whether a command has begun to arrive. */
    boolean hasBegun() {
        return begun;
    }
}
