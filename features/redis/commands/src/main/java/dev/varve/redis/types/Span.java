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

    /** Returns what a scan from one end visits from a suffix on. */
    Span startingAt(End end, byte[] suffix) {
        return end == End.FIRST ? new Span(suffix, to, filter) : new Span(from, ScoreKeys.successor(suffix), filter);
    }

    /** Returns what lies between one end and a part of this span. */
    Span beside(End end, Span part) {
        return end == End.FIRST ? new Span(from, part.from, filter) : new Span(part.to, to, filter);
    }
}
