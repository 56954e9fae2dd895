package dev.varve.replication.transport;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.alipay.sofa.jraft.error.RemotingException;
import com.google.protobuf.ByteString;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.UnpooledByteBufAllocator;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Who may talk to a node, and what it learns who may not. */
@Timeout(60)
class TransportSecurityTest {

    private static final String SECRET = "0123456789abcdef-one";
    private static final String ANOTHER = "0123456789abcdef-two";
    private static final long PATIENCE_MILLIS = 20_000;

    private final Peers peers = new Peers();
    private final Echo echo = Echo.answering();

    @AfterEach
    void close() throws Exception {
        peers.close();
    }

    private static TransportSecurity secret(String secret) {
        return TransportSecurity.of(secret, null, new Random(secret.hashCode()));
    }

    /**
     * What becomes of a call of node a to node b, and of the question to which cluster b belongs: nothing, or why not.
     */
    private @Nullable String call(TransportSecurity ofA, TransportSecurity ofB) throws Exception {
        RaftTransport b = peers.start("b", ofB);
        b.handle(echo);
        String asked = ask(b, ofA);
        NettyRpcClient client = peers.client(peers.start("a", ofA));
        try {
            assertThat(Peers.call(client, "b", 7, PATIENCE_MILLIS)).isEqualTo(7);
            assertThat(asked).isEqualTo(Peers.CLUSTER);
            return null;
        } catch (RemotingException e) {
            assertThat(echo.seen).isEmpty();
            assertThat(asked).isNotEqualTo(Peers.CLUSTER);
            return e.getMessage();
        }
    }

    private static String ask(RaftTransport b, TransportSecurity ofA) {
        try {
            return ClusterEnquiry.once("a", ofA).cluster("b", b.address());
        } catch (IOException e) {
            return String.valueOf(e.getMessage());
        }
    }

    @Test
    void aBrokenConnectionIsDescribedWithoutTheNamesOfJava() {
        for (String message :
                List.of("Connection reset", "recvAddress(..) failed with error(-104): Connection reset")) {
            assertThat(TlsCredentials.words(new IOException(message), null)).isEqualTo("Connection reset");
        }
    }

    @Test
    void nodesThatShareASecretTalk() throws Exception {
        assertThat(call(secret(SECRET), secret(SECRET))).isNull();
    }

    @Test
    void anotherSecretIsRefusedInWords() throws Exception {
        assertThat(call(secret(ANOTHER), secret(SECRET)))
                .contains("node 'a' has a different cluster secret than node 'b'");
    }

    @Test
    void nodesInNeighbouringStepsOfAChangeOfTheSecretTalkInBothDirections() throws Exception {
        List<String> steps =
                List.of(SECRET, SECRET + "\nalso-accept: " + ANOTHER, ANOTHER + "\r\nalso-accept:" + SECRET, ANOTHER);
        for (int i = 1; i < steps.size(); i++) {
            assertThat(call(secret(steps.get(i - 1)), secret(steps.get(i)))).isNull();
            assertThat(call(secret(steps.get(i)), secret(steps.get(i - 1)))).isNull();
        }
    }

    @Test
    void aNodeCallsOnlyWithItsFirstSecret() throws Exception {
        assertThat(call(secret(ANOTHER + "\nalso-accept: " + SECRET), secret(SECRET)))
                .contains("different cluster secret");
    }

    /** {@code openssl rand -base64 64} writes two lines. Version 0.2.0 takes the whole text as its key. */
    @Test
    void severalLinesAreOneSecret() throws Exception {
        String lines = SECRET + "\r\n" + ANOTHER;
        Hello hello = new Hello("", "a", "b");
        assertThat(secret(lines).secret())
                .extracting(
                        each -> each.proof(ClusterSecret.Side.CALLER, hello, ByteString.EMPTY, hello, ByteString.EMPTY))
                .isEqualTo(new ClusterSecret(lines)
                        .proof(ClusterSecret.Side.CALLER, hello, ByteString.EMPTY, hello, ByteString.EMPTY));
        assertThat(call(secret(SECRET), secret(lines))).contains("different cluster secret");
    }

