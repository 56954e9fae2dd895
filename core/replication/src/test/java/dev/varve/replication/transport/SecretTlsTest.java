package dev.varve.replication.transport;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.tls.SelfSignedKey;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContextBuilder;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Node a calls node b. Both have only a secret, and some tests put a relay between them. */
@Timeout(120)
@SuppressWarnings("NullAway.Init")
class SecretTlsTest {

    private static final String SECRET = "0123456789abcdef-one";
    private static final String VALUE = "a stored value";
    private static final int MESSAGE = MessageIds.FORWARD + 1;
    private static final ByteString UNMARKED = ByteString.copyFrom(new byte[ClusterSecret.BYTES]);

    private final Peers peers = new Peers();
    private final AtomicBoolean isLevel10 = new AtomicBoolean();
    private final TransportSecurity security =
            TransportSecurity.of(SECRET, null, new Random(1)).refusingClearText(isLevel10::get);
    private final Allocator allocator = new Allocator(64 << 20, 0, Runnable::run);
    private final List<Long> chargedBytes = new CopyOnWriteArrayList<>();
    private final ByteArrayOutputStream overheard = new ByteArrayOutputStream();
    private final List<AutoCloseable> sockets = new CopyOnWriteArrayList<>();
    private RaftTransport a;
    private RaftTransport b;

    /** Takes the place of node b for one connection. */
    private interface Impostor {
        void serve(Socket caller) throws Exception;
    }

    @BeforeEach
    void start() throws IOException {
        a = peers.start("a", security);
        peers.allocator = allocator;
        b = peers.start("b", security);
        echoOn(b);
    }

    @AfterEach
    void close() throws Exception {
        peers.close();
        for (AutoCloseable socket : sockets) {
            socket.close();
        }
    }

    private void echoOn(RaftTransport transport) {
        transport.handle(MESSAGE, (_, body, reply) -> {
            chargedBytes.add(allocator.usedBytes(Purpose.PEER));
            reply.answer(body);
        });
    }

    private static String call(RaftTransport from, String text) {
        CallFuture answer = new CallFuture();
        from.call("b", MESSAGE, text.getBytes(ISO_8859_1), 60_000, answer);
        return new String(answer.join(), ISO_8859_1);
    }

    /** Lets node a find an impostor at the address of b, and returns that address. */
    private InetSocketAddress replaceB(Impostor impostor) throws IOException {
        ServerSocket port = new ServerSocket(0, 8, InetAddress.getLoopbackAddress());
        sockets.add(port);
        inBackground(() -> {
            while (true) {
                Socket caller = port.accept();
                sockets.add(caller);
                inBackground(() -> impostor.serve(caller));
            }
        });
        InetSocketAddress address = (InetSocketAddress) port.getLocalSocketAddress();
        peers.move("b", address);
        return address;
    }

    private interface Work {
        void run() throws Exception;
    }

    private static void inBackground(Work work) {
        Thread.ofPlatform().daemon().start(() -> {
            try {
                work.run();
            } catch (Exception e) {
                // A socket was closed. The test looks at what the nodes have made of it.
            }
        });
    }

    private Socket connectToB() throws IOException {
        Socket socket = new Socket(b.address().getAddress(), b.address().getPort());
        sockets.add(socket);
        return socket;
    }

    private void relay(Socket caller, Socket callee) {
        inBackground(() -> copy(caller, callee));
        inBackground(() -> copy(callee, caller));
    }

    private void copy(Socket from, Socket to) throws IOException {
        try (to) {
            byte[] buffer = new byte[1 << 16];
            for (int length; (length = from.getInputStream().read(buffer)) > 0; ) {
                overheard.write(buffer, 0, length);
                to.getOutputStream().write(buffer, 0, length);
            }
        }
    }

    private static byte[] frame(MessageKind kind, byte[] body) {
        return ByteBufUtil.getBytes(FrameFormat.encode(UnpooledByteBufAllocator.DEFAULT, kind, 0, body));
    }

    private static void send(Socket socket, MessageKind kind, byte[] body) throws IOException {
        socket.getOutputStream().write(frame(kind, body));
    }

    private static byte[] read(Socket socket) throws IOException {
        DataInputStream in = new DataInputStream(socket.getInputStream());
        byte[] frame = in.readNBytes(Integer.reverseBytes(in.readInt()));
        return Arrays.copyOfRange(frame, FrameFormat.MIN_LENGTH, frame.length);
    }

    private static Hello readHello(Socket socket) throws IOException {
        return Objects.requireNonNull(Hello.decode(read(socket)));
    }

    private static ByteString oldProof(ClusterSecret.Side side, Hello caller, ByteString challenge, Hello callee) {
        return new ClusterSecret(SECRET).proof(side, caller, challenge, callee, ByteString.EMPTY);
    }

    @Test
    void anEavesdropperReadsNoRequestAndNoAnswer() throws Exception {
        InetSocketAddress tapped = replaceB(caller -> relay(caller, connectToB()));
        Envelope shard = new Envelope(1, 1);
        echoOn(b.serving(shard));
        String large = VALUE.repeat(200_000);

        assertThat(call(a, VALUE)).isEqualTo(VALUE);
        assertThat(call(a.calling(shard), VALUE)).isEqualTo(VALUE);
        assertThat(call(a, large).equals(large)).isTrue();
        for (int i = 0; i < 2; i++) { // The second one could resume the session of the first.
            assertThat(ClusterEnquiry.once("c", security).cluster("b", tapped)).isEqualTo(Peers.CLUSTER);
        }

        assertThat(overheard.size()).isGreaterThan(2 * large.length());
        assertThat(overheard.toString(ISO_8859_1).indexOf(VALUE)).isNegative();
        assertThat(chargedBytes.getLast()).isGreaterThanOrEqualTo(large.length());
    }

