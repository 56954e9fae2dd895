package dev.varve.storage.manifest;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.ToLongFunction;

/**
 * An immutable list of files, and the edits that follow it. Only the edits are hashed, since a large store lists
 * thousands of files, and each flush edits them. Not thread-safe.
 */
final class EditedList<T> {

    private final List<T> begin;
    private final ToLongFunction<T> idOf;
    private final Map<Long, T> added = new LinkedHashMap<>();
    private final Set<Long> removed = new HashSet<>();

    EditedList(List<T> begin, ToLongFunction<T> idOf) {
        this.begin = begin;
        this.idOf = idOf;
    }

    /** Adds a file at the end, or in the place of the one with its id. */
    void add(T file) {
        added.put(idOf.applyAsLong(file), file);
    }

    void remove(long id) {
        added.remove(id);
        removed.add(id);
    }

    List<T> build() {
        if (added.isEmpty() && removed.isEmpty()) {
            return List.copyOf(begin);
        }
        Map<Long, T> last = new LinkedHashMap<>(added);
        List<T> files = new ArrayList<>(begin.size() + last.size());
        for (T file : begin) {
            Long id = idOf.applyAsLong(file);
            if (!removed.contains(id)) {
                T replacement = last.remove(id);
                files.add(replacement == null ? file : replacement);
            }
        }
        files.addAll(last.values());
        return List.copyOf(files);
    }
}
