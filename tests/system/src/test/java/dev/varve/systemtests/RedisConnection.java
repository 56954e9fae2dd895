package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.util.StringJoiner;
import java.util.concurrent.TimeUnit;
import javax.net.SocketFactory;

/**
 * One connection to a Redis port of this machine. It never repeats a command. Each character stands for one byte. Has
 * no dependencies, so that it also runs beside older classes.
 */
public final class RedisConnection implements AutoCloseable {

    private static final int PIECE_BYTES = 64 << 10;

    private final Socket socket;
    private final InputStream in;
    private final OutputStream out;

    public RedisConnection(int port) throws IOException {
        this(SocketFactory.getDefault(), port);
    }

    RedisConnection(SocketFactory sockets, int port) throws IOException {
        socket = sockets.createSocket(InetAddress.getLoopbackAddress(), port);
        socket.setSoTimeout((int) TimeUnit.MINUTES.toMillis(2));
        socket.setTcpNoDelay(true);
        in = new BufferedInputStream(socket.getInputStream());
        out = new BufferedOutputStream(socket.getOutputStream());
    }

    /** Lets each further reply take any time. Otherwise it may take two minutes. */
    public void waitForEver() throws IOException {
        socket.setSoTimeout(0);
    }

    /**
     * Sends a command and returns its reply: {@code +OK}, {@code -ERR ...}, {@code :1}, {@code nil}, {@code "text"},
     * {@code [a, b]}, or a map of RESP3 as <code>{key, value}</code>.
     */
    public String call(String... words) throws IOException {
        send(words);
        return reply();
    }

    /** Sends a command. It makes no copy of a whole large word. */
    public void send(String... words) throws IOException {
        buffer(words);
        out.flush();
    }

    /** Keeps a short command, so that it arrives together with the next one that is sent. */
    public void buffer(String... words) throws IOException {
        out.write(("*" + words.length + "\r\n").getBytes(ISO_8859_1));
        for (String word : words) {
            out.write(("$" + word.length() + "\r\n").getBytes(ISO_8859_1));
            for (int at = 0; at < word.length(); at += PIECE_BYTES) {
                out.write(word.substring(at, Math.min(word.length(), at + PIECE_BYTES))
                        .getBytes(ISO_8859_1));
            }
            out.write("\r\n".getBytes(ISO_8859_1));
        }
    }

    /** Reads the next reply or message. */
    public String reply() throws IOException {
        String line = line();
        if (line.equals("$-1") || line.equals("*-1") || line.equals("_")) {
            return "nil";
        }
        return switch (line.charAt(0)) {
            case '$' -> bulk(Integer.parseInt(line.substring(1)));
            case '*' -> elements(Integer.parseInt(line.substring(1)), "[", "]");
            case '%' -> elements(2 * Integer.parseInt(line.substring(1)), "{", "}");
            default -> line;
        };
    }

    private String bulk(int length) throws IOException {
        String text = new String(in.readNBytes(length), ISO_8859_1);
        line();
        return '"' + text + '"';
    }

    private String elements(int count, String open, String close) throws IOException {
        StringJoiner elements = new StringJoiner(", ", open, close);
        for (int i = 0; i < count; i++) {
            elements.add(reply());
        }
        return elements.toString();
    }

    private String line() throws IOException {
        StringBuilder line = new StringBuilder();
        for (int next = in.read(); next != '\n'; next = in.read()) {
            if (next < 0) {
                throw new EOFException("the server closed the connection");
            }
            line.append((char) next);
        }
        return line.substring(0, line.length() - 1);
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
