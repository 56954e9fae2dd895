package dev.varve.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.util.Random;
import java.util.zip.CRC32;

/** A client that sends a long value piece by piece, in one of the ways that lead to an upload. */
final class Uploader implements AutoCloseable {

    static final int PIECE_BYTES = 256 << 10;
    static final int PIECE_ROWS = 32;
    static final int PLAIN_BYTES_MAX = 64 << 10;
    static final int STRING_BYTES_MAX = 64 << 20;
    static final String OK = "OK";

    enum Way {
        PUT,
        PUT_WITHOUT_LENGTH,
        SET
    }

    private final Way way;
    private final RawClient client;
    private final String value;
    private int sentBytes;

    /** Sends all that comes before the value. */
    Uploader(VarveServer server, Way way, String key, String value) throws IOException {
        this.way = way;
        this.value = value;
        this.client = new RawClient(way == Way.SET ? requireNonNull(server.respAddress()) : server.httpAddress());
        client.send(
                switch (way) {
                    case PUT -> RawClient.head("PUT /v1/key?key=" + key, "Content-Length: " + value.length() + "\r\n");
                    case PUT_WITHOUT_LENGTH -> RawClient.head("PUT /put?key=" + key, "Transfer-Encoding: chunked\r\n");
                    case SET ->
                        "*3\r\n$3\r\nSET\r\n$" + key.length() + "\r\n" + key + "\r\n$" + value.length() + "\r\n";
                });
    }

    /** Lets a server upload values above {@link #PLAIN_BYTES_MAX}. */
    static ServerOptions.Builder limits(ServerOptions.Builder options) {
        return options.store(StoreOptions.defaults()
                        .withMaxValueBytes(PLAIN_BYTES_MAX)
                        .withMaxBatchBytes(1 << 20)
                        .withSegmentBytes(4 << 20))
                .maxStringBytes(STRING_BYTES_MAX);
    }

    /** Returns an environment whose heap gives transfers this much memory. */
    static Environment withTransferBytes(Environment usual, long bytes) {
        return new Environment(usual.files(), usual.ticker(), usual.wallClock(), usual.random(), 16 * bytes);
    }

    /** Returns random bytes, one in each character. */
    static String value(int length) {
        byte[] bytes = new byte[length];
        new Random(length).nextBytes(bytes);
        return new String(bytes, ISO_8859_1);
    }

    /** Sends a whole value, and returns what {@link #finish} does. */
    static String put(VarveServer server, Way way, String key, String value) throws IOException {
        try (Uploader uploader = new Uploader(server, way, key, value)) {
            return uploader.finish();
        }
    }

    /** Sends the value up to the end of this many pieces. */
    void sendPieces(int count) throws IOException {
        sendUpTo(count * PIECE_BYTES);
    }

    private void sendUpTo(int end) throws IOException {
        String part = value.substring(sentBytes, end);
        boolean isChunk = way == Way.PUT_WITHOUT_LENGTH && !part.isEmpty();
        client.send(isChunk ? Integer.toHexString(part.length()) + "\r\n" + part + "\r\n" : part);
        sentBytes = end;
    }

    /** Sends the rest, and returns the {@link #answer}. */
    String finish() throws IOException {
        sendUpTo(value.length());
        client.send(way == Way.SET ? "\r\n" : way == Way.PUT ? "" : "0\r\n\r\n");
        return answer();
    }

    /** Returns {@link #OK}, or the error in one line. */
    String answer() throws IOException {
        if (way == Way.SET) {
            return client.line().replace("+OK", OK);
        }
        RawClient.Answer answer = client.answer();
        return answer.status() < 300
                ? OK
                : answer.status() + " " + answer.text().strip();
    }

    /** Returns a short text that differs for different values. */
    static String summary(String value) {
        CRC32 checksum = new CRC32();
        checksum.update(value.getBytes(ISO_8859_1));
        return value.length() < 20 ? value : value.length() + " bytes with the checksum " + checksum.getValue();
    }

    /** Returns the {@link #summary} of a key's value, which is empty if the key is absent. */
    static String stored(VarveServer server, String key) throws IOException {
        try (RawClient reader = new RawClient(requireNonNull(server.respAddress()))) {
            StringBuilder found = new StringBuilder();
            for (int length = PLAIN_BYTES_MAX; length == PLAIN_BYTES_MAX; ) {
                int last = found.length() + PLAIN_BYTES_MAX - 1;
                String line = reader.send("GETRANGE " + key + " " + found.length() + " " + last + "\r\n")
                        .line();
                assertThat(line).startsWith("$");
                length = Integer.parseInt(line.substring(1));
                found.append(new String(reader.input().readNBytes(length + 2), 0, length, ISO_8859_1));
            }
            return summary(found.toString());
        }
    }

    /** Counts the rows of a key in all generations. */
    static int rows(Store store, String key) {
        byte[] prefix = RowKeys.prefix(key.getBytes(ISO_8859_1));
        byte[] end = requireNonNull(KeyRange.prefix(prefix).end());
        int count = 0;
        try (StoredCursor rows = store.reader().newest().rows(prefix, end, Order.ASCENDING, false)) {
            while (rows.next()) {
                count++;
            }
        }
        return count;
    }

    /** Waits until a key on a server without shards has exactly this many rows. */
    static void awaitRows(VarveServer server, String key, int count) {
        HttpCluster.until(
                key + " has " + count + " rows",
                () -> rows(server.served().replica().store(), key) == count);
    }

    @Override
    public void close() throws IOException {
        client.close();
    }
}
