package dev.varve.redisserver.resp;

import dev.varve.http.net.RequestMemory;
import dev.varve.sequencer.operations.Database;
import dev.varve.storage.memory.Allocator;

/** The memory of the command that a {@link CommandDecoder} reads, as far as its lengths are known. */
final class CommandSize {

    /** A command up to this size needs no call of {@link #grant}. */
    static final int SMALL_BYTES_MAX = 16 << 10;

    /** The memory for the objects that a command makes of each argument while it runs. */
    static final int OBJECT_BYTES = 192;

    /** The memory of an argument besides its bytes. */
    private static final int ARRAY_BYTES = 32;

    private final long chargedBytesMax;
    private boolean copiesKeys;
    private long bytesBeside;

    /** The number of arguments that the command has announced. */
    private int arguments;

    private boolean isScript;
    private long bytes;

    /** What the regions of large arguments take beyond their lengths. */
    private long paddingBytes;

    /** What copies of its arguments would take if they were all keys. */
    private long keyBytes;

    private long grantedBytes = SMALL_BYTES_MAX;

    /** @param chargedBytesMax see {@link RequestMemory#partBytes} */
    CommandSize(long chargedBytesMax) {
        this.chargedBytesMax = chargedBytesMax;
    }

    /** Says whether the next bytes belong to a {@link Database} with a prefix, for which commands copy their keys. */
    void setCopiesKeys(boolean copies) {
        copiesKeys = copies;
    }

    /** Says how much the connection's transaction needs beside the next command. */
    void setBytesBeside(long beside) {
        bytesBeside = beside;
    }

    /** Says whether the latest name of a command is that of a script, which makes a copy of its arguments. */
    void setScript(boolean script) {
        isScript = script;
    }

    /** Begins a command whose arguments follow one by one. */
    void begin(int count) {
        arguments = count;
        bytes = 0;
        paddingBytes = 0;
        keyBytes = 0;
        grantedBytes = SMALL_BYTES_MAX;
    }

    /** Begins a command in one line. */
    void beginInline(int words, int lineBytes) {
        begin(words);
        bytes = lineBytes + (long) words * ARRAY_BYTES;
    }

    void addArgument(int length) {
        bytes += ARRAY_BYTES;
        count(length, 1);
    }

    /** Takes back the bytes of an argument that is stored elsewhere. */
    void leaveOut(int length) {
        count(length, -1);
    }

    private void count(int length, long sign) {
        bytes += sign * length;
        paddingBytes += sign * (Allocator.sizeOf(length) - length);
        keyBytes += sign * Math.min(length, Database.COPIED_BYTES_MAX);
    }

    /** The size of the arguments. */
    long bytes() {
        return bytes;
    }

    /** The memory that the command needs until it is answered. */
    long memoryBytes() {
        return bytes + (long) arguments * OBJECT_BYTES;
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
        long all = withKeys + paddingBytes + (isScript ? bytes + paddingBytes : 0);
        return Math.max(own, Math.min(chargedBytesMax - bytesBeside, all));
    }

    /** Allows the command to be charged with so many bytes. */
    void grant(long newBytes) {
        grantedBytes = newBytes;
    }

    boolean exceedsGrant() {
        return chargedBytes() > grantedBytes;
    }
}
