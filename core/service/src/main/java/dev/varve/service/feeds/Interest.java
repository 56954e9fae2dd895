package dev.varve.service.feeds;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import java.util.Arrays;
import java.util.NavigableSet;
import java.util.TreeSet;

/**
 * The part of a log that another node should send: the keys and channels with certain prefixes. It may accept more than
 * was asked for. Too many prefixes are shortened until few remain, so an interest stays small, and can grow only some
 * hundred times. Immutable.
 */
public final class Interest {

    static final int PREFIXES_MAX = 64;
    private static final int LENGTH_MAX = 128;

    /** The part of a write that a reader needs. Messages between nodes have the position of a kind in this list. */
    public enum Kind {
        /** The changes of keys, with their values. */
        CHANGES,
        /** The changes of keys, without values. */
        KEYS,
        /** Messages, events, and the deletes that stand for events. */
        MESSAGES
    }

    private final Kind kind;

    /** None of them begins with another one. */
    private final NavigableSet<byte[]> prefixes = new TreeSet<>(Arrays::compareUnsigned);

    private final int lengthMax;

    private Interest(Kind kind, int lengthMax) {
        this.kind = kind;
        this.lengthMax = lengthMax;
    }

    /** Returns an interest in no key. */
    public static Interest of(Kind kind) {
        return new Interest(kind, LENGTH_MAX);
    }

    public Kind kind() {
        return kind;
    }

    public boolean has(byte[] key) {
        byte[] below = prefixes.floor(key);
        return below != null && begins(key, below);
    }

    private static boolean begins(byte[] key, byte[] prefix) {
        return key.length >= prefix.length && Arrays.equals(key, 0, prefix.length, prefix, 0, prefix.length);
    }

    /** Returns an interest that also has the keys with a prefix. It is this one if that has them already. */
    public Interest with(byte[] prefix) {
        if (has(prefix)) {
            return this;
        }
        Interest wider = shortened(lengthMax);
        wider.add(prefix);
        while (wider.prefixes.size() > PREFIXES_MAX) {
            wider = wider.shortened(wider.lengthMax / 2);
        }
        return wider;
    }

    private Interest shortened(int length) {
        Interest shorter = new Interest(kind, length);
        prefixes.forEach(shorter::add);
        return shorter;
    }

    private void add(byte[] prefix) {
        byte[] kept = prefix.length > lengthMax ? Arrays.copyOf(prefix, lengthMax) : prefix;
        if (!has(kept)) {
            prefixes.tailSet(kept).removeIf(longer -> begins(longer, kept));
            prefixes.add(kept);
        }
    }

    @SuppressWarnings("EnumOrdinal") // The kinds say so.
    public void write(BodyWriter out) {
        out.u8(kind.ordinal()).u8(prefixes.size());
        prefixes.forEach(out::shortBytes);
    }

    public static Interest read(BodyReader in) {
        Interest interest = of(Kind.values()[in.u8()]);
        for (int left = in.u8(); left > 0; left--) {
            interest.add(in.shortBytes());
        }
        return interest;
    }
}
