import static dev.varve.systemtests.RedisContents.call;
import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.varve.systemtests.RedisConnection;
import java.io.IOException;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Writes the chunked strings and unfinished uploads of {@link WriteStores050}. It computes the expected values itself.
 * The archives get this further list:
 *
 * <pre>
 * chunked   key of a chunked string, and the number of its revision
 * </pre>
 */
final class LongStrings050 {

    /** Exceeds the value limit of the servers, and ends within a chunk. */
    static final int UPLOAD_BYTES = 600_001;

    private static final int CHUNK_BYTES = 8 << 10;

    private final WriteStores040 servers;
    private final Map<String, StringBuilder> values = new TreeMap<>();

    /** Keeps the connections open until the servers are killed. */
    private final List<Socket> unfinished = new ArrayList<>();

    LongStrings050(WriteStores040 servers) {
        this.servers = servers;
    }

    /** Writes strings with dense, sparse and missing chunks, and one whose chunks a plain put has left behind. */
    void write(String prefix) throws Exception {
        try (RedisConnection redis = servers.connect(0)) {
            edit(redis, prefix + "dense", 0, text(60_000));
            edit(redis, prefix + "dense", 60_000, text(9_000));
            edit(redis, prefix + "sparse", 200_000, "end");
            edit(redis, prefix + "sparse", 5_000, "x");
            call(redis, "COPY", prefix + "sparse", prefix + "copy");
            values.put(prefix + "copy", new StringBuilder(values.get(prefix + "sparse")));
            call(redis, "COPY", prefix + "sparse", prefix + "replaced");
        }
        put(prefix + "replaced", "plain");
        list();
    }

    void upload(String key, int length) throws Exception {
        put(key, text(length));
        values.put(key, new StringBuilder(text(length)));
        list();
    }

    /** Changes each string so far, across the boundary of two chunks. */
    void editAll(String text) throws Exception {
        try (RedisConnection redis = servers.connect(0)) {
            for (String key : values.keySet()) {
                edit(redis, key, 2 * CHUNK_BYTES - 2, text);
            }
        }
        list();
    }

    /** Sends half of a value for each key. A server waits 15 seconds for more, so the kill must come sooner. */
    void beginUploads(String... keys) throws Exception {
        String login = servers.admin.isEmpty() ? "" : "Authorization: Bearer " + servers.admin + "\r\n";
        for (String key : keys) {
            Socket socket = new Socket("127.0.0.1", servers.port);
            unfinished.add(socket);
            String head = "PUT /v1/key?key=%s HTTP/1.1\r\nHost: 127.0.0.1\r\n%sContent-Length: %d\r\n\r\n"
                    .formatted(key, login, 2 * UPLOAD_BYTES);
            socket.getOutputStream().write((head + "?".repeat(UPLOAD_BYTES)).getBytes(US_ASCII));
        }
        Thread.sleep(1000); // No answer says that a piece is stored. The tests look for the pieces.
    }

    private void edit(RedisConnection redis, String key, int offset, String text) throws IOException {
        call(redis, "SETRANGE", key, Integer.toString(offset), text);
        StringBuilder value = values.computeIfAbsent(key, _ -> new StringBuilder());
        value.setLength(Math.max(value.length(), offset));
        value.replace(offset, offset + text.length(), text);
    }

    private void put(String key, String value) throws Exception {
        servers.expect(204, servers.admin, "PUT", "/v1/key?key=" + key, value);
        servers.stored(key, value);
    }

    private void list() throws Exception {
        servers.lists.clear("chunked");
        for (var value : values.entrySet()) {
            String tag = servers.send(0, servers.admin, "", "HEAD", "/v1/key?key=" + value.getKey(), "")
                    .headers()
                    .firstValue("ETag")
                    .orElseThrow();
            servers.lists.add("chunked", value.getKey() + " " + tag.replaceAll(".*-|\"", ""));
            servers.stored(value.getKey(), value.getValue().toString());
        }
    }

    private static String text(int length) {
        return new String(StoreArchive.value(length, length), US_ASCII);
    }
}