    @Test
    void aRelayThatDecryptsCannotPassTheProofOn() throws Exception {
        JdkSslContext own = (JdkSslContext) TlsCredentials.withProtocol(
                        SslContextBuilder.forServer(SelfSignedKey.generate().keyManagers()))
                .build();
        InetSocketAddress relay = replaceB(caller -> {
            Socket callee = connectToB();
            send(callee, MessageKind.HELLO, read(caller));
            send(caller, MessageKind.CHALLENGE, read(callee));
            relay(
                    own.context().getSocketFactory().createSocket(caller, null, true),
                    security.secretTls().connect(callee));
        });

        assertThatThrownBy(() -> call(a, VALUE)).hasMessageContaining(CalleeGreeting.OTHER_SECRET);
        assertThatThrownBy(() -> ClusterEnquiry.once("c", security).at(relay))
                .hasMessageContaining(CalleeGreeting.OTHER_SECRET);
        assertThat(chargedBytes).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aRelayCannotTalkTwoNewNodesIntoClearText(boolean changesHello) throws Exception {
        replaceB(caller -> {
            Socket callee = connectToB();
            Hello hello = readHello(caller);
            send(callee, MessageKind.HELLO, (changesHello ? hello.withToken(unmarked(hello.token())) : hello).encode());
            send(
                    caller,
                    MessageKind.CHALLENGE,
                    unmarked(ByteString.copyFrom(read(callee))).toByteArray());
            relay(caller, callee);
        });

        assertThatThrownBy(() -> call(a, VALUE)).hasCauseInstanceOf(IOException.class);
        assertThat(chargedBytes).isEmpty();
        assertThat(overheard.toString(ISO_8859_1)).doesNotContain(VALUE);
    }

    private static ByteString unmarked(ByteString nonce) {
        return nonce.substring(0, nonce.size() - 1).concat(ByteString.copyFrom(new byte[1]));
    }

    @Test
    void aFrameInPlaceOfTheHandshakeEndsTheConnection() throws Exception {
        Socket socket = connectToB();
        Hello hello = new Hello(Peers.CLUSTER, "a", "b").withToken(security.nonce());
        ByteArrayOutputStream both = new ByteArrayOutputStream();
        both.write(frame(MessageKind.HELLO, hello.encode()));
        both.write(frame(MessageKind.PROOF, UNMARKED.toByteArray()));

        both.writeTo(socket.getOutputStream());

        assertThat(read(socket)).hasSize(ClusterSecret.BYTES);
        assertThat(socket.getInputStream().read()).isNegative();
    }

    /** Greets node b as version 0.6.0 does, up to its answer. */
    private Socket callAsOldNode() throws IOException {
        Socket socket = connectToB();
        Hello hello = new Hello(Peers.CLUSTER, "old", "b").withToken(UNMARKED);
        send(socket, MessageKind.HELLO, hello.encode());
        ByteString challenge = ByteString.copyFrom(read(socket));
        send(
                socket,
                MessageKind.PROOF,
                oldProof(ClusterSecret.Side.CALLER, hello, challenge, hello).toByteArray());
        return socket;
    }

    private static String exchange(Socket socket) throws IOException {
        socket.getOutputStream()
                .write(ByteBufUtil.getBytes(FrameFormat.encode(
                        UnpooledByteBufAllocator.DEFAULT,
                        MessageKind.REQUEST,
                        1,
                        MESSAGE,
                        VALUE.getBytes(ISO_8859_1))));
        return new String(read(socket), ISO_8859_1);
    }

    @Test
    void anOldCallerIsServedInClearTextUntilLevel10() throws Exception {
        Socket early = callAsOldNode();
        assertThat(readHello(early).from()).isEqualTo("b");
        assertThat(exchange(early)).isEqualTo(VALUE);

        isLevel10.set(true);

        assertThat(exchange(early)).contains("'old' does not encrypt");
        assertThat(new String(read(callAsOldNode()), ISO_8859_1)).contains("'old' does not encrypt");
        assertThat(call(a, VALUE)).isEqualTo(VALUE);
    }

    @Test
    void anOldCalleeIsCalledInClearTextUntilLevel10() throws Exception {
        CompletableFuture<Boolean> isProven = new CompletableFuture<>();
        InetSocketAddress old = replaceB(caller -> {
            Hello hello = readHello(caller);
            send(caller, MessageKind.CHALLENGE, UNMARKED.toByteArray());
            isProven.complete(ByteString.copyFrom(read(caller))
                    .equals(oldProof(ClusterSecret.Side.CALLER, hello, UNMARKED, hello)));
            Hello answer = new Hello(Peers.CLUSTER, "b", hello.from());
            send(
                    caller,
                    MessageKind.HELLO,
                    answer.withToken(oldProof(ClusterSecret.Side.CALLEE, hello, UNMARKED, answer))
                            .encode());
            for (long call = 1; ; call++) {
                byte[] body = read(caller);
                caller.getOutputStream()
                        .write(ByteBufUtil.getBytes(FrameFormat.encode(
                                UnpooledByteBufAllocator.DEFAULT, MessageKind.RESPONSE, call, MESSAGE, body)));
            }
        });
        assertThat(call(a, VALUE)).isEqualTo(VALUE);
        assertThat(isProven).isCompletedWithValue(true);

        isLevel10.set(true);

        assertThatThrownBy(() -> call(a, VALUE)).hasMessageContaining("'b' does not encrypt");
        assertThatThrownBy(() -> ClusterEnquiry.once("c", security).cluster("b", old))
                .hasMessageContaining("'b' does not encrypt");
    }
}
