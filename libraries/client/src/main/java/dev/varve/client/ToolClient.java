package dev.varve.client;

import dev.varve.protocol.QueryParameters;
import java.io.InputStream;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * The calls that only Varve's own command line needs, on the connections of a {@link VarveClient}. Any release may
 * change them.
 *
 * @hidden
 */
@SuppressWarnings("InvalidBlockTag") // Javadoc takes @hidden on types.
public final class ToolClient {

    private static final String STALE = "stale";

    private final VarveClient client;
    private final Transport transport;

    private ToolClient(VarveClient client) {
        this.client = client;
        this.transport = client.transport();
    }

    /** Returns the calls of a client. They end when it is closed. */
    public static ToolClient of(VarveClient client) {
        return new ToolClient(client);
    }

    // ---- Ranges ----

    /**
     * Like {@link VarveClient#entries}, but on the data that the server itself has. This also works while no majority
     * of a cluster can be reached, but the newest writes may be missing.
     */
    public RangeReader staleEntries(RangeQuery range) {
        return client.entries(range, STALE);
    }

    /** Like {@link VarveClient#entriesWithTypes}, on the same data as {@link #staleEntries}. */
    public RangeReader staleEntriesWithTypes(RangeQuery range) {
        return client.entriesWith(QueryParameters.TYPES, range, STALE);
    }

    /** Like {@link VarveClient#entriesWithItems}, on the same data as {@link #staleEntries}. */
    public RangeReader staleEntriesWithItems(RangeQuery range) {
        return client.entriesWith(QueryParameters.ITEMS, range, STALE);
    }

    /**
     * Like {@link VarveClient#entriesWithTypes}, but it leaves out the keys that the user may not read, where that
     * method is refused.
     */
    public RangeReader readableEntriesWithTypes(RangeQuery range) {
        return readable(QueryParameters.TYPES, range);
    }

    /** Like {@link VarveClient#entriesWithItems}, with only the keys that {@link #readableEntriesWithTypes} has. */
    public RangeReader readableEntriesWithItems(RangeQuery range) {
        return readable(QueryParameters.ITEMS, range);
    }

    private RangeReader readable(String parameter, RangeQuery range) {
        return client.range(
                VarveClient.target(parameter, range).with(QueryParameters.READABLE_ONLY, "true"), range.keysOnly());
    }

    // ---- Other routes ----

    /**
     * Opens a response that consists of lines, such as that of {@code /v1/watch}, which has no end. Close the reader.
     *
     * @param path the path and query
     */
    public LineReader lines(String path) {
        return new LineReader(download(path));
    }

    /**
     * Reads the body of a {@code GET} as it arrives, such as a file of a backup. The stream fails if the response ends
     * early, or pauses for longer than the request timeout. Close it, or its connection stays busy.
     *
     * @param path the path and query
     */
    public InputStream download(String path) {
        return transport.send(Call.get(path), BodyHandlers.ofInputStream()).body();
    }

    /**
     * A text page for people and monitoring, such as {@code /readyz} or {@code /metrics}.
     *
     * @param status the HTTP status, successful or not
     * @param text the body
     */
    public record Page(int status, String text) {}

    /** Fetches a page from the first server that answers. */
    public Page page(String path) {
        HttpResponse<byte[]> response = transport.page(Call.get(path));
        return new Page(response.statusCode(), new String(response.body(), StandardCharsets.UTF_8));
    }

    /**
     * Changes the cluster, for example with {@code DELETE /v1/cluster/members?id=n3}.
     *
     * @param target the path and query
     */
    public void change(String method, String target) {
        transport.send(Call.change(method, target, null), BodyHandlers.ofByteArray());
    }

    /** The {@code tag} of a document that does not exist yet. */
    public static final String ABSENT = "*";

    /**
     * A JSON document, such as a user.
     *
     * @param text the document; empty after its deletion
     * @param tag identifies this state of the document, or null
     */
    public record Document(String text, @Nullable String tag) {}

    /**
     * Fetches or changes a JSON document, for example with {@code PUT /v1/users/ann}.
     *
     * @param target the path and query
     * @param tag refuses the change (412) if the document has another state, or exists although the tag is
     *     {@link #ABSENT}; null for no condition
     * @param json the new document, or null for none
     */
    public Document document(String method, String target, @Nullable String tag, @Nullable String json) {
        Call call = method.equals("GET")
                ? Call.get(target)
                : Call.change(method, target, json == null ? null : json.getBytes(StandardCharsets.UTF_8));
        Transport.Answer<String> answer = transport.send(
                call.with(ABSENT.equals(tag) ? "If-None-Match" : "If-Match", tag),
                BodyHandlers.ofString(StandardCharsets.UTF_8));
        return new Document(answer.body(), answer.header("ETag"));
    }
}
