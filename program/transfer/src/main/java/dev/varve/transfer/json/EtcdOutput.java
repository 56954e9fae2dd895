package dev.varve.transfer.json;

import dev.varve.client.Entry;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.text.SourceText;
import java.io.IOException;
import java.io.InputStream;
import java.math.BigDecimal;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;

/**
 * Reads the answers of etcd to range requests, as {@code etcdctl get -w json} prints them, or as its HTTP port sends
 * them, with numbers in quotation marks. Each is an object whose {@code kvs} are the entries, in base64. An empty value
 * is left out there, as are all values with {@code --keys-only}. Anything else is refused, since it may hold keys.
 *
 * <p>The {@code count} of an answer includes the keys beyond its limit. So the next page has as many as were left.
 */
final class EtcdOutput {

    /** A tool that sorts the members, such as {@code jq -S}, puts the count first. */
    private static final List<String> BEGINS = List.of("{\"header\"", "{\"kvs\"", "{\"count\"", "{\"more\"");

    private static final int LOOK_BYTES = 1024;

    /** The answer that is being read; null between two. */
    private @Nullable Answer answer;

    /** The answer before it. */
    private Answer previous = new Answer();

    private long entries;
    private long withLease;

    /** The keys that answers before {@link #previous} have counted, and that no later page had. */
    private long missing;

    /** Whether an answer was cut off without a count of the rest. */
    private boolean lacksUncounted;

    private static final class Answer {
        final Set<String> members = new HashSet<>();
        boolean isInEntries;
        boolean hasMore;
        long count;
        long entries;
        byte[] firstKey = {};
        byte[] lastKey = {};

        long rest() {
            return Math.max(0, count - entries);
        }

        /** A page may begin with the last key of the page before. */
        boolean continues(Answer before) {
            int order = Arrays.compareUnsigned(firstKey, before.lastKey);
            return before.hasMore && order >= 0 && count == before.rest() + (order == 0 ? 1 : 0);
        }
    }

    /**
     * Returns a reader if the text has this form, else null.
     *
     * @param emptyValues whether the user has said that all values may be empty
     * @throws TransferException if the whole text has keys alone, which would replace values by empty ones
     */
    static @Nullable EtcdOutput of(SourceText text, boolean emptyValues) throws IOException {
        if (!begins(text.text())) {
            return null;
        }
        // No base64 has these lengths, so the two can only be names of members.
        if (!emptyValues && text.containsString("key") && !text.containsString("value")) {
            throw new TransferException(
                    text.name() + " has keys without values. Repeat etcdctl without --keys-only, or add"
                            + " --empty-values if all values are empty in etcd.");
        }
        return new EtcdOutput();
    }

    /** Reads no more than it needs, since a pipe may give no more for now. */
    private static boolean begins(InputStream text) throws IOException {
        text.mark(LOOK_BYTES);
        StringBuilder begin = new StringBuilder();
        for (int i = 0; i < LOOK_BYTES && BEGINS.stream().anyMatch(name -> name.startsWith(begin.toString())); i++) {
            int b = text.read();
            if (b < 0 || BEGINS.contains(begin.toString())) {
                break;
            }
            if (b > ' ') {
                begin.append((char) b);
            }
        }
        text.reset();
        return BEGINS.contains(begin.toString());
    }

    /**
     * Returns the next entry; null behind the last.
     *
     * @throws IllegalArgumentException if the text has something else. The message has no full stop
     */
    @Nullable
    Entry next(JsonParser parser) {
        for (JsonToken token = parser.nextToken(); token != null; token = parser.nextToken()) {
            if (answer == null) {
                require(token == JsonToken.START_OBJECT, "an answer of etcd is an object");
                answer = new Answer();
            } else if (answer.isInEntries && token == JsonToken.END_ARRAY) {
                answer.isInEntries = false;
            } else if (answer.isInEntries) {
                require(token == JsonToken.START_OBJECT, "an element of \"kvs\" is not an object");
                return entry(parser, answer);
            } else if (token == JsonToken.END_OBJECT) {
                missing += answer.continues(previous) ? 0 : previous.rest();
                lacksUncounted |= answer.hasMore && answer.rest() == 0;
                previous = answer;
                answer = null;
            } else {
                readMember(parser, answer);
            }
        }
        return null;
    }

