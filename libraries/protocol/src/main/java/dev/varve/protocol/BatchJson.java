package dev.varve.protocol;

import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;

/**
 * Parses the body of {@code POST /v1/batch}: conditions under {@code if}, and operations under {@code do}, such as
 * <code>{"if":[{"key":"a","exists":true}],"do":[{"put":{"key":"a","value":"1"}}]}</code>. Keys and values are text, or
 * base64 if the name of the member ends in 64. A name that is unknown or repeated is an error.
 */
public final class BatchJson {

    /** Receives conditions and operations in their order. May throw a {@link ProblemException} to reject one. */
    public interface Sink {
        /** The largest value that the sink takes. */
        default int valueBytesMax() {
            return 64 << 20;
        }

        /** The key must have this revision. */
        void ifRevision(byte[] key, String revision);

        /** The key must exist, or must not. */
        void ifExists(byte[] key, boolean exists);

        /** The key must have this value. */
        void ifValue(byte[] key, byte[] value);

        /** The key must be unchanged since this revision. */
        default void ifUnchanged(byte[] key, String revision) {
            throw unknown(Member.UNCHANGED_SINCE.text);
        }

        /** The keys of a range must be unchanged since this revision. It has a prefix or bounds, as one to delete. */
        default void ifUnchanged(
                byte @Nullable [] prefix, byte @Nullable [] start, byte @Nullable [] end, String revision) {
            throw unknown(Member.UNCHANGED_SINCE.text);
        }

        /** Sets the value of a key. */
        void put(byte[] key, byte[] value);

        /** Sets the value of a key that ends after a time. */
        void put(byte[] key, byte[] value, Duration timeToLive);

        /** Sets the value of a key, and keeps its deadline. */
        default void putKeepingDeadline(byte[] key, byte[] value) {
            throw unknown(ParameterText.KEEP);
        }

        /**
         * Changes the deadline of a key.
         *
         * @param timeToLive null to remove the deadline, unless one was {@linkplain #expires announced}
         */
        default void expire(byte[] key, @Nullable Duration timeToLive) {
            throw unknown("expire");
        }

        /** Announces the point in time at which the key of the next change expires. That has no time to live. */
        default void expires(Instant time) {
            throw unknown(Member.EXPIRES.text);
        }

        /** Announces a string of an item that {@link #putPart} or {@link #mergePart} will receive. */
        default void itemString(int bytes) {}

        /**
         * Stores a part of a collection; see {@link ItemsJson}.
         *
         * @param part 0 replaces the key, and later parts add to it
         */
        void putPart(byte[] key, String type, long part, List<List<byte[]>> items, @Nullable Duration timeToLive);

        /**
         * Adds those items of a part that a collection lacks.
         *
         * @param part 0 fails if a field of a hash has another value
         * @param timeToLive for a key that does not exist
         */
        void mergePart(byte[] key, String type, long part, List<List<byte[]>> items, @Nullable Duration timeToLive);

        /** Adds a number to a counter. */
        void increment(byte[] key, long by);

        /** Adds a number to a counter, which gets a time to live if this creates it. */
        default void increment(byte[] key, long by, Duration timeToLive) {
            throw unknown(Member.TTL.text);
        }

        /** Deletes a key. */
        void delete(byte[] key);

        /**
         * Deletes a range: the keys that begin with the prefix, or those between the bounds. Of these, each may be
         * missing, and then also the prefix.
         *
         * @param all true if the range need not have bounds
         */
        void deleteRange(byte @Nullable [] prefix, byte @Nullable [] start, byte @Nullable [] end, boolean all);
    }

    private static final String REMEDY = "Send an object such as"
            + " {\"if\":[{\"key\":\"a\",\"exists\":true}],\"do\":[{\"put\":{\"key\":\"a\",\"value\":\"1\"}},"
            + "{\"delete\":{\"key\":\"b\"}}]}; nothing was changed.";

    /** The members of a condition or an operation. */
    private enum Member {
        KEY,
        VALUE,
        TTL,
        EXPIRES,
        BY,
        REVISION,
        UNCHANGED_SINCE,
        EXISTS,
        PREFIX,
        START,
        END,
        ALL,
        TYPE,
        PART,
        ITEMS;

