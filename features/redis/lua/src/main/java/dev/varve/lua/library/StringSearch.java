package dev.varve.lua.library;

import dev.varve.lua.Builtin;
import dev.varve.lua.Frame;
import dev.varve.lua.LuaFunction;
import dev.varve.lua.LuaTable;
import dev.varve.lua.Meter;
import dev.varve.lua.TextBuilder;
import dev.varve.lua.Values;

/** The functions of the library {@code string} that take a pattern. */
final class StringSearch {

    /** The state of {@code gmatch}, with its matcher. */
    private static final int ITERATOR_BYTES = 256;

    private StringSearch() {}

    /** {@code string.find}, which also returns the positions, or {@code string.match}. */
    static void find(Frame frame, boolean withPositions) {
        String text = frame.string(1);
        String pattern = frame.string(2);
        int from = Math.clamp(StringLibrary.position(frame.integer(3, 1), text) - 1, 0, text.length());
        if (withPositions && (Values.isTrue(frame.get(4)) || isPlain(pattern, frame.meter()))) {
            int start = indexOf(text, pattern, from, frame.meter());
            if (start >= 0) {
                frame.add(start + 1);
                frame.add(start + pattern.length());
            } else {
                frame.add(null);
            }
            return;
        }
        PatternMatcher matcher = new PatternMatcher(text, pattern, true, frame.meter());
        if (!matcher.find(frame, from)) {
            frame.add(null);
            return;
        } else if (withPositions) {
            frame.add(matcher.start() + 1);
            frame.add(matcher.end());
        }
        addCaptures(frame, matcher, !withPositions);
    }

    private static boolean isPlain(String pattern, Meter meter) {
        meter.scan(pattern.length());
        for (int i = 0; i < pattern.length() && pattern.charAt(i) != 0; i++) {
            if ("^$*+?.([%-".indexOf(pattern.charAt(i)) >= 0) {
                return false;
            }
        }
        return true;
    }

    /** Searches like {@link String#indexOf(String, int)}, which could take quadratic time without counting it. */
    private static int indexOf(String text, String part, int from, Meter meter) {
        if (part.isEmpty()) {
            return from;
        }
        for (int at = from; at <= text.length() - part.length(); at++) {
            int candidate = text.indexOf(part.charAt(0), at);
            meter.copy((candidate < 0 ? text.length() : candidate) - at);
            if (candidate < 0) {
                break;
            }
            meter.spend(1);
            meter.copy(part.length());
            if (text.startsWith(part, candidate)) {
                return candidate;
            }
            at = candidate;
        }
        return -1;
    }

    /** @param orMatch whether a pattern without captures gives the whole match */
    private static void addCaptures(Frame frame, PatternMatcher matcher, boolean orMatch) {
        for (int i = 0; i < Math.max(matcher.captures(), orMatch ? 1 : 0); i++) {
            frame.add(matcher.capture(frame, i));
        }
    }

    /** {@code string.gmatch}. */
    static Builtin matches(Frame creator) {
        creator.meter().allocate(ITERATOR_BYTES);
        String text = creator.string(1);
        String pattern = creator.string(2);
        PatternMatcher matcher = new PatternMatcher(text, pattern, false, creator.meter());
        int[] from = {0};
        Builtin iterator = Builtin.many(frame -> {
            if (matcher.find(frame, from[0])) {
                from[0] = Math.max(matcher.end(), matcher.start() + 1);
                addCaptures(frame, matcher, true);
            }
        });
        return iterator.holding(ITERATOR_BYTES, text, pattern);
    }

    /** {@code string.gsub}. */
    static void replace(Frame frame) {
        String text = frame.string(1);
        PatternMatcher matcher = new PatternMatcher(text, frame.string(2), true, frame.meter());
        int countMax = (int) frame.integer(4, text.length() + 1L);
        String template = Values.string(frame.get(3), frame.meter());
        if (template == null && !(frame.get(3) instanceof LuaFunction || frame.get(3) instanceof LuaTable)) {
            throw frame.badArgument(3, "string/function/table expected");
        }
        TextBuilder result = new TextBuilder(frame.meter());
        int count = 0;
        int copied = 0;
        int from = 0;
        while (count < (matcher.isAnchored() ? Math.min(1, countMax) : countMax) && matcher.find(frame, from)) {
            result.append(text, copied, matcher.start());
            if (template == null) {
                result.append(computed(frame, matcher));
            } else {
                expand(frame, matcher, template, result);
            }
            frame.needsOnly(result.bytes());
            count++;
            copied = matcher.end();
            from = Math.max(copied, matcher.start() + 1);
        }
        frame.add(count == 0 ? text : result.append(text, copied, text.length()).build());
        frame.add(count);
    }

    private static void expand(Frame frame, PatternMatcher matcher, String template, TextBuilder result) {
        frame.meter().scan(template.length());
        for (int i = 0; i < template.length(); i++) {
            char c = template.charAt(i);
            if (c != '%') {
                result.appendByte(c);
                continue;
            }
            char escaped = ++i < template.length() ? template.charAt(i) : 0;
            if (escaped == '0') {
                result.append(matcher.matched());
            } else if (escaped >= '1' && escaped <= '9') {
                result.append(StandardLibrary.text(matcher.capture(frame, escaped - '1'), frame.meter()));
            } else {
                result.appendByte(escaped);
            }
        }
    }

    /** Returns the replacement that a table or a function gives. */
    private static String computed(Frame frame, PatternMatcher matcher) {
        Object value;
        if (frame.get(3) instanceof LuaTable table) {
            value = frame.index(table, matcher.capture(frame, 0));
        } else {
            Object[] captures = new Object[Math.max(1, matcher.captures())];
            for (int i = 0; i < captures.length; i++) {
                captures[i] = matcher.capture(frame, i);
            }
            value = frame.call(frame.get(3), captures);
        }
        String replacement = Values.isTrue(value) ? Values.string(value, frame.meter()) : matcher.matched();
        if (replacement == null) {
            throw frame.error("invalid replacement value (a " + Values.type(value) + ")");
        }
        return replacement;
    }
}
