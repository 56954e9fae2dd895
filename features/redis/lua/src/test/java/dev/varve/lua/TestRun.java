package dev.varve.lua;

import dev.varve.lua.library.StandardLibrary;
import org.jspecify.annotations.Nullable;

/** Runs a text with the standard library, within a number of steps and of bytes. */
final class TestRun implements Supervisor {

    /** Thrown by the supervisor, and by the function {@code stop}. */
    static final class Stopped extends Error {
        private static final long serialVersionUID = 1L;

        Stopped(String reason) {
            super(reason);
        }
    }

    static final Globals GLOBALS = globals();

    long stepsMax = 10_000_000;
    long bytesMax = 16 << 20;
    long steps;
    boolean mayGoDeep = true;

    private static Globals globals() {
        LuaTable table = StandardLibrary.create();
        table.put("stop", Builtin.many(_ -> {
            throw new Stopped("stop");
        }));
        return new Globals(table);
    }

    @Nullable
    Object run(String text) {
        return Chunk.compile(text, "test", GLOBALS, new Meter(this)).run(new Meter(this), this);
    }

    @Override
    public void worked(long more) {
        steps += more;
        if (steps > stepsMax) {
            throw new Stopped("steps");
        }
    }

    @Override
    public long grant(long bytes) {
        if (bytes > bytesMax) {
            throw new Stopped("bytes");
        }
        return bytesMax;
    }

    @Override
    public long limitBytes() {
        return bytesMax;
    }

    @Override
    public void goesDeep() {
        if (!mayGoDeep) {
            throw new Stopped("deep");
        }
    }
}
