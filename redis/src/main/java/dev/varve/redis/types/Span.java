package dev.varve.redis.types;

import org.jspecify.annotations.Nullable;

/**
 * The rows of a sorted set from one suffix (inclusive) to another (exclusive).
 *
 * @param filter names that a row must have as well; null if the suffixes say everything
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
record Span(byte[] from, byte[] to, Range.@Nullable Lexical filter) {

    /** Returns what remains after a scan from one end has reached a suffix. */
    Span behind(End end, byte[] suffix) {
        return end == End.FIRST ? new Span(ScoreKeys.successor(suffix), to, filter) : new Span(from, suffix, filter);
    }
}
