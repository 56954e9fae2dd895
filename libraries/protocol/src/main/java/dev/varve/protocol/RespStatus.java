package dev.varve.protocol;

import org.jspecify.annotations.Nullable;

/**
 * Where a node serves Redis clients: the answer of {@value Routes#RESP}.
 *
 * @param address the {@code host:port} that it advertises to them; null if it has no such port
 * @param incarnation that of the store, as in revisions. {@code INFO} shows it too, on each node of the cluster
 * @param libraries how many libraries of functions the store has; null if the node cannot tell
 */
public record RespStatus(
        @Nullable String address,
        String incarnation,
        @Nullable Long libraries) {

    /** The field of {@code INFO} that has the incarnation. */
    public static final String INFO_FIELD = "varve_incarnation";

    public String toJson() {
        return JsonWriter.line(json -> {
            json.text("address", address);
            json.text("incarnation", incarnation);
            json.number("libraries", libraries);
        });
    }

    public static RespStatus parse(String text) {
        JsonFields json = JsonFields.parse(text);
        return new RespStatus(json.optionalText("address"), json.text("incarnation"), json.optionalNumber("libraries"));
    }
}