    @Test
    void aByteOrderMarkAndLineEndsDoNotMakeAnotherSecret() throws Exception {
        assertThat(call(secret("\uFEFF" + ANOTHER), secret("\uFEFF" + SECRET))).contains("different cluster secret");

        String lines = SECRET + "\n" + ANOTHER;
        for (String saved :
                List.of("\uFEFF" + lines, lines.replace("\n", "\r\n"), "\uFEFF" + lines.replace("\n", "\r\n"))) {
            assertThat(call(secret(saved), secret(lines))).isNull();
            assertThat(call(secret(lines), secret(saved))).isNull();
        }
        assertThat(call(secret("\uFEFF" + ANOTHER), secret(SECRET + "\nalso-accept: " + ANOTHER)))
                .isNull();
    }

    /** Version 0.6.0 takes the mark as a part of its key, and a cluster may run with it on all nodes. */
    @Test
    void aNodeCallsWithTheByteOrderMarkOfItsFile() {
        String marked = "\uFEFF" + SECRET;
        Hello hello = new Hello("", "a", "b");
        assertThat(secret(marked).secret())
                .extracting(
                        each -> each.proof(ClusterSecret.Side.CALLER, hello, ByteString.EMPTY, hello, ByteString.EMPTY))
                .isEqualTo(new ClusterSecret(marked)
                        .proof(ClusterSecret.Side.CALLER, hello, ByteString.EMPTY, hello, ByteString.EMPTY));
    }

    /** The callee may be of version 0.6.0, and have the same secret without the mark. */
    @Test
    void aRefusedCallerNamesTheByteOrderMarkOfItsFile() throws Exception {
        assertThat(call(secret("\uFEFF" + SECRET), secret(ANOTHER)))
                .contains("has a different cluster secret")
                .contains("byte order mark");
        assertThat(call(secret(SECRET), secret(ANOTHER))).doesNotContain("byte order mark");
    }

    @Test
    void aFileHasAtMostTwoSecretsAndBothAreLongEnough() {
        assertThatThrownBy(() -> secret(SECRET + "\nalso-accept:")).hasMessageContaining("has 0 characters");
        assertThatThrownBy(() -> secret("also-accept: " + SECRET)).hasMessageContaining("has 0 characters");
        assertThatThrownBy(() -> secret(SECRET + ("\nalso-accept: " + ANOTHER).repeat(2)))
                .hasMessageContaining("at most one is allowed");
    }

    @Test
    void aNodeWithoutTheSecretIsToldThatItNeedsOne() throws Exception {
        assertThat(call(TransportSecurity.none(), secret(SECRET)))
                .contains("'b' requires the cluster secret, but node 'a' has none")
                .contains("--cluster-secret-file");
    }

    @Test
    void aNodeWithASecretTalksToNoneWithoutOne() throws Exception {
        assertThat(call(secret(SECRET), TransportSecurity.none()))
                .contains("'a' has a cluster secret, but node 'b' has none");
    }

    @Test
    void whoDoesNotProveTheSecretLearnsNothing() throws Exception {
        RaftTransport b = peers.start("b", secret(SECRET));
        b.handle(echo);
        Hello hello = new Hello("", "a", "b").withToken(ByteString.copyFrom(new byte[ClusterSecret.BYTES]));
        for (MessageKind kind : new MessageKind[] {MessageKind.PROOF, MessageKind.REQUEST, MessageKind.HELLO}) {
            try (Stranger stranger = Stranger.connected(b.address())) {
                stranger.send(frame(MessageKind.HELLO, hello.encode()));
                assertThat(stranger.readFrame()).as("the challenge").hasSize(ClusterSecret.BYTES);
                stranger.send(frame(kind, new byte[ClusterSecret.BYTES]));
                assertThat(stranger.readToEnd()).doesNotContain(Peers.CLUSTER);
            }
        }
        assertThat(echo.seen).isEmpty();
    }

