package dev.varve.redis;

import dev.varve.sequencer.operations.KeyView;
import dev.varve.storage.memory.Allocator;
import java.util.Comparator;
import java.util.List;
import java.util.function.ToIntFunction;

/** Tells the view what the commands on collections keep in memory, and what they compute. */
final class Costs {

    /** What an array, an object that refers to it, and its place in a list or map take besides the bytes. */
    private static final int OVERHEAD_BYTES = 96;

    /** Comparing or hashing so many bytes is one step. */
    private static final int STEP_BYTES = 512;

    private Costs() {}

    /** Counts an array that the command keeps until it ends, and returns it. */
    static byte[] keep(KeyView view, byte[] bytes) {
        view.hold(OVERHEAD_BYTES + (long) bytes.length);
        return bytes;
    }

    /** Frees an array that was {@linkplain #keep kept}. */
    static void drop(KeyView view, byte[] bytes) {
        view.hold(-OVERHEAD_BYTES - (long) bytes.length);
    }

    /** Counts one pass over so many bytes. */
    static void pass(KeyView view, long bytes) {
        view.spend((int) Math.min(Integer.MAX_VALUE / 2, 1 + bytes / STEP_BYTES));
    }

    /**
     * Sorts a list, and counts each comparison. Equal elements keep their order.
     *
     * @param bytes how many bytes of an element a comparison may read
     */
    static <T> void sort(KeyView view, List<T> list, Comparator<T> order, ToIntFunction<T> bytes) {
        list.sort((one, other) -> {
            pass(view, Math.min(bytes.applyAsInt(one), bytes.applyAsInt(other)));
            return order.compare(one, other);
        });
    }

    /** Charges a large copy of an argument, which is dropped soon. A run keeps the most that it has ever held. */
    static void beforeCopy(KeyView view, long bytes) {
        if (bytes >= Allocator.LARGE_BYTES) {
            view.hold(bytes);
            view.hold(-bytes);
        }
    }
}
