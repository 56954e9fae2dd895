package dev.varve.redis.script;

import dev.varve.lua.Chunk;
import dev.varve.lua.Meter;
import dev.varve.lua.SyntaxException;
import dev.varve.redis.CommandException;
import dev.varve.sequencer.functions.Library;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The text of a script, with its flags and, once it is compiled, its code. Thread-safe. */
public final class Script {

    /** The length of a SHA-1 in hexadecimal digits. */
    public static final int NAME_LENGTH = 40;

    /** A script with its name and its entry in the cache, without its text and code. */
    private static final int BYTES = 512;

    static final int FIRST_LINE_BYTES_MAX = 4 << 10;

    /** The rows of libraries have the flags as bits, by their indexes here. */
    static final List<String> FLAGS =
            List.of("no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys");

    private final String name;
    private final byte[] text;

    /** The length of the line {@code #!lua}, or 0 if there is none. */
    private final int codeStart;

    private final boolean isLibrary;
    private final boolean noWrites;
    private volatile @Nullable Chunk chunk;
    private volatile long codeBytes;
    private volatile boolean loaded;
    private volatile boolean valid;

    /** @throws CommandException if the first line has wrong flags */
    Script(String name, byte[] text) {
        this(name, text, false);
    }

    private Script(String name, byte[] text, boolean isLibrary) {
        String line = firstLine(text);
        this.name = name;
        this.text = text;
        this.isLibrary = isLibrary;
        this.codeStart = line.length();
        this.noWrites = !isLibrary && !line.isEmpty() && forbidsWrites(line);
    }

    /** Returns the code of a library. Its name is longer than a SHA-1, so no command for scripts can reach it. */
    static Script of(Library library) {
        return new Script(library.digest(), library.code(), true);
    }

    /** The name of the code in the messages of Lua. */
    String chunkName() {
        return isLibrary ? "user_function" : "user_script";
    }

    /** Returns whether clients may call the script by its name. One of an aborted transaction is only cached. */
    public boolean isLoaded() {
        return loaded;
    }

    public void markLoaded() {
        loaded = true;
    }

    /** Returns whether other nodes may copy the script: it is loaded, and some node has compiled it. */
    public boolean isShared() {
        return loaded && valid;
    }

    void markValid() {
        valid = true;
    }

    /** Returns the SHA-1 of a text. */
    static String nameOf(byte[] text) {
        try {
            return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-1").digest(text));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java has SHA-1", e);
        }
    }

    private static String firstLine(byte[] text) {
        if (text.length < 2 || text[0] != '#' || text[1] != '!') {
            return "";
        }
        String start = new String(text, 0, Math.min(text.length, FIRST_LINE_BYTES_MAX), StandardCharsets.ISO_8859_1);
        if (start.indexOf('\n') < 0) {
            throw new CommandException("ERR Invalid script shebang");
        }
        return start.substring(0, start.indexOf('\n'));
    }

    private static boolean forbidsWrites(String line) {
        String[] words = line.strip().split("\\s+", -1);
        if (!words[0].equals("#!lua")) {
            throw new CommandException("ERR Unexpected engine in script shebang: " + words[0]);
        }
        boolean noWrites = false;
        for (int i = 1; i < words.length; i++) {
            if (!words[i].startsWith("flags=")) {
                throw new CommandException("ERR Unknown lua shebang option: " + words[i]);
            }
            String flags = words[i].substring("flags=".length());
            for (String flag : flags.isEmpty() ? new String[0] : flags.split(",", -1)) {
                if (!FLAGS.contains(flag)) {
                    throw new CommandException("ERR Unexpected flag in script shebang: " + flag);
                }
                noWrites |= flag.equals("no-writes");
            }
        }
        return noWrites;
    }

    /** The SHA-1 of the text, in small letters. */
    public String name() {
        return name;
    }

    /** The text. Nobody may modify the array. */
    public byte[] text() {
        return text;
    }

    /** Returns whether the first line has the flag {@code no-writes}. */
    boolean noWrites() {
        return noWrites;
    }

    /** Returns whether the first line declares flags, and leaves out {@code no-writes}. */
    boolean declaresWrites() {
        return codeStart > 0 && !noWrites;
    }

    /** Returns the code, or null if the script is not compiled yet. */
    @Nullable
    Chunk chunk() {
        return chunk;
    }

    /** Frees the code, which only the cache counts. A call that still waits compiles the script again. */
    void dropCode() {
        chunk = null;
    }

    long sizeBytes() {
        return sizeBytes(text.length) + codeBytes;
    }

    /** Returns the size of a script that is not compiled. */
    static long sizeBytes(int textBytes) {
        return (long) BYTES + textBytes;
    }

    /**
     * Compiles the script. Two threads may do so at once.
     *
     * @param bytesMax the limit for the text and the code together
     * @throws CommandException if the script has a syntax error, or is too large
     */
    Chunk compile(Meter meter, long bytesMax) {
        meter.allocateString(text.length);
        String source = new String(text, codeStart, text.length - codeStart, StandardCharsets.ISO_8859_1);
        long before = meter.allocatedBytes();
        Chunk code;
        try {
            code = Chunk.compile(
                    source, chunkName(), isLibrary ? ScriptGlobals.OF_LIBRARIES : ScriptGlobals.ALL, meter);
        } catch (SyntaxException e) {
            throw new CommandException(
                    (isLibrary ? "ERR Error compiling function: " : "ERR Error compiling script (new function): ")
                            + ReplyConversion.line(String.valueOf(e.getMessage()), meter));
        }
        long bytes = meter.allocatedBytes() - before;
        if (BYTES + text.length + bytes > bytesMax) {
            throw new CommandException("ERR the compiled script needs " + (BYTES + text.length + bytes)
                    + " bytes, the limit is " + bytesMax + ". Pass data as arguments, or split the script");
        }
        codeBytes = bytes;
        chunk = code;
        markValid();
        return code;
    }
}
