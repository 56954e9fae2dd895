package dev.varve.lua;

import org.jspecify.annotations.Nullable;

/** A compiled script. It is immutable, and any number of threads may run it at once. */
public final class Chunk {

    /**
     * The stack that a thread needs for a run that {@linkplain Supervisor#goesDeep goes deep}. All limits of depth
     * together allow about a quarter of it. Any other run fits into the stack that a thread has by default.
     */
    public static final int STACK_BYTES = 4 << 20;

    final String name;
    final Globals globals;
    private final Closure main;

    private Chunk(String name, Globals globals, Prototype code) {
        this.name = name;
        this.globals = globals;
        this.main = new Closure(code, new Cell[0], true);
    }

    /**
     * Compiles a script, in a time that is linear in its length.
     *
     * @param text one character for each byte
     * @param name stands before the line in messages
     * @param meter counts the memory of the result
     * @throws SyntaxException if the text is not a program
     */
    public static Chunk compile(String text, String name, Globals globals, Meter meter) {
        return new Chunk(name, globals, new StatementParser(new Lexer(text, name, meter), globals).chunk());
    }

    /**
     * Runs the script, and returns its first result. Whatever a builtin function or the supervisor throws passes
     * through. The meter must {@linkplain Meter#keep keep} the values that the context has.
     *
     * @param context any state of the run that builtin functions need; see {@link Frame#context}
     * @throws LuaError if the script does not catch one
     * @throws DepthException if the script is nested too deeply
     */
    public @Nullable Object run(Meter meter, Object context) {
        return call(main, meter, context);
    }

    /** Calls a function that a {@linkplain #run run} with the same meter has created, and returns its first result. */
    public @Nullable Object call(LuaFunction function, Meter meter, Object context, Object... arguments) {
        Frame root = new Frame(this, meter, context);
        meter.stack = root.stack;
        try {
            return root.call(function, arguments);
        } finally {
            meter.stack = null;
        }
    }
}
