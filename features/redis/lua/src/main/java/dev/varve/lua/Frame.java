package dev.varve.lua;

import org.jspecify.annotations.Nullable;

/**
 * One call of a function. A {@link Builtin} reads its arguments here, counted from 1, adds its results, and creates its
 * errors. A run has one frame for each level of calls, and reuses it.
 */
public final class Frame {

    /** The limit for calls and the heights of their trees together. Each unit needs up to 400 bytes of stack. */
    public static final int DEPTH_MAX = 2000;

    /** The most arguments and results that a builtin function may have together, as in Lua. */
    private static final int VALUES_MAX = 8000;

    /** The work of throwing an exception and catching it again. */
    private static final int ERROR_STEPS = 50;

    final Chunk chunk;
    final Meter meter;
    final ValueStack stack;
    private final Object context;
    private final @Nullable Frame caller;
    private @Nullable Frame callee;
    private int depth;

    /** The running function; null if it is written in Java. */
    @Nullable
    Closure closure;

    /** The slot of the first local variable, or of a builtin function's first argument. */
    int base;

    /** The number of values of {@code ...}, or of a builtin function's arguments. */
    int count;

    /** The number of functions that this call has replaced by tail calls. */
    int tailCalls;

    /** The {@link Meter#builtinBytes} when this call of a builtin function began. */
    long outerBytes;

    /** The node that last called a function or failed. */
    @Nullable
    Node site;

    Frame(Chunk chunk, Meter meter, Object context) {
        this.chunk = chunk;
        this.meter = meter;
        this.stack = new ValueStack(meter);
        this.context = context;
        this.caller = null;
    }

    private Frame(Frame caller) {
        this.chunk = caller.chunk;
        this.meter = caller.meter;
        this.stack = caller.stack;
        this.context = caller.context;
        this.caller = caller;
    }

    /** Returns the frame for a call from this one. */
    Frame enter(int height) {
        meter.nest(depth + height, DEPTH_MAX, "calls, blocks and expressions");
        if (callee == null) {
            callee = new Frame(this);
        }
        callee.depth = depth + height;
        return callee;
    }

    /**
     * Tells the meter how much of its own allocations this builtin function still needs. A function that creates
     * garbage in a loop calls this in each round.
     */
    public void needsOnly(long bytes) {
        meter.builtinBytes = outerBytes + bytes;
    }

    public Meter meter() {
        return meter;
    }

    /** Returns the context that was passed to {@link Chunk#run}. */
    public Object context() {
        return context;
    }

    /** Returns whether a statement of Lua has called this builtin function, so that nothing reads its results. */
    public boolean dropsResults() {
        return caller != null
                && caller.closure != null
                && caller.site instanceof FunctionCall call
                && call.dropsResults;
    }

    // ---- Arguments ----

    /** Returns the number of arguments. */
    public int count() {
        return count;
    }

    /** Returns an argument, or nil if it is missing. */
    public @Nullable Object get(int argument) {
        return argument <= count ? stack.slots[base + argument - 1] : null;
    }

    /** Returns an argument that may be nil, but not missing. */
    public @Nullable Object any(int argument) {
        if (argument > count) {
            throw badArgument(argument, "value expected");
        }
        return get(argument);
    }

    public String string(int argument) {
        String text = Values.string(get(argument), meter);
        if (text == null) {
            throw wrongType(argument, "string");
        }
        return text;
    }

    public double number(int argument) {
        Double number = Values.number(get(argument), meter);
        if (number == null) {
            throw wrongType(argument, "number");
        }
        return number;
    }

    /** Returns a number without its fraction. */
    public long integer(int argument) {
        return Values.truncate(number(argument));
    }

    /** Returns a number without its fraction, or a default for nil. */
    public long integer(int argument, long otherwise) {
        return get(argument) == null ? otherwise : integer(argument);
    }

    public LuaTable table(int argument) {
        if (get(argument) instanceof LuaTable table) {
            return table;
        }
        throw wrongType(argument, "table");
    }

    public LuaFunction function(int argument) {
        if (get(argument) instanceof LuaFunction function) {
            return function;
        }
        throw wrongType(argument, "function");
    }

    /** Returns the index of the word that an argument is. */
    public int option(int argument, String... words) {
        String given = string(argument);
        for (int i = 0; i < words.length; i++) {
            if (words[i].equals(given)) {
                return i;
            }
        }
        throw badArgument(argument, "invalid option '" + given + "'");
    }

    // ---- Results ----

    /** Adds a result. */
    public void add(@Nullable Object value) {
        stack.push(value);
    }

    public void add(double number) {
        stack.push(number);
    }

    /** Replaces the first result. */
    public void setFirstResult(@Nullable Object value) {
        stack.slots[base + count] = value;
    }

    /** Returns whether Lua would allow so many more results. */
    public boolean hasRoomFor(long results) {
        return results <= VALUES_MAX - (stack.top - base);
    }

    // ---- Operations ----

