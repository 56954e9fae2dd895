package dev.varve.transfer.redis;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.transfer.TransferException;
import dev.varve.transfer.text.CountedInput;
import java.io.BufferedOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.OutputStream;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketException;
import java.net.SocketTimeoutException;
import java.security.cert.CertificateException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;

/**
 * A connection to Redis (RESP2). Commands can be sent one after another before their replies are read. Not thread-safe.
 *
 * <p>A reply is a {@code String}, a {@code Long}, a {@code byte[]}, a {@code List} of replies, null, or a
 * {@link Refusal}.
 */
public final class RedisConnection implements AutoCloseable {

    private static final int BUFFER_BYTES = 64 << 10;

    private final Socket socket;
    private final CountedInput in;
    private final OutputStream out;

    /** An error that Redis replied, such as {@code WRONGTYPE ...}. */
    public record Refusal(String message) {
        /** Whether the server does not have the command. */
        public boolean isUnknownCommand() {
            return message.startsWith("ERR unknown command");
        }

        /** Whether the user may send the command, but not with this key. */
        boolean isAboutKey() {
            return message.startsWith("NOPERM") && message.contains(" to access ");
        }
    }

    /** Redis has ended the TLS handshake, although the client had no objection to its certificate. */
    static final class HandshakeRejectedException extends IOException {
        private static final long serialVersionUID = 1L;

        HandshakeRejectedException(IOException cause) {
            super(cause);
        }
    }

    private RedisConnection(Socket socket) throws IOException {
        this.socket = socket;
        this.in = new CountedInput(socket.getInputStream());
        this.out = new BufferedOutputStream(socket.getOutputStream(), BUFFER_BYTES);
    }

    /**
     * Connects, logs in and selects the database.
     *
     * @param tls the settings for {@code rediss://}; null for those of the JDK
     * @param timeout for the connection and for each reply
     * @throws TransferException if Redis refuses that
     */
    public static RedisConnection open(RedisAddress address, @Nullable SSLContext tls, Duration timeout)
            throws IOException {
        return open(address, tls, address.host(), timeout);
    }

    /** The same for a server whose certificate has another name than the host of the address. */
    public static RedisConnection open(
            RedisAddress address, @Nullable SSLContext tls, String serverName, Duration timeout) throws IOException {
        Socket socket = new Socket();
        try {
            int timeoutMillis = Math.clamp(timeout.toMillis(), 1, Integer.MAX_VALUE);
            socket.connect(new InetSocketAddress(address.host(), address.port()), timeoutMillis);
            socket.setSoTimeout(timeoutMillis);
            socket.setTcpNoDelay(true);
            if (address.tls()) {
                socket = encrypted(socket, serverName, tls);
            }
            RedisConnection connection = new RedisConnection(socket);
            if (socket instanceof SSLSocket encrypted) {
                connection.shakeHands(encrypted);
            }
            String user = address.user();
            String password = address.password();
            if (password != null && user != null) {
                connection.call("AUTH", user, password);
            } else if (password != null) {
                connection.call("AUTH", password);
            }
            if (address.database() != 0) {
                connection.call("SELECT", "" + address.database());
            }
            return connection;
        } catch (IOException | RuntimeException e) {
            socket.close();
            throw e;
        }
    }

    private static Socket encrypted(Socket socket, String serverName, @Nullable SSLContext tls) throws IOException {
        SSLSocketFactory factory =
                tls == null ? (SSLSocketFactory) SSLSocketFactory.getDefault() : tls.getSocketFactory();
        SSLSocket encrypted = (SSLSocket) factory.createSocket(socket, serverName, socket.getPort(), true);
        SSLParameters parameters = encrypted.getSSLParameters();
        parameters.setEndpointIdentificationAlgorithm("HTTPS"); // The certificate must have this name.
        encrypted.setSSLParameters(parameters);
        return encrypted;
    }

    private void shakeHands(SSLSocket encrypted) throws IOException {
        try {
            encrypted.startHandshake();
            ask("PING"); // In TLS 1.3, only the first exchange shows whether the server has accepted the client.
        } catch (SSLException | SocketException | EOFException e) {
            if (e.getCause() instanceof ServerTrust.OtherNameException otherName) {
                throw new IOException(otherName.getMessage(), e);
            }
            throw e.getCause() instanceof CertificateException ? e : new HandshakeRejectedException(e);
        }
    }

