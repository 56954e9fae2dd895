package dev.varve.http.metrics;

import dev.varve.storage.io.FileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/**
 * Finds the files that the shards of a node share by hard links after a split or merge. A link keeps the name of its
 * file. So does a copy from another node, so the file system decides.
 */
final class LinkedFiles {

    private final FileSystem files;
    private final Map<Path, Path> firstByName = new HashMap<>();
    private final Set<Object> identities = new HashSet<>();

    LinkedFiles(FileSystem files) {
        this.files = files;
    }

    /** Adds the files of a store, and returns the size of those that an earlier store has too. */
    long add(Map<Path, Long> sizes) {
        long sharedBytes = 0;
        for (Map.Entry<Path, Long> file : sizes.entrySet()) {
            Path first = firstByName.putIfAbsent(file.getKey().getFileName(), file.getKey());
            if (first != null) {
                isKnown(first);
                sharedBytes += isKnown(file.getKey()) ? file.getValue() : 0;
            }
        }
        return sharedBytes;
    }

    /** Records a file, and returns whether it was recorded before under any name. */
    private boolean isKnown(Path file) {
        try {
            return !identities.add(files.identity(file));
        } catch (IOException e) {
            return false; // Its store has just deleted it.
        }
    }
}
