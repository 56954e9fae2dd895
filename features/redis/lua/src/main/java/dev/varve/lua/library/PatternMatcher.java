package dev.varve.lua.library;

import dev.varve.lua.Frame;
import dev.varve.lua.Meter;
import dev.varve.lua.Values;
import java.util.Arrays;

/**
 * Matches a pattern of Lua 5.1 by backtracking. That can take exponential time, so every attempt counts as work. As in
 * Lua, a malformed part of a pattern is an error only if the matching reaches it, and a zero byte ends the pattern.
 */
final class PatternMatcher {

    /** The limit for the recursion: each capture and each quantifier of a pattern adds a level. */
    private static final int DEPTH_MAX = 200;

    private static final int CAPTURES_MAX = 32;
    private static final int FAILED = -1;

    /** In place of the end of a capture: the capture is still open, or it is a position. */
    private static final int OPEN = -1;

    private static final int POSITION = -2;

    private final String text;
    private final String pattern;
    private final boolean anchored;
    private final Meter meter;

    /** The start and the end of each capture. */
    private int[] bounds = {};

    private int captures;
    private int start;
    private int end;

    /** @param allowsAnchor whether a first {@code ^} anchors the pattern, or stands for itself */
    PatternMatcher(String text, String pattern, boolean allowsAnchor, Meter meter) {
        this.text = text;
        this.pattern = Values.beforeZero(pattern, meter);
        this.anchored = allowsAnchor && pattern.startsWith("^");
        this.meter = meter;
    }

    boolean isAnchored() {
        return anchored;
    }

    /** Looks for the first match from an index on. An anchored pattern must match at that index. */
    boolean find(Frame frame, int from) {
        for (start = from; start <= (anchored ? from : text.length()); start++) {
            captures = 0;
            end = match(frame, start, anchored ? 1 : 0, 0);
            if (end != FAILED) {
                return true;
            }
        }
        return false;
    }

    // ---- The last match ----

    int start() {
        return start;
    }

    int end() {
        return end;
    }

    int captures() {
        return captures;
    }

    String matched() {
        return meter.substring(text, start, end);
    }

    /** Returns a capture, counted from 0: a string or a position. Without captures, the first is the whole match. */
    Object capture(Frame frame, int index) {
        if (index >= captures) {
            if (index > 0) {
                throw frame.error("invalid capture index");
            }
            return matched();
        }
        return switch (bounds[2 * index + 1]) {
            case OPEN -> throw frame.error("unfinished capture");
            case POSITION -> bounds[2 * index] + 1.0;
            default -> meter.substring(text, bounds[2 * index], bounds[2 * index + 1]);
        };
    }

    // ---- Matching ----

    /** Matches the pattern from an item on, at an index of the text. Returns the end of the match, or FAILED. */
    private int match(Frame frame, int from, int firstItem, int depth) {
        meter.nest(depth, DEPTH_MAX, "the captures and quantifiers of a pattern");
        int at = from;
        int item = firstItem;
        while (at != FAILED) {
            meter.spend(1);
            char c = patternAt(item);
            char next = patternAt(item + 1);
            if (c == 0) {
                return at;
            } else if (c == '(') {
                return open(frame, at, item, depth + 1);
            } else if (c == ')') {
                return close(frame, at, item, depth + 1);
            } else if (c == '$' && next == 0) {
                return at == text.length() ? at : FAILED;
            } else if (c == '%' && next == 'b') {
                at = balanced(frame, at, item + 2);
                item += 4;
            } else if (c == '%' && next == 'f') {
                int set = item + 2;
                if (patternAt(set) != '[') {
                    throw frame.error("missing '[' after '%f' in pattern");
                }
                item = endOfClass(frame, set);
                at = !isInSet(textAt(at - 1), set, item) && isInSet(textAt(at), set, item) ? at : FAILED;
            } else if (c == '%' && next >= '0' && next <= '9') {
                at = repeated(frame, at, next - '1');
                item += 2;
            } else {
                int after = endOfClass(frame, item);
                if ("?*+-".indexOf(patternAt(after)) >= 0) {
                    return quantified(frame, at, item, after, depth + 1);
                }
                at = accepts(at, item, after) ? at + 1 : FAILED;
                item = after;
            }
        }
        return FAILED;
    }

    /** Matches a class with the quantifier at {@code after}, and the rest of the pattern. */
    private int quantified(Frame frame, int from, int item, int after, int depth) {
        char quantifier = patternAt(after);
        int at = from;
        if (quantifier == '-') {
            int result = match(frame, at, after + 1, depth);
            while (result == FAILED && accepts(at, item, after)) {
                result = match(frame, ++at, after + 1, depth);
            }
            return result;
        }
        while ((quantifier != '?' || at == from) && accepts(at, item, after)) {
            meter.spend(++at % 8 == 0 ? 1 : 0);
        }
        int result = FAILED;
        for (; result == FAILED && at >= (quantifier == '+' ? from + 1 : from); at--) {
            result = match(frame, at, after + 1, depth);
        }
        return result;
    }

