package dev.varve.storage.memory;

import java.util.function.Supplier;

/** Bytes that take memory only when they are asked for. So a reader can charge their length first. */
public interface LazyBytes extends Supplier<byte[]> {

    /** Returns the length of the array that {@link #get} creates. */
    int length();

    /** Returns the length of a supplier's bytes. It asks for them unless they are lazy. */
    static int lengthOf(Supplier<byte[]> bytes) {
        return bytes instanceof LazyBytes lazy ? lazy.length() : bytes.get().length;
    }
}