    /** Writes a command into the buffer. */
    public void send(byte[]... command) throws IOException {
        out.write(("*" + command.length + "\r\n").getBytes(UTF_8));
        for (byte[] argument : command) {
            out.write(("$" + argument.length + "\r\n").getBytes(UTF_8));
            out.write(argument);
            out.write('\r');
            out.write('\n');
        }
    }

    /** Sends what is in the buffer. */
    public void flush() throws IOException {
        out.flush();
    }

    /**
     * Sends a command and returns its reply.
     *
     * @throws TransferException if Redis refuses it
     */
    public @Nullable Object call(String... command) throws IOException {
        Object reply = ask(command);
        if (reply instanceof Refusal refusal) {
            throw refused(refusal);
        }
        return reply;
    }

    /** Sends a command and returns its reply, which may be a {@link Refusal}. */
    public @Nullable Object ask(String... command) throws IOException {
        byte[][] arguments = new byte[command.length][];
        for (int i = 0; i < command.length; i++) {
            arguments[i] = command[i].getBytes(UTF_8);
        }
        send(arguments);
        flush();
        return receive();
    }

    /** Returns the value of a name in a reply of names and values; null if it has none. */
    public static @Nullable Object field(List<?> pairs, String name) {
        return RedisCollection.field(pairs, name);
    }

    static TransferException refused(Refusal refusal) {
        boolean isLogin = refusal.message().startsWith("NOAUTH");
        return new TransferException("Redis answers: " + refusal.message()
                + (isLogin ? " Set the environment variable REDISCLI_AUTH to the password." : ""));
    }

    /** The reply to the next command that was sent. */
    public @Nullable Object receive() throws IOException {
        String line = line();
        String rest = line.isEmpty() ? "" : line.substring(1);
        return switch (line.isEmpty() ? ' ' : line.charAt(0)) {
            case '+' -> rest;
            case '-' -> new Refusal(rest);
            case ':' -> number(rest);
            case '$' -> {
                int length = (int) number(rest);
                if (length < 0) {
                    yield null;
                }
                byte[] bytes = in.readNBytes(length);
                if (in.readNBytes(2).length < 2) {
                    throw new EOFException();
                }
                yield bytes;
            }
            case '*' -> {
                long length = number(rest);
                if (length < 0) {
                    yield null;
                }
                List<@Nullable Object> replies = new ArrayList<>();
                for (long i = 0; i < length; i++) {
                    replies.add(receive());
                }
                yield replies;
            }
            default -> throw strange();
        };
    }

    private static long number(String text) {
        try {
            return Long.parseLong(text);
        } catch (NumberFormatException e) {
            throw strange();
        }
    }

    private static TransferException strange() {
        return new TransferException("The server is not Redis: its answer has another form.");
    }

    /** The bytes from the server, for what is no reply. */
    public CountedInput input() {
        return in;
    }

    /** Returns whether the server sends something, or closes the connection, within a time. */
    public boolean awaitInput(Duration time) throws IOException {
        int timeoutMillis = socket.getSoTimeout();
        socket.setSoTimeout(Math.toIntExact(time.toMillis()));
        try {
            var _ = in.peek();
            return true;
        } catch (SocketTimeoutException e) {
            return false;
        } finally {
            socket.setSoTimeout(timeoutMillis);
        }
    }

    /** Reads a line, and returns it without its end. */
    public String line() throws IOException {
        StringBuilder line = new StringBuilder();
        for (int b = in.read(); b != '\n'; b = in.read()) {
            if (b < 0) {
                throw new EOFException();
            }
            if (line.length() > BUFFER_BYTES) {
                throw strange();
            }
            line.append((char) b);
        }
        int end = line.length() - 1;
        return end >= 0 && line.charAt(end) == '\r' ? line.substring(0, end) : line.toString();
    }

    @Override
    public void close() {
        try {
            socket.close();
        } catch (IOException ignored) {
            // Nothing was to be written any more.
        }
    }
}
