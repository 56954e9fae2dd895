package dev.varve.sequencer.operations;

import org.jspecify.annotations.Nullable;

/** The few objects that the operations on one view {@linkplain KeyView#shared share}, as a linked list. */
public record SharedObjects(Object first, @Nullable SharedObjects rest) {

    /** Returns the object of a type, or null. */
    public static <T> @Nullable T find(@Nullable SharedObjects objects, Class<T> type) {
        for (SharedObjects each = objects; each != null; each = each.rest) {
            if (type.isInstance(each.first)) {
                return type.cast(each.first);
            }
        }
        return null;
    }
}