    /** Calls a function, and returns its first result. */
    public @Nullable Object call(@Nullable Object function, @Nullable Object... arguments) {
        int start = stack.top;
        int pinned = stack.pinned;
        for (Object argument : arguments) {
            stack.push(argument);
            stack.pin(argument); // The function may overwrite its parameters.
        }
        Operations.callable(this, function, null, start).call(this, start);
        stack.pinned = pinned;
        return stack.popFrom(start);
    }

    /**
     * Calls a function with the arguments of this call from one on, and adds true and its results.
     *
     * @return the error that the function has raised, or null. Nothing is added after an error
     */
    public @Nullable LuaError tryCall(@Nullable Object function, int firstArgument) {
        int start = stack.top;
        int pinned = stack.pinned;
        try {
            stack.push(true);
            stack.pushCopies(base + firstArgument - 1, count - firstArgument + 1);
            Operations.callable(this, function, null, start + 1).call(this, start + 1);
            return null;
        } catch (LuaError e) {
            unwind(start, pinned);
            return e;
        }
    }

    /** Calls a function with one argument. Returns its first result, or another value if it raises an error. */
    public @Nullable Object callOrElse(@Nullable Object function, @Nullable Object argument, Object otherwise) {
        int start = stack.top;
        int pinned = stack.pinned;
        try {
            return call(function, argument);
        } catch (LuaError e) {
            unwind(start, pinned);
            return otherwise;
        }
    }

    /** Drops all that the calls have held which an error has ended. */
    private void unwind(int top, int pinned) {
        stack.top = top;
        stack.pinned = pinned;
        meter.inBuiltin = true;
        needsOnly(0);
        for (Frame ended = callee; ended != null && ended.depth > 0; ended = ended.callee) {
            ended.closure = null;
            ended.depth = 0; // So the next error need not pass the frames that no call has used since.
        }
    }

    /** Returns {@code object[key]}, with metamethods. */
    public @Nullable Object index(@Nullable Object object, @Nullable Object key) {
        return Operations.index(this, object, key, null);
    }

    /** Returns {@code left < right}, with metamethods. */
    public boolean isLess(@Nullable Object left, @Nullable Object right) {
        return Operations.isOrdered(this, left, right, false);
    }

    /** Sets a key without metamethods. Raises an error for a read-only table, and for the keys nil and NaN. */
    public void rawSet(LuaTable table, @Nullable Object key, @Nullable Object value) {
        requireWritable(table);
        if (key == null || (key instanceof Double number && number.isNaN())) {
            throw failure(key == null ? "table index is nil" : "table index is NaN");
        }
        table.put(key, value);
    }

    public void requireWritable(LuaTable table) {
        if (table.isFrozen()) {
            throw failure("Attempt to modify a readonly table");
        }
    }

    /** Returns the metatable of any value, or null. */
    public @Nullable LuaTable metatable(@Nullable Object value) {
        return value instanceof LuaTable table
                ? table.metatable()
                : value instanceof String ? chunk.globals.stringMetatable : null;
    }

    /** Returns a field of the metatable of a value, or nil. */
    public @Nullable Object metamethod(@Nullable Object value, String event) {
        LuaTable metatable = metatable(value);
        return metatable == null ? null : metatable.get(event);
    }

    // ---- Errors ----

    /** Returns an error with any value. */
    public LuaError raise(@Nullable Object value) {
        Frame frame = this;
        while (frame.closure == null && frame.caller != null) {
            frame = frame.caller;
        }
        meter.spend(ERROR_STEPS + depth);
        return new LuaError(value, frame.line());
    }

    /** Returns the error of a builtin function. The message begins with the position of the call. */
    public LuaError error(String message) {
        return error(1, message);
    }

    /** Returns an error whose message begins with the position of a level: 0 is this call, and 1 its caller. */
    public LuaError error(int level, String message) {
        Frame frame = this;
        long left = level;
        while (left > 0 && frame != null) {
            left -= 1L + frame.tailCalls;
            frame = frame.caller;
        }
        String position =
                left == 0 && frame != null && frame.closure != null ? chunk.name + ":" + frame.line() + ": " : "";
        meter.allocateString((long) position.length() + message.length());
        return raise(position + message);
    }

    /** Returns the error of an operation. Its message has a position only in a function of the script. */
    public LuaError failure(String message) {
        return error(0, message);
    }

    public LuaError badArgument(int argument, String reason) {
        Node call = caller == null || caller.closure == null ? null : caller.site;
        Name name = call == null ? null : call.callee();
        int shown = name != null && name.kind().equals(Name.METHOD) ? argument - 1 : argument;
        String function = name == null ? "?" : name.text();
        return shown == 0 && argument == 1
                ? error("calling '" + function + "' on bad self (" + reason + ")")
                : error("bad argument #" + shown + " to '" + function + "' (" + reason + ")");
    }

    public LuaError wrongType(int argument, String expected) {
        String found = argument > count ? "no value" : Values.type(get(argument));
        return badArgument(argument, expected + " expected, got " + found);
    }

    private int line() {
        return site == null ? 0 : site.line;
    }
}
