package dev.varve.http.routes;

import dev.varve.service.ReadPool;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** Produces the body of an answer piece by piece, while the client receives it. Used by one thread at a time. */
public interface BodySource extends AutoCloseable {

    /**
     * Writes the next piece.
     *
     * @return true if the body is complete
     */
    boolean fill(ByteBuffer out);

    /**
     * The memory for a large value that is being written or comes next. The request holds it in addition to its initial
     * memory.
     */
    default long memoryBytes() {
        return 0;
    }

    /** Returns whether a large value comes next. {@link #fill} may then be called only when there is memory for it. */
    default boolean awaitsMemory() {
        return false;
    }

    /** The part of the read pool on which the next piece must be produced; null for any. */
    default @Nullable ReadPool pool() {
        return null;
    }

    /** How long the next piece must wait, to keep a rate. */
    default long delayNanos() {
        return 0;
    }

    /** The revision of the store that the body shows. Known as soon as the first piece has been written. */
    long revision();

    @Override
    void close();
}