        private final String text = name().toLowerCase(Locale.ROOT).replace("_s", "S");

        boolean isBytes() {
            return switch (this) {
                case KEY, VALUE, PREFIX, START, END -> true;
                case TTL, EXPIRES, BY, REVISION, UNCHANGED_SINCE, EXISTS, ALL, TYPE, PART, ITEMS -> false;
            };
        }
    }

    /** What {@code ttl} may be besides a time. */
    private enum Deadline {
        KEEP,
        NONE
    }

    private final JsonParser parser;
    private final Sink sink;

    /** The members of the current object; their values are bytes, text, numbers, or true and false. */
    private final Map<Member, Object> members = new EnumMap<>(Member.class);

    /** The items of the current object, if it has that member. */
    private List<List<byte[]>> items = List.of();

    private BatchJson(JsonParser parser, Sink sink) {
        this.parser = parser;
        this.sink = sink;
    }

    /**
     * Parses a body. If this method throws, the sink may already have received some operations, none of which may be
     * carried out.
     *
     * @throws ProblemException if the body has another form
     */
    public static void parse(byte[] body, Sink sink) {
        JsonBody.parse(body, body.length, sink.valueBytesMax(), REMEDY, parser -> new BatchJson(parser, sink).parse());
    }

    private void parse() {
        expect(parser.nextToken() == JsonToken.START_OBJECT, "The body is not a JSON object.");
        boolean conditions = false;
        boolean operations = false;
        boolean isEmpty = true;
        while (parser.nextToken() == JsonToken.PROPERTY_NAME) {
            String name = parser.currentName();
            expect(
                    parser.nextToken() == JsonToken.START_ARRAY,
                    "\"" + ParameterText.shown(name) + "\" is not an array.");
            switch (name) {
                case "if" -> {
                    expect(!conditions, "The name \"if\" appears more than once.");
                    conditions = true;
                    while (parser.nextToken() != JsonToken.END_ARRAY) {
                        isEmpty = false;
                        condition();
                    }
                }
                case "do" -> {
                    expect(!operations, "The name \"do\" appears more than once.");
                    operations = true;
                    while (parser.nextToken() != JsonToken.END_ARRAY) {
                        isEmpty = false;
                        operation();
                    }
                }
                default -> throw unknown(name);
            }
        }
        expect(!isEmpty, "There is neither an operation in \"do\" nor a condition in \"if\".");
        expect(parser.nextToken() == null, "The body continues after the JSON object.");
    }

    private void condition() {
        members(
                "a condition",
                Member.KEY,
                Member.PREFIX,
                Member.START,
                Member.END,
                Member.REVISION,
                Member.UNCHANGED_SINCE,
                Member.EXISTS,
                Member.VALUE);
        Object revision = members.get(Member.REVISION);
        String since = (String) members.get(Member.UNCHANGED_SINCE);
        Object exists = members.get(Member.EXISTS);
        byte[] value = bytes(Member.VALUE);
        int demands = (revision == null ? 0 : 1)
                + (since == null ? 0 : 1)
                + (exists == null ? 0 : 1)
                + (value == null ? 0 : 1);
        expect(
                demands == 1,
                "A condition does not have exactly one of \"revision\", \"unchangedSince\", \"exists\" and \"value\".");
        if (members.containsKey(Member.PREFIX)
                || members.containsKey(Member.START)
                || members.containsKey(Member.END)) {
            expect(!members.containsKey(Member.KEY), "A condition has a key and also a range.");
            sink.ifUnchanged(
                    bytes(Member.PREFIX),
                    bytes(Member.START),
                    bytes(Member.END),
                    valid(since, "A condition on a range has no \"unchangedSince\"."));
            return;
        }
        byte[] key = required(Member.KEY, "a condition");
        if (since != null) {
            sink.ifUnchanged(key, since);
        } else if (revision != null) {
            sink.ifRevision(key, (String) revision);
        } else if (value != null) {
            sink.ifValue(key, value);
        } else {
            sink.ifExists(key, Boolean.TRUE.equals(exists));
        }
    }