    private static void readMember(JsonParser parser, Answer answer) {
        String name = name(parser, answer.members);
        JsonToken value = parser.currentToken();
        switch (name) {
            case "header" -> skipHeader(parser);
            case "count" -> answer.count = number(name, parser);
            case "kvs" -> {
                require(value == JsonToken.START_ARRAY, "\"kvs\" is not an array");
                answer.isInEntries = true;
            }
            case "more" -> {
                require(value.isBoolean(), "\"more\" is not true or false");
                answer.hasMore = value == JsonToken.VALUE_TRUE;
            }
            default -> throw unknown(name);
        }
    }

    /** The header names the member of etcd and its revision. A single number or text in it holds no keys. */
    private static void skipHeader(JsonParser parser) {
        require(parser.currentToken() == JsonToken.START_OBJECT, "\"header\" is not an object");
        while (parser.nextToken() == JsonToken.PROPERTY_NAME) {
            String name = parser.currentName();
            if (parser.nextToken().isStructStart()) {
                throw unknown(name);
            }
        }
    }

    private Entry entry(JsonParser parser, Answer of) {
        Set<String> members = new HashSet<>();
        byte[] key = {};
        byte[] value = {};
        while (parser.nextToken() == JsonToken.PROPERTY_NAME) {
            String name = name(parser, members);
            switch (name) {
                case "key" -> key = bytes(name, parser);
                case "value" -> value = bytes(name, parser);
                case "lease" -> withLease += number(name, parser) != 0 ? 1 : 0;
                case "create_revision", "mod_revision", "version" -> number(name, parser);
                default -> throw unknown(name);
            }
        }
        require(key.length > 0, "the key is missing");
        of.firstKey = of.entries++ == 0 ? key : of.firstKey;
        of.lastKey = key;
        entries++;
        return new Entry(key, value);
    }

    /** Returns the name of a member, and moves to its value. */
    private static String name(JsonParser parser, Set<String> earlier) {
        String name = parser.currentName();
        if (!earlier.add(name)) {
            throw new IllegalArgumentException("\"" + name + "\" is given twice");
        }
        parser.nextToken();
        return name;
    }

    private static byte[] bytes(String name, JsonParser parser) {
        if (parser.currentToken() != JsonToken.VALUE_STRING) {
            throw new IllegalArgumentException("\"" + name + "\" is not a string");
        }
        return parser.getBinaryValue();
    }

    private static long number(String name, JsonParser parser) {
        try {
            return new BigDecimal(parser.getString()).longValueExact(); // Some tools write 7.5e+18 for a lease.
        } catch (ArithmeticException | NumberFormatException e) {
            throw new IllegalArgumentException("\"" + name + "\" is not a whole number", e);
        }
    }

    private static IllegalArgumentException unknown(String name) {
        return new IllegalArgumentException("the answer of etcd to a range request has no \"" + name + "\" there");
    }

    private static void require(boolean holds, String otherwise) {
        if (!holds) {
            throw new IllegalArgumentException(otherwise);
        }
    }

    /** Whether nothing is missing, as far as the output tells. */
    boolean isWhole() {
        return missing + previous.rest() == 0 && !lacksUncounted;
    }

    List<Loss> losses() {
        String message = Wording.count(withLease, "key has", "keys have")
                + " a lease in etcd. Import does not keep leases, so such keys do not expire in Varve.";
        return withLease == 0 ? List.of() : List.of(new Loss(Loss.Kind.LEASES, message));
    }

    /** What the user should know at the end. */
    List<String> findings() {
        String total = lacksUncounted ? "more" : Long.toString(entries + missing + previous.rest());
        return isWhole()
                ? List.of()
                : List.of(
                        "This is only a part: " + entries + " of " + total + " keys. Repeat etcdctl without --limit.");
    }
}