    private int open(Frame frame, int at, int item, int depth) {
        if (captures == CAPTURES_MAX) {
            throw frame.error("too many captures");
        } else if (2 * captures == bounds.length) {
            bounds = Arrays.copyOf(bounds, bounds.length + 8);
        }
        boolean isPosition = patternAt(item + 1) == ')';
        bounds[2 * captures] = at;
        bounds[2 * captures + 1] = isPosition ? POSITION : OPEN;
        captures++;
        int result = match(frame, at, item + (isPosition ? 2 : 1), depth);
        captures -= result == FAILED ? 1 : 0;
        return result;
    }

    private int close(Frame frame, int at, int item, int depth) {
        int index = captures - 1;
        while (index >= 0 && bounds[2 * index + 1] != OPEN) {
            index--;
        }
        if (index < 0) {
            throw frame.error("invalid pattern capture");
        }
        bounds[2 * index + 1] = at;
        int result = match(frame, at, item + 1, depth);
        bounds[2 * index + 1] = result == FAILED ? OPEN : at;
        return result;
    }

    /** Matches {@code %b} with the two characters at an index of the pattern. */
    private int balanced(Frame frame, int from, int pair) {
        if (pair + 1 >= pattern.length()) {
            throw frame.error("unbalanced pattern");
        } else if (textAt(from) != pattern.charAt(pair)) {
            return FAILED;
        }
        int at = from + 1;
        int open = 1;
        for (; open > 0 && at < text.length(); at++) {
            char c = text.charAt(at);
            open += c == pattern.charAt(pair + 1) ? -1 : c == pattern.charAt(pair) ? 1 : 0;
        }
        meter.scan(at - from);
        return open == 0 ? at : FAILED;
    }

    /** Matches the text of an earlier capture. */
    private int repeated(Frame frame, int at, int index) {
        if (index < 0 || index >= captures || bounds[2 * index + 1] == OPEN) {
            throw frame.error("invalid capture index");
        }
        int length = bounds[2 * index + 1] - bounds[2 * index];
        meter.copy(Math.max(0, length));
        return length >= 0 && text.regionMatches(at, text, bounds[2 * index], length) ? at + length : FAILED;
    }

    // ---- Classes of characters ----

    /** Returns the index behind the character, escape or set that begins at an index. */
    private int endOfClass(Frame frame, int item) {
        char c = pattern.charAt(item);
        if (c == '%' && item + 1 == pattern.length()) {
            throw frame.error("malformed pattern (ends with '%')");
        } else if (c != '[') {
            return item + (c == '%' ? 2 : 1);
        }
        int at = patternAt(item + 1) == '^' ? item + 2 : item + 1;
        do { // The first character is a member, even if it is a bracket.
            at += patternAt(at) == '%' ? 2 : 1;
        } while (at < pattern.length() && pattern.charAt(at) != ']');
        meter.scan(at - item);
        if (at >= pattern.length()) {
            throw frame.error("malformed pattern (missing ']')");
        }
        return at + 1;
    }

    /** Returns whether the text has a character at an index that belongs to a class. */
    private boolean accepts(int at, int item, int after) {
        if (at >= text.length()) {
            return false;
        }
        char c = text.charAt(at);
        return switch (pattern.charAt(item)) {
            case '.' -> true;
            case '%' -> isInClass(c, pattern.charAt(item + 1));
            case '[' -> isInSet(c, item, after);
            default -> pattern.charAt(item) == c;
        };
    }

    private boolean isInSet(char c, int set, int after) {
        meter.spend((after - set) / 8);
        boolean negated = pattern.charAt(set + 1) == '^';
        int bracket = after - 1;
        for (int at = negated ? set + 2 : set + 1; at < bracket; at++) {
            char member = pattern.charAt(at);
            boolean found = member == c;
            if (member == '%') {
                found = isInClass(c, pattern.charAt(++at));
            } else if (at + 2 < bracket && pattern.charAt(at + 1) == '-') {
                at += 2;
                found = member <= c && c <= pattern.charAt(at);
            }
            if (found) {
                return !negated;
            }
        }
        return negated;
    }

    /** Tests {@code %} and a character. A capital letter names the complement of a class. */
    private static boolean isInClass(char c, char name) {
        boolean isUpper = name >= 'A' && name <= 'Z';
        boolean letter = (c | 0x20) >= 'a' && (c | 0x20) <= 'z';
        boolean digit = c >= '0' && c <= '9';
        return switch (isUpper ? name | 0x20 : name) {
            case 'a' -> letter != isUpper;
            case 'c' -> (c < ' ' || c == 127) != isUpper;
            case 'd' -> digit != isUpper;
            case 'l' -> (letter && c >= 'a') != isUpper;
            case 'p' -> (c > ' ' && c < 127 && !letter && !digit) != isUpper;
            case 's' -> (c == ' ' || (c >= '\t' && c <= '\r')) != isUpper;
            case 'u' -> (letter && c < 'a') != isUpper;
            case 'w' -> (letter || digit) != isUpper;
            case 'x' -> (digit || (letter && (c | 0x20) <= 'f')) != isUpper;
            case 'z' -> (c == 0) != isUpper;
            default -> c == name;
        };
    }

    private char patternAt(int index) {
        return index < pattern.length() ? pattern.charAt(index) : 0;
    }

    private char textAt(int index) {
        return index >= 0 && index < text.length() ? text.charAt(index) : 0;
    }
}