    private void operation() {
        expect(parser.currentToken() == JsonToken.START_OBJECT, "An operation is not an object.");
        expect(parser.nextToken() == JsonToken.PROPERTY_NAME, "An operation is empty.");
        String name = parser.currentName();
        parser.nextToken();
        switch (name) {
            case "put" -> {
                members(
                        name,
                        Member.KEY,
                        Member.VALUE,
                        Member.TTL,
                        Member.EXPIRES,
                        Member.TYPE,
                        Member.PART,
                        Member.ITEMS);
                announceExpires();
                if (members.containsKey(Member.TYPE)
                        || members.containsKey(Member.PART)
                        || members.containsKey(Member.ITEMS)) {
                    putPart(required(Member.KEY, name), timeToLive());
                } else if (members.get(Member.TTL) == Deadline.KEEP) {
                    sink.putKeepingDeadline(required(Member.KEY, name), required(Member.VALUE, name));
                } else if (members.get(Member.TTL) instanceof Duration timeToLive) {
                    sink.put(required(Member.KEY, name), required(Member.VALUE, name), timeToLive);
                } else {
                    sink.put(required(Member.KEY, name), required(Member.VALUE, name));
                }
            }
            case "merge" -> {
                members(name, Member.KEY, Member.TTL, Member.EXPIRES, Member.TYPE, Member.PART, Member.ITEMS);
                announceExpires();
                expect(members.containsKey(Member.ITEMS), "There is no \"items\" in merge.");
                sink.mergePart(
                        required(Member.KEY, name),
                        valid((String) members.get(Member.TYPE), "There is no \"type\" in merge."),
                        (Long) members.getOrDefault(Member.PART, 0L),
                        items,
                        timeToLive());
            }
            case "increment" -> {
                members(name, Member.KEY, Member.BY, Member.TTL);
                long by = (Long) members.getOrDefault(Member.BY, 1L);
                Duration timeToLive = timeToLive();
                if (timeToLive != null) {
                    sink.increment(required(Member.KEY, name), by, timeToLive);
                } else {
                    sink.increment(required(Member.KEY, name), by);
                }
            }
            case "expire" -> {
                members(name, Member.KEY, Member.TTL, Member.EXPIRES);
                expect(
                        members.containsKey(Member.TTL) || members.containsKey(Member.EXPIRES),
                        "There is no \"ttl\" in expire. Give null to remove the expiry.");
                announceExpires();
                sink.expire(required(Member.KEY, name), timeToLive());
            }
            case "delete" -> {
                members(name, Member.KEY);
                sink.delete(required(Member.KEY, name));
            }
            case "deleteRange" -> {
                members(name, Member.PREFIX, Member.START, Member.END, Member.ALL);
                sink.deleteRange(
                        bytes(Member.PREFIX),
                        bytes(Member.START),
                        bytes(Member.END),
                        Boolean.TRUE.equals(members.get(Member.ALL)));
            }
            default -> throw unknown(name);
        }
        expect(parser.nextToken() == JsonToken.END_OBJECT, "An object in \"do\" has more than one operation.");
    }

    /** Returns the {@code ttl} of the current operation, or null if it has none. */
    private @Nullable Duration timeToLive() {
        expect(members.get(Member.TTL) != Deadline.KEEP, "Only the put of a value takes \"ttl\":\"keep\".");
        return members.get(Member.TTL) instanceof Duration time ? time : null;
    }

    private void announceExpires() {
        if (members.get(Member.EXPIRES) instanceof Instant time) {
            expect(
                    members.getOrDefault(Member.TTL, Deadline.NONE) == Deadline.NONE,
                    "An operation has both \"ttl\" and \"expires\".");
            sink.expires(time);
        }
    }

    private static @Nullable Instant pointInTime(String text) {
        try {
            Instant time = Instant.parse(text);
            return time.isAfter(Instant.EPOCH) ? time : null;
        } catch (DateTimeParseException e) {
            return null;
        }
    }

