package dev.varve.systemtests.requests;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.systemtests.Program;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/** A connection to either port, which shows the bytes of answers. */
final class Wire implements AutoCloseable {

    /** Of a longer answer, the rest is only counted. */
    private static final int KEPT_BYTES_MAX = 256 << 10;

    private static final int SLICE_BYTES = 256 << 10;
    private static final int PATIENCE_MILLIS = (int) TimeUnit.SECONDS.toMillis(Program.PATIENCE_SECONDS);

    private final Socket plain = new Socket();
    private final Socket socket;
    private final InputStream in;
    private final OutputStream out;
    private final StringBuilder kept = new StringBuilder();
    private long bytes;
    private Duration pause = Duration.ZERO;

    /**
     * An answer.
     *
     * @param status that of HTTP; 0 for a Redis reply
     * @param text its first bytes, with the head and all line ends
     * @param bytes the size of its body or its strings
     */
    record Answer(int status, String text, long bytes) {

        boolean isError() {
            return status >= 400 || text.startsWith("-");
        }

        String body() {
            return text.substring(text.indexOf("\r\n\r\n") + 4);
        }

        @Override
        public String toString() {
            String shown = status == 0 ? text : status + " " + body();
            return shown.substring(0, Math.min(400, shown.length())).strip();
        }
    }

    /** @param tls null for a plain connection */
    Wire(int port, @Nullable SSLContext tls) throws IOException {
        plain.setTcpNoDelay(true);
        plain.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
        socket = tls == null ? plain : tls.getSocketFactory().createSocket(plain, "localhost", port, true);
        socket.setSoTimeout(PATIENCE_MILLIS);
        in = new BufferedInputStream(socket.getInputStream(), 1 << 16);
        out = new BufferedOutputStream(socket.getOutputStream(), 1 << 16);
    }

    /** Returns the bytes of a Redis command, in pieces. */
    static List<byte[]> command(List<String> words) {
        List<byte[]> pieces = new ArrayList<>();
        StringBuilder small = new StringBuilder("*" + words.size() + "\r\n");
        for (String word : words) {
            small.append('$').append(word.length()).append("\r\n");
            if (word.length() > KEPT_BYTES_MAX) {
                pieces.addAll(List.of(small.toString().getBytes(ISO_8859_1), word.getBytes(ISO_8859_1)));
                small.setLength(0);
            } else {
                small.append(word);
            }
            small.append("\r\n");
        }
        pieces.add(small.toString().getBytes(ISO_8859_1));
        return pieces;
    }

    /** Imitates a slow line from now on, on which each MiB takes this long. */
    void slowDown(Duration perMebibyte) {
        pause = perMebibyte;
    }

    private void pauseFor(int movedBytes) {
        LockSupport.parkNanos((pause.toNanos() * movedBytes) >> 20);
    }

    void send(List<byte[]> pieces) throws IOException {
        for (byte[] piece : pieces) {
            for (int at = 0; at < piece.length; at += SLICE_BYTES) {
                out.write(piece, at, Math.min(SLICE_BYTES, piece.length - at));
                pauseFor(Math.min(SLICE_BYTES, piece.length - at));
            }
        }
        out.flush();
    }

    /** Sends all but the last bytes of a request. */
    void sendMost(List<byte[]> pieces) throws IOException {
        ByteArrayOutputStream all = new ByteArrayOutputStream();
        pieces.forEach(all::writeBytes);
        out.write(all.toByteArray(), 0, all.size() - 3);
        out.flush();
    }

    /** Sends a Redis command, and reads its reply. */
    Answer call(String... words) throws IOException {
        send(command(List.of(words)));
        return reply();
    }

    /** Sends an HTTP request, and reads its answer. */
    Answer http(String line, String body, @Nullable String secret) throws IOException {
        return call(new Row(Row.Need.NOTHING, line, body), Input.under(""), secret);
    }

    Answer call(Row row, Input input, @Nullable String secret) throws IOException {
        send(row.bytes(input, secret));
        return answer(row);
    }

