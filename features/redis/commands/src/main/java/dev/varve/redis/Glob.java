package dev.varve.redis;

import java.util.Arrays;

/**
 * A pattern for keys, as in Redis: {@code *} stands for any bytes, {@code ?} for one, {@code [a-z]} for one of a set,
 * and {@code \} takes away the meaning of the next character.
 */
public final class Glob {

    /** The time to match one key grows with the product of both lengths. */
    private static final int BYTES_MAX = 4 << 10;

    private final byte[] pattern;

    /** @throws CommandException if the pattern is too long */
    public Glob(byte[] pattern) {
        if (pattern.length > BYTES_MAX) {
            throw new CommandException("ERR the pattern has " + pattern.length + " bytes, the limit is " + BYTES_MAX
                    + ". Use a shorter one");
        }
        this.pattern = pattern;
    }

    /** Returns the beginning that all matching keys share. */
    public byte[] prefix() {
        int end = 0;
        while (end < pattern.length && "*?[\\".indexOf(pattern[end]) < 0) {
            end++;
        }
        return Arrays.copyOf(pattern, end);
    }

    /** Returns how many comparisons it can take to match a key. */
    long work(byte[] key) {
        return (long) pattern.length * key.length;
    }

    public boolean matches(byte[] key) {
        // Goes back only to the last star: what an earlier one matched can stay as it is.
        int at = 0;
        int next = 0;
        int star = -1;
        int starred = 0;
        while (next < key.length) {
            int end = at < pattern.length && pattern[at] != '*' ? matchOne(at, key[next]) : -1;
            if (at < pattern.length && pattern[at] == '*') {
                star = at++;
                starred = next;
            } else if (end >= 0) {
                at = end;
                next++;
            } else if (star >= 0) {
                at = star + 1;
                next = ++starred;
            } else {
                return false;
            }
        }
        while (at < pattern.length && pattern[at] == '*') {
            at++;
        }
        return at == pattern.length;
    }

    /** Returns the index behind the element at {@code at} if it matches one byte, else -1. */
    private int matchOne(int at, byte key) {
        return switch (pattern[at]) {
            case '?' -> at + 1;
            case '[' -> matchSet(at + 1, key & 0xff);
            case '\\' -> {
                int literal = at + 1 < pattern.length ? at + 1 : at;
                yield pattern[literal] == key ? literal + 1 : -1;
            }
            default -> pattern[at] == key ? at + 1 : -1;
        };
    }

    private int matchSet(int first, int key) {
        boolean negated = first < pattern.length && pattern[first] == '^';
        int at = negated ? first + 1 : first;
        boolean found = false;
        while (at < pattern.length && pattern[at] != ']') {
            if (pattern[at] == '\\' && at + 1 < pattern.length) {
                at++;
                found |= (pattern[at] & 0xff) == key;
            } else if (at + 2 < pattern.length && pattern[at + 1] == '-') {
                int from = pattern[at] & 0xff;
                int to = pattern[at + 2] & 0xff;
                found |= Math.min(from, to) <= key && key <= Math.max(from, to);
                at += 2;
            } else {
                found |= (pattern[at] & 0xff) == key;
            }
            at++;
        }
        return found == negated ? -1 : Math.min(at + 1, pattern.length);
    }
}
