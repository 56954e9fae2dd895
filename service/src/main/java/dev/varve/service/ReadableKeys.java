package dev.varve.service;

import dev.varve.commands.users.Right;
import dev.varve.commands.users.User;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/** Iterates over the keys that a user may read, in order. Each call may wait for the disk. Not thread-safe. */
final class ReadableKeys implements Iterator<byte[]>, AutoCloseable {

    private final Reading reading;
    private final Iterator<byte[]> prefixes;
    private final byte @Nullable [] after;
    private @Nullable RangeEntries entries;
    private byte @Nullable [] next;

    /**
     * @param prefix the beginning of all keys
     * @param after only keys that follow this one; null for all
     */
    ReadableKeys(Reading reading, User user, byte[] prefix, byte @Nullable [] after) {
        this.reading = reading;
        this.prefixes = prefixes(user, prefix).iterator();
        this.after = after;
    }

    /** Returns the prefixes of the user's rights within another prefix, in order and without overlaps. */
    private static List<byte[]> prefixes(User user, byte[] within) {
        TreeSet<byte[]> all = new TreeSet<>(Arrays::compareUnsigned);
        for (Right right : user.rights()) {
            if (right.kind() == Right.Kind.MONITOR) {
                continue;
            }
            if (beginsWith(within, right.prefix())) {
                all.add(within);
            } else if (beginsWith(right.prefix(), within)) {
                all.add(right.prefix());
            }
        }
        List<byte[]> found = new ArrayList<>();
        for (byte[] prefix : all) {
            if (!user.disabled() && (found.isEmpty() || !beginsWith(prefix, found.getLast()))) {
                found.add(prefix);
            }
        }
        return found;
    }

    private static boolean beginsWith(byte[] key, byte[] prefix) {
        return key.length >= prefix.length && Arrays.equals(key, 0, prefix.length, prefix, 0, prefix.length);
    }

    @Override
    public boolean hasNext() {
        while (next == null) {
            if (entries != null && entries.next()) {
                next = entries.key();
            } else if (prefixes.hasNext()) {
                close();
                entries = new RangeEntries(
                        reading, RangeQuery.prefix(prefixes.next()).keysOnly().after(after));
            } else {
                return false;
            }
        }
        return true;
    }

    @Override
    public byte[] next() {
        byte[] key = hasNext() ? next : null;
        if (key == null) {
            throw new NoSuchElementException();
        }
        next = null;
        return key;
    }

    @Override
    public void close() {
        if (entries != null) {
            entries.close();
            entries = null;
        }
    }
}
