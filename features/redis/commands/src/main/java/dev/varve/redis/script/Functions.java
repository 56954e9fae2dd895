package dev.varve.redis.script;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.Plan;
import dev.varve.sequencer.functions.Libraries;
import dev.varve.sequencer.functions.Library;
import dev.varve.sequencer.functions.LibraryChange;
import dev.varve.sequencer.operations.Numbers;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/** Plans the calls of functions on one node, and the inspection of new libraries. Thread-safe. */
public final class Functions {

    static final String NOT_FOUND = "ERR Function not found";

    private final Scripts scripts;
    private volatile Supplier<Libraries> libraries = () -> Libraries.unknown("the node is starting; try again");

    Functions(Scripts scripts) {
        this.scripts = scripts;
    }

    public void setLibraries(Supplier<Libraries> ofNode) {
        libraries = ofNode;
    }

    Libraries libraries() {
        return libraries.get();
    }

    /** Returns the names of a function's flags. */
    public static List<String> flags(Library.Function function) {
        return IntStream.range(0, Script.FLAGS.size())
                .filter(bit -> (function.flags() >> bit & 1) != 0)
                .mapToObj(Script.FLAGS::get)
                .toList();
    }

    /** Returns whether a function has the flag {@code no-writes}. */
    static boolean onlyReads(Library.Function function) {
        return (function.flags() & 1) != 0;
    }

    /**
     * Plans {@code FCALL function numkeys key ... argument ...}.
     *
     * @param readOnly whether the command is {@code FCALL_RO}
     */
    public Plan call(Arguments arguments, boolean readOnly, boolean version3) {
        boolean isName = arguments.bytes(1).length <= Registry.NAME_LENGTH_MAX;
        Libraries.Found known = isName ? libraries().find(arguments.text(1)) : null;
        if (!isName) {
            throw new CommandException(NOT_FOUND);
        } else if (Numbers.parse(arguments.bytes(2)) == null) {
            throw new CommandException("ERR Bad number of keys provided");
        }
        int flags = (version3 ? LuaCall.VERSION_3 : 0)
                | (readOnly ? FunctionCall.ASKS_READ_ONLY : 0)
                | (readOnly || (known != null && onlyReads(known.function())) ? LuaCall.READ_ONLY : 0);
        return Plan.encoded(call(arguments.bytes(1), arguments.from(2), flags));
    }

    private FunctionCall call(byte[] text, Arguments arguments, int flags) {
        return new FunctionCall(scripts, text, arguments, flags, (int) scripts.timeLimitMillis(), null);
    }

    /**
     * Returns the read that runs the code of a library. Its result is for {@link #inspected}.
     *
     * @throws CommandException if the first line is wrong, or the code is too long
     */
    public Operation inspection(byte[] code) {
        nameOf(code);
        if (code.length > Libraries.BYTES_MAX) {
            throw new CommandException("ERR " + LibraryChange.tooLarge(code.length));
        }
        return call(code, Scripts.NO_KEYS, LuaCall.LOAD_ONLY | LuaCall.READ_ONLY);
    }

    /** Returns the library that an inspection has found, or throws its error. */
    public static Library inspected(byte[] code, Result result) {
        byte[] value = Objects.requireNonNull(result.value());
        if (value[0] != FunctionCall.LIBRARY) {
            throw new CommandException(new String(value, 1, value.length - "-\r\n".length(), UTF_8));
        }
        return new Library(
                nameOf(code),
                code,
                Library.decode(Arrays.copyOfRange(value, 1, value.length)).functions());
    }

    /** Returns the name in the first line, {@code #!lua name=NAME}. */
    private static String nameOf(byte[] code) {
        String start = new String(code, 0, Math.min(code.length, Script.FIRST_LINE_BYTES_MAX), ISO_8859_1);
        if (!start.startsWith("#!")) {
            throw new CommandException("ERR Missing library metadata");
        } else if (start.indexOf('\n') < 0) {
            throw new CommandException("ERR Invalid library metadata");
        }
        String[] words = start.substring(0, start.indexOf('\n')).strip().split("\\s+", -1);
        String name = null;
        for (int i = 1; i < words.length; i++) {
            if (!words[i].toLowerCase(Locale.ROOT).startsWith("name=")) {
                throw new CommandException("ERR Invalid metadata value given: " + words[i]);
            } else if (name != null) {
                throw new CommandException("ERR Invalid metadata value, name argument was given multiple times");
            }
            name = words[i].substring("name=".length()).replaceFirst("^([\"'])(.*)\\1$", "$2");
        }
        if (name == null) {
            throw new CommandException("ERR Library name was not given");
        }
        String refusal = Registry.refusalOf(name);
        if (refusal != null) {
            throw new CommandException("ERR " + refusal);
        } else if (!words[0].equalsIgnoreCase("#!lua")) {
            throw new CommandException("ERR Engine '" + words[0].substring(2) + "' not found");
        }
        return name;
    }
}