    @Test
    void whatProvedTheSecretOnceProvesNothingOnAnotherConnection() throws Exception {
        RaftTransport b = peers.start("b", secret(SECRET));
        Hello hello = new Hello("", "a", "b").withToken(ByteString.copyFrom(new byte[ClusterSecret.BYTES]));
        byte[] proof;
        try (Stranger first = Stranger.connected(b.address())) {
            first.send(frame(MessageKind.HELLO, hello.encode()));
            ByteString challenge = ByteString.copyFrom(first.readFrame());
            proof = new ClusterSecret(SECRET)
                    .proof(ClusterSecret.Side.CALLER, hello, challenge, hello, ByteString.EMPTY)
                    .toByteArray();
            first.send(frame(MessageKind.PROOF, proof));
            assertThat(first.readToEnd()).contains(Peers.CLUSTER);
        }
        try (Stranger second = Stranger.connected(b.address())) {
            second.send(frame(MessageKind.HELLO, hello.encode()));
            second.readFrame();
            second.send(frame(MessageKind.PROOF, proof));
            assertThat(second.readToEnd()).doesNotContain(Peers.CLUSTER).contains("different cluster secret");
        }
    }

    @Test
    void aCalleeThatDoesNotKnowTheSecretIsNotBelieved() throws Exception {
        CallerGreeting greeting = new CallerGreeting(new Hello(Peers.CLUSTER, "a", "b"), secret(SECRET));
        Hello impostor = new Hello(Peers.CLUSTER, "b", "a");
        Hello guessed = impostor.withToken(secret(ANOTHER).nonce());
        assertThatThrownBy(() -> greeting.next(new Frame(MessageKind.HELLO, 0, 0, impostor.encode())))
                .isInstanceOf(GreetingException.class)
                .hasMessageContaining("did not prove that it knows the cluster secret");
        byte[] hello = greeting.begin(null);
        byte[] proof = greeting.next(new Frame(MessageKind.CHALLENGE, 0, 0, new byte[ClusterSecret.BYTES]));
        assertThatThrownBy(() -> greeting.next(new Frame(MessageKind.HELLO, 0, 0, guessed.encode())))
                .isInstanceOf(GreetingException.class)
                .hasMessageContaining("did not prove");
        // Its own proof, sent back, proves nothing either.
        Hello mirrored = impostor.withToken(ByteString.copyFrom(proof == null ? new byte[0] : proof));
        assertThat(hello).isNotEmpty();
        assertThatThrownBy(() -> greeting.next(new Frame(MessageKind.HELLO, 0, 0, mirrored.encode())))
                .isInstanceOf(GreetingException.class)
                .hasMessageContaining("did not prove");
    }

    @Test
    void aSecretThatCanBeGuessedIsNotTaken() {
        assertThatThrownBy(() -> secret("short"))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("has 5 characters");
    }

    @Test
    void nodesWithCertificatesOfTheAuthorityTalk() throws Exception {
        Authority authority = new Authority();
        assertThat(call(authority.of("a"), authority.of("b"))).isNull();
        RaftTransport c = peers.start("c", authority.trusting(authority, "c", authority.signAlternatives("x", "c")));
        c.handle(echo);
        NettyRpcClient client = peers.client(peers.start("d", authority.of("d")));
        assertThat(Peers.call(client, "c", 8, PATIENCE_MILLIS)).isEqualTo(8);
    }

    @Test
    void theSecretIsDemandedInsideTlsAsWell() throws Exception {
        Authority authority = new Authority();
        assertThat(call(both(authority, "a", ANOTHER), both(authority, "b", SECRET)))
                .contains("different cluster secret");
    }

    @Test
    void nodesWithBothTalk() throws Exception {
        Authority authority = new Authority();
        assertThat(call(both(authority, "a", SECRET), both(authority, "b", SECRET)))
                .isNull();
    }

    private static TransportSecurity both(Authority authority, String node, String secret) throws Exception {
        return TransportSecurity.of(secret, authority.of(node).tls(), new Random(node.hashCode()));
    }

    @Test
    void aCertificateThatTheAuthorityHasNotSignedIsRefusedByEitherSide() throws Exception {
        Authority authority = new Authority();
        Authority stranger = new Authority();
        assertThat(call(stranger.trusting(authority, "a", stranger.sign("a")), authority.of("b")))
                .contains("TLS handshake failed")
                .contains("--raft-tls-ca");
    }

    @Test
    void aNodeTalksToNoneWhoseCertificateItsAuthorityHasNotSigned() throws Exception {
        Authority authority = new Authority();
        Authority stranger = new Authority();
        assertThat(call(authority.of("a"), stranger.trusting(authority, "b", stranger.sign("b"))))
                .contains("TLS handshake failed");
    }

