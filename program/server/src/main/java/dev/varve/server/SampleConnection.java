package dev.varve.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;

/**
 * A connection of the {@link SampleLoad}. It sends requests, and reads just enough of the answers to find their ends
 * and their errors. A full client would give the JIT compiler more work. Not thread-safe.
 */
final class SampleConnection implements Closeable {

    private static final int TIMEOUT_MILLIS = 30_000;
    private static final int BUFFER_BYTES = 8 << 10;
    private static final String LENGTH = "Content-Length: ";

    private final Socket socket;
    private final byte[] buffer = new byte[BUFFER_BYTES];
    private int position;
    private int limit;

    SampleConnection(InetSocketAddress server) throws IOException {
        socket = new Socket(server.getAddress(), server.getPort());
        socket.setSoTimeout(TIMEOUT_MILLIS);
        socket.setTcpNoDelay(true);
    }

    void send(String requests) throws IOException {
        socket.getOutputStream().write(requests.getBytes(ISO_8859_1));
    }

    /**
     * Reads one HTTP answer.
     *
     * @throws IOException also if its status is no success
     */
    void skipAnswer() throws IOException {
        String status = line();
        if (!status.startsWith("HTTP/1.1 2")) {
            throw new IOException("a sample request was answered with " + status);
        }
        int length = status.startsWith("HTTP/1.1 204") ? 0 : -1;
        for (String header = line(); !header.isEmpty(); header = line()) {
            if (header.regionMatches(true, 0, LENGTH, 0, LENGTH.length())) {
                length = Integer.parseInt(header.substring(LENGTH.length()));
            }
        }
        if (length >= 0) {
            skip(length);
            return;
        }
        do { // The body comes in chunks.
            length = Integer.parseInt(line(), 16);
            skip(length + 2);
        } while (length > 0);
    }

    /**
     * Reads one RESP2 reply.
     *
     * @throws IOException also if it is an error
     */
    void skipReply() throws IOException {
        String line = line();
        char type = line.charAt(0);
        if (type == '-') {
            throw new IOException("a sample command was answered with " + line);
        }
        int length = type == '$' || type == '*' ? Integer.parseInt(line.substring(1)) : -1;
        if (type == '$' && length >= 0) {
            skip(length + 2);
        }
        for (int i = 0; type == '*' && i < length; i++) {
            skipReply();
        }
    }

    /** Reads a line, and returns it without CR and LF. */
    private String line() throws IOException {
        for (int length = 0; ; length++) {
            if (position + length == limit) {
                fill();
            }
            if (buffer[position + length] == '\n') {
                String line = new String(buffer, position, length - 1, ISO_8859_1);
                position += length + 1;
                return line;
            }
        }
    }

    private void skip(int bytes) throws IOException {
        int left = bytes;
        while (left > limit - position) {
            left -= limit - position;
            position = limit;
            fill();
        }
        position += left;
    }

    /** Moves the unread bytes to the start of the buffer, and reads at least one more. */
    private void fill() throws IOException {
        System.arraycopy(buffer, position, buffer, 0, limit - position);
        limit -= position;
        position = 0;
        int count = socket.getInputStream().read(buffer, limit, buffer.length - limit);
        if (count <= 0) {
            throw new EOFException("the answer to a sample request is incomplete");
        }
        limit += count;
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
