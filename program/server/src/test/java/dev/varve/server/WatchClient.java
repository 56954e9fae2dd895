package dev.varve.server;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.server.RawClient.Answer;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** A client that reads the lines of a watch. */
final class WatchClient implements AutoCloseable {

    /** A watch that is idle has a heartbeat now and then, so the time-out of the connection ends no wait. */
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(30);

    private final RawClient client;
    private final int status;
    private final Map<String, String> headers = new LinkedHashMap<>();
    private int chunkLeft;
    private boolean ended;
    private String lastWrite = "";

    /** @param headers more headers, each with CR LF */
    WatchClient(InetSocketAddress address, String query, String... headers) throws IOException {
        this(new RawClient(address), query, headers);
    }

    WatchClient(RawClient connected, String query, String... headers) throws IOException {
        client = connected;
        client.send(RawClient.head("GET /v1/watch" + query, headers));
        status = Integer.parseInt(client.line().substring(9, 12));
        for (String line = client.line(); !line.isEmpty(); line = client.line()) {
            int colon = line.indexOf(':');
            this.headers.put(
                    line.substring(0, colon).toLowerCase(Locale.ROOT),
                    line.substring(colon + 1).strip());
        }
    }

    int status() {
        return status;
    }

    String header(String name) {
        return headers.getOrDefault(name, "");
    }

    /** The next line without its end; null if the answer is complete. */
    @Nullable
    String line() throws IOException {
        ByteArrayOutputStream line = new ByteArrayOutputStream();
        while (true) {
            if (chunkLeft == 0 && !nextChunk()) {
                return null;
            }
            int b = client.input().read();
            if (b < 0) {
                throw new IOException("the connection ends within a chunk");
            }
            if (--chunkLeft == 0) {
                client.line();
            }
            if (b == '\n') {
                return line.toString(UTF_8);
            }
            line.write(b);
        }
    }

    private boolean nextChunk() throws IOException {
        if (!ended) {
            chunkLeft = Integer.parseInt(client.line(), 16);
            if (chunkLeft == 0) {
                ended = true;
                client.line();
            }
        }
        return !ended;
    }

    /** The next line of a write; others are passed over, but not for ever. */
    String write() throws IOException {
        long begin = System.nanoTime();
        String line = line();
        while (line != null && !line.contains("\"changes\"")) {
            if (line.contains("\"end\"")) {
                throw new IOException("the watch has ended: " + line);
            }
            if (System.nanoTime() - begin > PATIENCE_NANOS) {
                throw new AssertionError("The change is missing that follows "
                        + (lastWrite.isEmpty() ? "the start of the watch" : lastWrite) + "; now at " + line);
            }
            line = line();
        }
        lastWrite = line == null ? "" : line.substring(0, Math.min(line.length(), 200));
        return line == null ? "" : line;
    }

    /** Sends another request after the end of the watch. */
    Answer exchange(String latin) throws IOException {
        return client.exchange(latin);
    }

    boolean isClosed() throws IOException {
        return client.isClosed();
    }

    @Override
    public void close() throws IOException {
        client.close();
    }
}