    private void putPart(byte[] key, @Nullable Duration timeToLive) {
        expect(!members.containsKey(Member.VALUE), "A put has a value, and also members of a collection.");
        expect(members.containsKey(Member.ITEMS), "There is no \"items\" in the put of a collection.");
        String type = valid((String) members.get(Member.TYPE), "There is no \"type\" in the put of a collection.");
        sink.putPart(key, type, (Long) members.getOrDefault(Member.PART, 0L), items, timeToLive);
    }

    // ---- The members of a condition or an operation ----

    /** Reads the members of the current object, which may only have these. */
    private void members(String what, Member... known) {
        expect(parser.currentToken() == JsonToken.START_OBJECT, "The value of " + what + " is not an object.");
        members.clear();
        while (parser.nextToken() == JsonToken.PROPERTY_NAME) {
            String name = parser.currentName();
            Member member = member(name, known);
            JsonToken token = parser.nextToken();
            Object value = value(member, name, token);
            expect(
                    members.put(member, value) == null,
                    "\"" + member.text + "\" appears more than once in " + what + ".");
        }
    }

    private Object value(Member member, String name, JsonToken token) {
        if (member == Member.TYPE || member == Member.PART || member == Member.ITEMS) {
            return ofCollection(member);
        }
        if (member == Member.EXISTS || member == Member.ALL) {
            expect(token.isBoolean(), "\"" + name + "\" is neither true nor false.");
            return token == JsonToken.VALUE_TRUE;
        }
        if (member == Member.TTL && token == JsonToken.VALUE_NULL) {
            return Deadline.NONE;
        }
        boolean isNumber = member == Member.BY && token.isNumeric();
        expect(token == JsonToken.VALUE_STRING || isNumber, "\"" + name + "\" is not a string.");
        if (member.isBytes()) {
            return JsonBody.bytes(parser, name, REMEDY);
        }
        String text = JsonBody.shortText(parser);
        return switch (member) {
            case TTL ->
                text.equals(ParameterText.KEEP)
                        ? Deadline.KEEP
                        : valid(
                                ParameterText.timeToLive(text),
                                "\"ttl\" is invalid. " + ParameterText.TIME_TO_LIVE_REMEDY);
            case EXPIRES ->
                valid(pointInTime(text), "\"expires\" is not a time after 1970, such as 2030-01-31T12:00:00Z.");
            case BY -> valid(ParameterText.number(text), "\"by\" is not a whole number of up to 64 bits.");
            default -> text;
        };
    }

    private Object ofCollection(Member member) {
        try {
            if (member == Member.ITEMS) {
                items = ItemsJson.items(parser, sink::itemString);
                return items;
            }
            return member == Member.TYPE ? ItemsJson.type(parser) : ItemsJson.count(parser, member.text);
        } catch (ItemsJson.MalformedException e) {
            throw malformed(e.getMessage() + ".");
        }
    }

    private static <T> T valid(@Nullable T parsed, String otherwise) {
        if (parsed == null) {
            throw malformed(otherwise);
        }
        return parsed;
    }

    private static Member member(String name, Member... known) {
        for (Member each : known) {
            if (name.startsWith(each.text)
                    && (name.length() == each.text.length()
                            || (each.isBytes() && name.length() == each.text.length() + 2 && name.endsWith("64")))) {
                return each;
            }
        }
        throw unknown(name);
    }

    private byte @Nullable [] bytes(Member member) {
        return (byte[]) members.get(member);
    }

    private byte[] required(Member member, String what) {
        byte[] bytes = bytes(member);
        if (bytes == null) {
            throw malformed("There is no \"" + member.text + "\" in " + what + ".");
        }
        if (member == Member.KEY && bytes.length == 0) {
            throw malformed("A key is empty, but has at least one byte.");
        }
        return bytes;
    }

    private static void expect(boolean holds, String otherwise) {
        if (!holds) {
            throw malformed(otherwise);
        }
    }

    private static ProblemException unknown(String name) {
        return malformed("The name \"" + ParameterText.shown(name) + "\" is unknown here.");
    }

    private static ProblemException malformed(String detail) {
        return new ProblemException(ErrorCode.MALFORMED_BODY, detail, REMEDY);
    }
}
