package dev.varve.replication.transport;

import dev.varve.storage.io.Ticker;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.UnpooledByteBufAllocator;
import java.io.DataInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Set;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLSocket;
import org.jspecify.annotations.Nullable;

/**
 * Asks a node to which cluster it belongs. It sends a hello without a cluster. Once both sides have proven their
 * identity, the other node answers with a hello that names its cluster. After a timeout the next question gets more
 * time (see {@link ConnectLimit}), so keep one enquiry for all attempts. Blocks. Thread-safe.
 */
public final class ClusterEnquiry {

    /** Sockets measure their timeouts in real time. */
    private final Ticker ticker = Ticker.system();

    private final String asking;
    private final TransportSecurity security;
    private final ConnectLimit limit;

    ClusterEnquiry(String asking, TransportSecurity security, int firstMillis) {
        this.asking = asking;
        this.security = security;
        this.limit = new ConnectLimit(firstMillis, ticker);
    }

    /**
     * Creates an enquiry for questions that are repeated until a node answers. It starts with a short time limit.
     *
     * @param asking the name of the calling node
     * @param security how nodes prove their identity
     */
    public static ClusterEnquiry repeated(String asking, TransportSecurity security) {
        return new ClusterEnquiry(asking, security, TransportOptions.defaults().connectMillis());
    }

    /** Creates an enquiry for a question that is asked only once. It starts with the longest time limit. */
    public static ClusterEnquiry once(String asking, TransportSecurity security) {
        return new ClusterEnquiry(asking, security, ConnectLimit.MILLIS_MAX);
    }

    /**
     * A node that has answered.
     *
     * @param cluster the name of its cluster
     */
    public record Answer(String node, String cluster) {}

    /**
     * Returns the name of the cluster of the node at an address.
     *
     * @param asked the name of the node that is expected at the address
     * @throws IOException if no node answers in time, another node answers, or the node refuses; the message tells
     *     which
     */
    public String cluster(String asked, InetSocketAddress address) throws IOException {
        return ask(asked, address).cluster();
    }

    /**
     * Asks which node is at an address.
     *
     * @throws IOException if no node answers in time, or the node refuses; the message tells which
     */
    public Answer at(InetSocketAddress address) throws IOException {
        return ask(CallerGreeting.ANY_NODE, address);
    }

    private Answer ask(String asked, InetSocketAddress address) throws IOException {
        CallerGreeting greeting = new CallerGreeting(new Hello("", asking, asked), security);
        long startNanos = ticker.nanos();
        int millis = limit.tcpMillis();
        try (Socket plain = new Socket()) {
            plain.connect(address, millis);
            millis = limit.millis();
            plain.setSoTimeout(millis);
            plain.setTcpNoDelay(true);
            TlsCredentials tls = security.tls();
            if (tls == null) {
                return converse(plain, greeting, null);
            }
            try (SSLSocket secured = tls.connect(plain)) {
                return converse(secured, greeting, TlsCredentials.names(secured.getSession()));
            }
        } catch (IOException e) {
            limit.failed(startNanos);
            if (e instanceof SocketTimeoutException || e.getCause() instanceof SocketTimeoutException) {
                throw new IOException(ConnectLimit.timedOut(millis), e);
            }
            String words = e instanceof SSLException
                    ? TlsCredentials.words(e, security.tls())
                    : String.valueOf(e.getMessage());
            throw new IOException(TlsCredentials.isHangUp(e) ? limit.whyClosed(startNanos, words) : words, e);
        } catch (GreetingException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    private Answer converse(Socket socket, CallerGreeting greeting, @Nullable Set<String> certified)
            throws IOException, GreetingException {
        send(socket, MessageKind.HELLO, greeting.begin(certified));
        return awaitAnswer(socket, greeting);
    }

    private Answer awaitAnswer(Socket socket, CallerGreeting greeting) throws IOException, GreetingException {
        DataInputStream in = new DataInputStream(socket.getInputStream());
        while (true) {
            byte[] proof = greeting.next(read(in));
            if (proof != null) {
                send(socket, MessageKind.PROOF, proof);
            } else if (greeting.awaitsTls()) {
                try (SSLSocket secured = security.secretTls().connect(socket)) {
                    send(secured, MessageKind.PROOF, greeting.proof(SecretTls.binding(secured.getSession())));
                    return awaitAnswer(secured, greeting);
                }
            }
            Hello answer = greeting.answer();
            if (answer != null) {
                return new Answer(answer.from(), answer.cluster());
            }
        }
    }

    private static void send(Socket socket, MessageKind kind, byte[] body) throws IOException {
        ByteBuf frame = FrameFormat.encode(UnpooledByteBufAllocator.DEFAULT, kind, 0, body);
        frame.readBytes(socket.getOutputStream(), frame.readableBytes());
    }

    private static Frame read(DataInputStream in) throws IOException {
        byte[] header = new byte[FrameFormat.HEADER_BYTES];
        try {
            in.readFully(header);
        } catch (EOFException e) {
            throw new IOException(CallerGreeting.SILENT, e);
        }
        ByteBuffer fields = ByteBuffer.wrap(header).order(ByteOrder.LITTLE_ENDIAN);
        int bodyBytes = fields.getInt(0) - FrameFormat.MIN_LENGTH;
        MessageKind kind = MessageKind.of(fields.get(16));
        if (kind == null || bodyBytes < 0 || bodyBytes > 2 * FrameFormat.MAX_HELLO_BYTES) {
            throw new IOException("the process at that address is not a Varve node");
        }
        byte[] body = new byte[bodyBytes];
        in.readFully(body);
        if (!FrameFormat.isIntact(header, body)) {
            throw new IOException("the answer was damaged in transit: its checksum does not match");
        }
        return new Frame(kind, 0, 0, body);
    }
}