    /** Reads the answer to a request. Of a watch it reads the head and the first piece. */
    Answer answer(Row row) throws IOException {
        if (row.isRedis()) {
            return reply();
        }
        kept.setLength(0);
        bytes = 0;
        int status = Integer.parseInt(line().split(" ", -1)[1]);
        long length = 0;
        boolean chunked = false;
        for (String header = line(); !header.isEmpty(); header = line()) {
            String small = header.toLowerCase(Locale.ROOT);
            length = small.startsWith("content-length:")
                    ? Long.parseLong(small.substring(15).strip())
                    : length;
            chunked |= small.equals("transfer-encoding: chunked");
        }
        if (!row.line().startsWith("HEAD ")) {
            take(length);
            while (chunked) {
                chunked = chunk() && !row.isFor("GET /v1/watch");
            }
        }
        return new Answer(status, kept.toString(), bytes);
    }

    /** Reads a watch until it has a text. Returns what it has sent; of a long watch only the end. */
    String watchUntil(String text) throws IOException {
        boolean more = true;
        while (more && kept.indexOf(text) < 0) {
            if (kept.length() > KEPT_BYTES_MAX / 2) {
                kept.setLength(0);
            }
            more = chunk();
        }
        return kept.toString();
    }

    private boolean chunk() throws IOException {
        int before = kept.length();
        int length = Integer.parseInt(line(), 16);
        kept.setLength(before);
        take(length);
        in.skipNBytes(2);
        return length > 0;
    }

    Answer reply() throws IOException {
        kept.setLength(0);
        bytes = 0;
        for (long left = 1; left > 0; left--) {
            String line = line();
            long number = "$=*~%".indexOf(line.charAt(0)) < 0 ? -1 : Long.parseLong(line.substring(1));
            if (number >= 0 && "$=".indexOf(line.charAt(0)) >= 0) {
                take(number);
                line();
            } else if (number >= 0) {
                left += line.charAt(0) == '%' ? 2 * number : number;
            }
        }
        return new Answer(0, kept.toString(), bytes);
    }

    private void take(long length) throws IOException {
        int keep = Math.clamp(length, 0, Math.max(0, KEPT_BYTES_MAX - kept.length()));
        kept.append(new String(in.readNBytes(keep), ISO_8859_1));
        byte[] dropped = new byte[Math.clamp(length - keep, 0, 1 << 20)];
        for (long left = length - keep; left > 0; ) {
            int read = in.read(dropped, 0, Math.clamp(left, 0, dropped.length));
            if (read < 0) {
                throw new EOFException("the answer is cut off");
            }
            left -= read;
            pauseFor(read);
        }
        bytes += length;
    }

    private String line() throws IOException {
        StringBuilder line = new StringBuilder();
        for (int next = in.read(); next != '\n'; next = in.read()) {
            if (next < 0) {
                throw new EOFException("the server has closed the connection");
            }
            line.append((char) next);
        }
        if (kept.length() < KEPT_BYTES_MAX) {
            kept.append(line).append('\n');
        }
        return line.substring(0, line.length() - 1);
    }

    /** Reads until the server closes or resets the connection. Returns the beginning of what has come. */
    String rest() throws SocketTimeoutException {
        StringBuilder rest = new StringBuilder();
        byte[] piece = new byte[1 << 16];
        try {
            for (int read = in.read(piece); read >= 0; read = in.read(piece)) {
                rest.append(new String(piece, 0, Math.min(read, KEPT_BYTES_MAX - rest.length()), ISO_8859_1));
            }
        } catch (SocketTimeoutException stillOpen) {
            throw stillOpen;
        } catch (IOException reset) {
            // That is an end as well.
        }
        return rest.toString();
    }

    /** Lets {@link #close} reset the connection. The server then need not find out whether the client still reads. */
    void resetOnClose() throws IOException {
        plain.setSoLinger(true, 0);
    }

    @Override
    public void close() throws IOException {
        plain.close();
    }
}
