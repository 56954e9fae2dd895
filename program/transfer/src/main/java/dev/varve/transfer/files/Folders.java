package dev.varve.transfer.files;

import dev.varve.client.Keys;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * Notices keys that cannot all be files: beside {@code app} there is no {@code app/db}, since {@code app} would have to
 * be a file and a directory. It is asked for all keys in ascending order, and the first one stays.
 */
final class Folders {

    /**
     * The keys that are files and could still begin a later key. Invariant: each one begins the next, since all keys
     * between {@code app} and {@code app/db} begin with {@code app}.
     */
    private final Deque<byte[]> files = new ArrayDeque<>();

    /** Why the key cannot be a file; null if it can, and is one now. */
    @Nullable
    String refusal(byte[] key) {
        while (!files.isEmpty() && !begins(files.getLast(), key)) {
            files.removeLast();
        }
        for (byte[] file : files) {
            if (key.length > file.length && key[file.length] == '/') {
                return "it needs a directory where the key " + Keys.show(file) + " is a file";
            }
        }
        files.addLast(key);
        return null;
    }

    private static boolean begins(byte[] file, byte[] key) {
        return key.length >= file.length && Arrays.equals(file, 0, file.length, key, 0, file.length);
    }
}
