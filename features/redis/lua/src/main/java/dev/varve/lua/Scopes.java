package dev.varve.lua;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The variables that are visible where the parser stands. It resolves each name to a slot, an upvalue or a global. */
final class Scopes {

    /** Lua's limits for one function. */
    private static final int LOCALS_MAX = 200;

    private static final int UPVALUES_MAX = 60;

    /** A declared variable. */
    private static final class Declared {
        final String name;
        final Definition owner;
        final int slot;

        /** The variable of the same name that this one hides. */
        final @Nullable Declared hidden;

        Declared(String name, Definition owner, @Nullable Declared hidden) {
            this.name = name;
            this.owner = owner;
            this.slot = owner.locals.size();
            this.hidden = hidden;
        }
    }

    /** A function that is being parsed. */
    private static final class Definition {
        final @Nullable Definition outer;
        final int line;
        final List<Declared> locals = new ArrayList<>();
        final Map<Declared, Integer> upvalues = new LinkedHashMap<>();
        Prototype.Varargs varargs = Prototype.Varargs.DROPPED;
        int parameters;
        int slots;
        int loops;

        Definition(@Nullable Definition outer, int line) {
            this.outer = outer;
            this.line = line;
        }
    }

    private final Lexer lexer;
    private final Globals globals;
    private final Map<String, Declared> visible = new HashMap<>();
    private Definition current = new Definition(null, 0);

    Scopes(Lexer lexer, Globals globals) {
        this.lexer = lexer;
        this.globals = globals;
        current.varargs = Prototype.Varargs.KEPT;
        current.slots = 1;
    }

    // ---- Functions ----

    void beginFunction(int line, List<String> parameters, boolean varargs) {
        current = new Definition(current, line);
        parameters.forEach(this::declare);
        current.parameters = parameters.size();
        if (varargs) {
            current.varargs = Prototype.Varargs.IN_TABLE;
            declare("arg");
        }
    }

    Prototype endFunction(Statement body) {
        endBlock(0);
        Definition ended = current;
        current = Objects.requireNonNullElse(ended.outer, ended);
        int[] captures = new int[ended.upvalues.size()];
        ended.upvalues.forEach((variable, index) ->
                captures[index] = variable.owner == current ? variable.slot : ~upvalue(current, variable));
        return new Prototype(ended.parameters, ended.varargs, ended.slots, captures, body);
    }

    /** Notes a use of {@code ...}. Returns whether the function has declared it. */
    boolean useVarargs() {
        if (current.varargs == Prototype.Varargs.DROPPED) {
            return false;
        }
        current.varargs = Prototype.Varargs.KEPT;
        return true;
    }

    // ---- Blocks ----

    /** Returns the slot of the next variable. Pass it to {@link #endBlock} to end the variables declared since. */
    int nextSlot() {
        return current.locals.size();
    }

    void endBlock(int firstSlot) {
        while (current.locals.size() > firstSlot) {
            Declared ended = current.locals.removeLast();
            if (ended.hidden == null) {
                visible.remove(ended.name);
            } else {
                visible.put(ended.name, ended.hidden);
            }
        }
    }

    /** Counts a loop that begins, by 1, or ends, by -1. */
    void countLoop(int change) {
        current.loops += change;
    }

    boolean isInLoop() {
        return current.loops > 0;
    }

    // ---- Variables ----

    void declare(String name) {
        if (current.locals.size() == LOCALS_MAX) {
            throw tooMany(current, LOCALS_MAX + " local variables");
        }
        Declared variable = new Declared(name, current, visible.get(name));
        visible.put(name, variable);
        current.locals.add(variable);
        current.slots = Math.max(current.slots, current.locals.size());
    }

    Variable resolve(String name) {
        Declared variable = visible.get(name);
        if (variable == null) {
            return new Variable.Global(lexer.lastLine, name, globals);
        }
        return variable.owner == current
                ? new Variable.Local(variable.slot, name)
                : new Variable.Upvalue(upvalue(current, variable), name);
    }

    private int upvalue(Definition function, Declared variable) {
        int index = function.upvalues.computeIfAbsent(variable, _ -> function.upvalues.size());
        if (index == UPVALUES_MAX) {
            throw tooMany(function, UPVALUES_MAX + " upvalues");
        }
        return index;
    }

    private SyntaxException tooMany(Definition function, String limit) {
        return lexer.error((function.outer == null ? "main function" : "function at line " + function.line)
                + " has more than " + limit);
    }
}
