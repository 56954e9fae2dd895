package dev.varve.bench.peers;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.cli.Failure;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.List;

/** A connection to a Redis port of this machine. Each character of a word stands for one byte. Not thread-safe. */
final class RespConnection implements Closeable {

    private static final int TIMEOUT_MILLIS = 120_000;
    private static final int BUFFER_BYTES = 64 << 10;

    private final Socket socket;
    private final InputStream in;
    private final OutputStream out;

    RespConnection(int port) throws IOException {
        socket = new Socket(InetAddress.getLoopbackAddress(), port);
        socket.setSoTimeout(TIMEOUT_MILLIS);
        socket.setTcpNoDelay(true);
        in = new BufferedInputStream(socket.getInputStream());
        out = new BufferedOutputStream(socket.getOutputStream(), BUFFER_BYTES);
    }

    /** Returns the first line of the reply to one command on a new connection, or "" if there is none or an error. */
    static String ask(int port, String... words) {
        try (RespConnection connection = new RespConnection(port)) {
            return connection.call(List.of(List.of(words)));
        } catch (IOException | Failure e) {
            return "";
        }
    }

    /**
     * Sends commands as a pipeline, and returns the first line of the last reply.
     *
     * @throws Failure if a reply is an error
     */
    String call(List<List<String>> commands) throws IOException {
        for (List<String> words : commands) {
            writeLine("*" + words.size());
            for (String word : words) {
                writeLine("$" + word.length());
                writeLine(word);
            }
        }
        out.flush();
        String last = "";
        for (int i = 0; i < commands.size(); i++) {
            last = reply();
        }
        return last;
    }

    /** Like {@link #call(List)}, for one command that is already encoded in a buffer of the heap. */
    String call(ByteBuffer command) throws IOException {
        socket.getOutputStream()
                .write(command.array(), command.arrayOffset() + command.position(), command.remaining());
        return reply();
    }

    private void writeLine(String line) throws IOException {
        out.write(line.getBytes(ISO_8859_1));
        out.write('\r');
        out.write('\n');
    }

    private String reply() throws IOException {
        String line = readLine();
        char type = line.charAt(0);
        if (type == '-') {
            throw new Failure("A server answered " + line.substring(1));
        }
        int length = type == '$' || type == '*' ? Integer.parseInt(line.substring(1)) : -1;
        if (type == '$' && length >= 0) {
            in.skipNBytes(length + 2L);
        }
        for (int i = 0; type == '*' && i < length; i++) {
            var _ = reply();
        }
        return line;
    }

    private String readLine() throws IOException {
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
