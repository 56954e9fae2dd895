package dev.varve.redis;

/** Replies that list names, each with or without a value. RESP2 has one flat array, and RESP3 one for each pair. */
final class Pairs {

    private Pairs() {}

    /** Begins the reply for so many names. */
    static void begin(ReplyWriter out, long count, boolean withValues) {
        out.array(length(withValues && !out.isVersion3() ? 2 * count : count));
    }

    /** Writes a name. If it has a value, the caller writes that next. */
    static void name(ReplyWriter out, byte[] name, boolean withValues) {
        if (withValues && out.isVersion3()) {
            out.array(2);
        }
        out.bulk(name);
    }

    /** Returns the length of an array or map in a reply, if a reply can be so long. */
    static int length(long count) {
        if (count < 0 || count > Integer.MAX_VALUE / 2) {
            throw new CommandException("ERR the reply would have more than " + Integer.MAX_VALUE / 2
                    + " elements. Ask for fewer at a time");
        }
        return (int) count;
    }
}
