package dev.varve.redisserver.resp;

import dev.varve.sequencer.operations.Numbers;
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
        /** A call of {@link CommandSize#grant} or {@link #drop}. */
        MEMORY,
        /** Perhaps a call of {@link #leaveValue}: the long value of a {@code SET} comes next. */
        LONG_VALUE,
        /** Nothing: a command is complete. */
        COMMAND
    }

    private static final int LINE_BYTES_MAX = 64 << 10;
    private static final int ARGUMENT_BYTES_MAX = 512 << 20;
    private static final int STRANGER_ARGUMENTS_MAX = 10;
    private static final int LINE_END_BYTES = 2;
    private static final int EMPTY_ARGUMENT_BYTES = "$0\r\n\r\n".length();
    private static final int SHORT_DIGITS_MAX = 7;

    private static final int NAME_BYTES_MAX = 32;
    private static final int ARGUMENTS_KEPT_MAX = 64;
    private static final byte[] NO_NAME = {};

    /** A longer value of a {@code SET} is reported before it is read. */
    private final int plainBytesMax;

    private final int stringBytesMax;
    private final CommandSize size;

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

    private boolean dropped;

    /** What {@link #mayExceedValue} returned before the command was dropped, and its options with it. */
    private boolean droppedMayExceedValue;

    /** The name of the previous command. Most clients repeat it, and it then needs no new array. */
    private byte[] lastName = NO_NAME;

    /** @param size follows the current command */
    CommandDecoder(int plainBytesMax, int stringBytesMax, CommandSize size) {
        this.size = size;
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
                if (size.exceedsGrant()) {
                    return State.MEMORY;
                }
                split(inline);
            } else if (announced >= 0) {
                if (!dropped && size.exceedsGrant()) {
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
                int words = InlineCommand.wordsMax(line);
                size.beginInline(words, line.length);
                begun = words > 0;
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
        size.begin(left);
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
        if (length > CommandSize.SMALL_BYTES_MAX && stranger) {
            throw new ProtocolException("unauthenticated bulk length");
        }
        announced = length;
        size.addArgument(length);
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
            size.setScript(hasPrefix(argument, "eval") || hasPrefix(argument, "fcall"));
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
        size.leaveOut(announced);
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

    CommandSize size() {
        return size;
    }

    private static boolean hasPrefix(byte[] word, String lowerCase) {
        for (int i = 0; i < lowerCase.length(); i++) {
            if (i == word.length || (word[i] | ('a' - 'A')) != lowerCase.charAt(i)) {
                return false;
            }
        }
        return word.length <= NAME_BYTES_MAX;
    }

    /** Returns the most that the arguments take before {@link CommandSize#grant} is called. */
    long keptBytesMax() {
        if (dropped) {
            return 0;
        } else if (inline != null) {
            return inline.length;
        } else if (announced >= 0) { // The command waits for memory.
            return size.bytes() - announced;
        }
        return left > 0 || partial != null ? CommandSize.SMALL_BYTES_MAX : size.bytes();
    }

    /** Returns how many bytes of the current command are not decoded yet, at least. */
    int missingBytes() {
        long argumentBytes = partial == null ? 0 : (long) partial.length - filled + LINE_END_BYTES;
        return Math.clamp(skipped + argumentBytes + (long) left * EMPTY_ARGUMENT_BYTES, 0, Integer.MAX_VALUE);
    }

    /** The number of bytes of the current command that have arrived, at least. */
    long arrivedBytes() {
        return size.bytes() - (partial == null ? 0 : partial.length - filled) - skipped;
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

    /** Returns whether the current command may need more memory than its size so far: for arguments, or a reply. */
    boolean mayGrow() {
        return left != 1
                || count == 0
                || hasPrefix(lastName, "get")
                || hasPrefix(lastName, "eval")
                || hasPrefix(lastName, "fcall");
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
