package dev.varve.bench.everything;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.cli.Failure;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.util.List;
import java.util.Locale;

/**
 * A connection to a Redis or HTTP port of this machine. It skips replies without allocating, since its own time would
 * hide the gap between two servers. An error fails: a server must not look fast because it refuses the work. Each
 * character of a text stands for one byte. Not thread-safe.
 */
final class Wire implements Closeable {

    private static final int TIMEOUT_MILLIS = 60_000;

    private final Socket socket;
    private final InputStream in;
    private final byte[] buffer = new byte[256 << 10];
    private int position;
    private int limit;
    private long receivedBytes;

    /** Encoded commands, and their number. */
    record Pipeline(byte[] bytes, int commands) {

        static Pipeline of(List<List<String>> commands) {
            StringBuilder text = new StringBuilder();
            for (List<String> words : commands) {
                text.append('*').append(words.size()).append("\r\n");
                for (String word : words) {
                    text.append('$').append(word.length()).append("\r\n");
                    text.append(word).append("\r\n");
                }
            }
            return new Pipeline(text.toString().getBytes(ISO_8859_1), commands.size());
        }
    }

    Wire(int port) throws IOException {
        socket = new Socket(InetAddress.getLoopbackAddress(), port);
        socket.setSoTimeout(TIMEOUT_MILLIS);
        socket.setTcpNoDelay(true);
        in = socket.getInputStream();
    }

    long receivedBytes() {
        return receivedBytes;
    }

    void call(Pipeline pipeline) throws IOException {
        socket.getOutputStream().write(pipeline.bytes());
        String error = null;
        for (long left = pipeline.commands(); left > 0; left--) {
            switch (next()) {
                case '*' -> left += Math.max(0, number());
                case '$' -> {
                    long length = number();
                    skip(length < 0 ? 0 : length + 2);
                }
                case '-' -> error = line();
                default -> skipLine();
            }
        }
        if (error != null) {
            throw new Failure("The server answered " + error);
        }
    }

    /** Returns the reply to a command: one bulk string, or the strings of an array, each followed by a line end. */
    String ask(String... words) throws IOException {
        socket.getOutputStream().write(Pipeline.of(List.of(List.of(words))).bytes());
        return text();
    }

    private String text() throws IOException {
        StringBuilder text = new StringBuilder();
        switch (next()) {
            case '*' -> {
                for (long left = number(); left > 0; left--) {
                    text.append(text()).append('\n');
                }
            }
            case '$' -> {
                for (long left = number(); left > 0; left--) {
                    text.append((char) next());
                }
                skip(2);
            }
            case '-' -> throw new Failure("The server answered " + line());
            default -> text.append(line());
        }
        return text.toString();
    }

    /**
     * Sends an HTTP request, and reads its answer.
     *
     * @param firstLine true for an answer that never ends, of which the first line is read
     */
    void callHttp(byte[] request, boolean firstLine) throws IOException {
        socket.getOutputStream().write(request);
        String status = line();
        long length = 0;
        boolean isChunked = false;
        for (String header = line(); !header.isEmpty(); header = line()) {
            String[] parts = header.toLowerCase(Locale.ROOT).split(":", 2);
            length = parts[0].equals("content-length") ? Long.parseLong(parts[1].strip()) : length;
            isChunked |= parts[0].equals("transfer-encoding");
        }
        skip(length);
        while (isChunked) {
            long chunkBytes = Long.parseLong(line(), 16);
            skip(chunkBytes);
            isChunked = chunkBytes > 0 && !(firstLine && buffer[position - 1] == '\n');
            skip(2);
        }
        if (!status.startsWith("HTTP/1.1 2")) {
            throw new Failure("The server answered " + status);
        }
    }

    private long number() throws IOException {
        long number = 0;
        int sign = 1;
        for (int digit = next(); digit != '\r'; digit = next()) {
            if (digit == '-') {
                sign = -1;
            } else {
                number = 10 * number + digit - '0';
            }
        }
        skip(1);
        return sign * number;
    }

    private String line() throws IOException {
        StringBuilder line = new StringBuilder();
        for (int next = next(); next != '\r'; next = next()) {
            line.append((char) next);
        }
        skip(1);
        return line.toString();
    }

    private void skipLine() throws IOException {
        int next;
        do {
            next = next();
        } while (next != '\n');
    }

    private int next() throws IOException {
        if (position == limit) {
            fill();
        }
        return buffer[position++] & 0xff;
    }

    private void skip(long bytes) throws IOException {
        long left = bytes;
        while (left > limit - position) {
            left -= limit - position;
            fill();
        }
        position += (int) left;
    }

    private void fill() throws IOException {
        position = 0;
        limit = in.read(buffer);
        if (limit < 0) {
            throw new EOFException("the server closed the connection");
        }
        receivedBytes += limit;
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
