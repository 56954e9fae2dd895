package dev.varve.transfer.json;

import dev.varve.client.Entry;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.text.SourceText;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;

/**
 * Reads what {@code etcdctl get -w json} prints: for each call an object whose {@code kvs} are the entries, in base64.
 * An empty value is left out there, as are all values with {@code --keys-only}.
 */
final class EtcdOutput {

    /** A tool that sorts the members, such as {@code jq -S}, puts the count first. */
    private static final List<String> BEGINS = List.of("{\"header\"", "{\"kvs\"", "{\"count\"");

    private static final int LOOK_BYTES = 1024;

    private boolean isInEntries;
    private long entries;
    private long total;
    private long withLease;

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
        if (!emptyValues && text.containsString("kvs") && !text.containsString("value")) {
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

    /** The next entry; null behind the last. */
    @Nullable
    Entry next(JsonParser parser) {
        for (JsonToken token = parser.nextToken(); token != null; token = parser.nextToken()) {
            if (token == JsonToken.START_OBJECT && isInEntries) {
                return entry(parser);
            }
            if (token == JsonToken.END_ARRAY) {
                isInEntries = false;
            } else if (token == JsonToken.PROPERTY_NAME) {
                String name = parser.currentName();
                JsonToken value = parser.nextToken();
                if (name.equals("kvs") && value == JsonToken.START_ARRAY) {
                    isInEntries = true;
                } else if (name.equals("count") && value == JsonToken.VALUE_NUMBER_INT) {
                    total += parser.getLongValue();
                } else {
                    parser.skipChildren();
                }
            }
        }
        return null;
    }

    private Entry entry(JsonParser parser) {
        byte[] key = new byte[0];
        byte[] value = new byte[0];
        while (parser.nextToken() == JsonToken.PROPERTY_NAME) {
            String name = parser.currentName();
            JsonToken token = parser.nextToken();
            switch (name) {
                case "key" -> key = parser.getBinaryValue();
                case "value" -> value = parser.getBinaryValue();
                case "lease" -> withLease += token == JsonToken.VALUE_NUMBER_INT && parser.getLongValue() != 0 ? 1 : 0;
                default -> parser.skipChildren();
            }
        }
        entries++;
        return new Entry(key, value);
    }

    /** Whether nothing is missing, as far as the output tells. */
    boolean isWhole() {
        return entries >= total;
    }

    List<Loss> losses() {
        String message = Wording.count(withLease, "key has", "keys have")
                + " a lease in etcd. Import does not keep leases, so such keys do not expire in Varve.";
        return withLease == 0 ? List.of() : List.of(new Loss(Loss.Kind.LEASES, message));
    }

    /** What the user should know at the end. */
    List<String> findings() {
        List<String> findings = new ArrayList<>();
        if (entries < total) {
            findings.add("This is only a part: " + entries + " of " + total + " keys. Repeat etcdctl without --limit.");
        }
        return findings;
    }
}
