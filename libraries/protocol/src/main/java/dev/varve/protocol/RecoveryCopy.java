package dev.varve.protocol;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The copy that a node keeps of its replica before a recovery. The answers of {@value Routes#SHARDS_RECOVER} and
 * {@value Routes#SHARDS_RESTORE} list them in the field {@code copies}.
 *
 * @param shard 0 for the root
 * @param path the directory on that node; null if the node cannot keep a copy
 * @param sizeBytes the space that the copy needs beside its hard links; 0 if it existed already
 * @param roomBytes the space that the node had for copies
 * @param warning why the node cannot keep a copy, or null
 */
public record RecoveryCopy(
        int shard,
        String node,
        @Nullable String path,
        long sizeBytes,
        long roomBytes,
        @Nullable String warning) {

    private static final String FIELD = "copies";

    /** Adds the field to a JSON object that has other fields. */
    public static String addTo(String object, List<RecoveryCopy> copies) {
        String added = JsonWriter.line(json -> json.objects(FIELD, copies, RecoveryCopy::write));
        return object.substring(0, object.lastIndexOf('}')) + "," + added.substring(1);
    }

    private void write(JsonWriter json) {
        json.number("shard", shard);
        json.text("node", node);
        json.text("path", path);
        json.number("sizeBytes", sizeBytes);
        json.number("roomBytes", roomBytes);
        json.text("warning", warning);
    }

    /** Reads the field of an answer. */
    public static List<RecoveryCopy> parseAll(String answer) {
        return JsonFields.parse(answer).objects(FIELD, RecoveryCopy::read);
    }

    private static RecoveryCopy read(JsonFields json) {
        return new RecoveryCopy(
                (int) json.number("shard"),
                json.text("node"),
                json.optionalText("path"),
                json.number("sizeBytes"),
                json.number("roomBytes"),
                json.optionalText("warning"));
    }
}
