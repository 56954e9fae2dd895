package dev.varve.redis;

import dev.varve.sequencer.operations.KeyView;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * What a command gathers in a scan: because its reply begins with their number, or because a scan must not change its
 * rows. The elements count against the memory of the command until they are drained.
 */
final class Gathered<T> {

    /** An estimate of the objects around the bytes of an element. */
    private static final int OVERHEAD_BYTES = 128;

    private final KeyView view;
    private final List<T> elements = new ArrayList<>();
    private long heldBytes;

    /** The memory of the largest element so far, and its index. */
    private long largestBytes;

    private int largest = -1;

    Gathered(KeyView view) {
        this.view = view;
    }

    void add(T element, long sizeBytes) {
        view.spend(1);
        view.hold(sizeBytes + OVERHEAD_BYTES);
        heldBytes += sizeBytes + OVERHEAD_BYTES;
        if (sizeBytes > largestBytes) {
            largestBytes = sizeBytes;
            largest = elements.size();
        }
        elements.add(element);
    }

    /** Sorts the elements by the unsigned bytes of their names. */
    void sortBy(Function<T, byte[]> name) {
        T heaviest = largest < 0 ? null : elements.get(largest);
        Costs.sort(view, elements, Comparator.comparing(name, Arrays::compareUnsigned), it -> name.apply(it).length);
        largest = elements.indexOf(heaviest);
    }

    int size() {
        return elements.size();
    }

    /**
     * Passes on all elements, and frees them. The largest one stops counting when its turn comes. Otherwise a reply
     * could not have an element of the largest size. The view still counts that as the row that was read.
     */
    void drain(Consumer<T> action) {
        for (int i = 0; i < elements.size(); i++) {
            if (i == largest) {
                view.hold(-largestBytes);
                heldBytes -= largestBytes;
            }
            action.accept(elements.get(i));
        }
        largestBytes = 0;
        largest = -1;
        elements.clear();
        view.hold(-heldBytes);
        heldBytes = 0;
    }

    /** Writes an array with one reply for each element, and frees them. */
    void reply(ReplyWriter out, Consumer<T> writer) {
        out.array(elements.size());
        drain(writer);
    }
}