    @Test
    void theCertificateOfAnotherNodeIsRefused() throws Exception {
        Authority authority = new Authority();
        // Node a has the certificate of c, and so has taken the files of c.
        assertThat(call(authority.trusting(authority, "c", authority.sign("c")), authority.of("b")))
                .contains("the certificate of the node that calls itself 'a' is for [c]");
    }

    @Test
    void aNodeThatAnswersWithTheCertificateOfAnotherIsNotBelieved() throws Exception {
        Authority authority = new Authority();
        assertThat(call(authority.of("a"), authority.trusting(authority, "c", authority.sign("c"))))
                .contains("the certificate of the node that calls itself 'b' is for [c]");
    }

    @Test
    void plainAndTlsDoNotTalk() throws Exception {
        assertThat(call(TransportSecurity.none(), new Authority().of("b"))).contains("TLS");
    }

    @Test
    void tlsAndPlainDoNotTalk() throws Exception {
        assertThat(call(new Authority().of("a"), TransportSecurity.none())).contains("TLS");
    }

    @Test
    void aCertificateThatHasExpiredIsNamedAsTheCause() throws Exception {
        Authority authority = new Authority();
        List<TransportSecurity> expired = new ArrayList<>();
        Instant end = Instant.EPOCH;
        for (int seconds = 2; expired.size() < 2; seconds *= 2) { // They must not expire while they are read.
            end = Instant.now().plusSeconds(seconds);
            expired.clear();
            try {
                expired.add(authority.trusting(authority, "a", authority.sign("a", end)));
                expired.add(authority.trusting(authority, "b", authority.sign("b", end)));
            } catch (IOException e) {
                assertThat(e).hasMessageContaining("expired on");
            }
        }
        while (!Instant.now().isAfter(end)) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(10));
        }
        assertThat(call(expired.getFirst(), authority.of("b")))
                .contains("the certificate of --raft-tls-cert for CN=a expired on "
                        + end.truncatedTo(ChronoUnit.SECONDS));
        assertThat(call(authority.of("a"), expired.getLast()))
                .contains("the certificate of the other node, or of its authority, has expired");
    }

    @Test
    void aRenewedCertificateIsUsedForNewConnections() throws Exception {
        Authority old = new Authority();
        Authority next = new Authority();
        TransportSecurity ofA = old.of("a");
        assertThat(call(ofA, next.of("b"))).contains("TLS handshake failed");
        X509Bundle renewed = next.sign("a");
        Objects.requireNonNull(ofA.tls())
                .renew(renewed.getCertificatePathPEM(), renewed.getPrivateKeyPEM(), next.certificate());
        assertThat(call(ofA, next.of("b"))).isNull();
    }

    @Test
    void credentialsThatCannotWorkAreRefusedAtOnce() throws Exception {
        Authority authority = new Authority();
        String certificate = authority.sign("a").getCertificatePathPEM();
        String key = authority.sign("a").getPrivateKeyPEM();
        assertThatThrownBy(() -> TlsCredentials.of("b", certificate, key, authority.certificate()))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("is for [a], not for this node, 'b'");
        assertThatThrownBy(() -> TlsCredentials.of("a", "nothing", key, authority.certificate()))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("--raft-tls-cert");
        assertThatThrownBy(() -> TlsCredentials.of("a", certificate, "nothing", authority.certificate()))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("--raft-tls-key");
        assertThatThrownBy(() -> TlsCredentials.of("a", certificate, key, "nothing"))
                .isInstanceOf(IOException.class)
                .hasMessageContaining("--raft-tls-ca");
        assertThatThrownBy(() -> TlsCredentials.of("a", certificate, key, authority.certificate()))
                .as("the key of another certificate")
                .isInstanceOf(IOException.class)
                .hasMessageContaining("--raft-tls-key");
    }

    private static byte[] frame(MessageKind kind, byte[] body) {
        return ByteBufUtil.getBytes(FrameFormat.encode(UnpooledByteBufAllocator.DEFAULT, kind, 0, body));
    }

    @Test
    void aFailureIsReadAsText() {
        assertThat(new Frame(MessageKind.FAILURE, 0, 0, "why".getBytes(UTF_8)).text())
                .isEqualTo("why");
    }
}
