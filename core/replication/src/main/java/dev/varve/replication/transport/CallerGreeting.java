package dev.varve.replication.transport;

import com.google.protobuf.ByteString;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The caller's side of the handshake at the start of a connection. It takes and returns frames, without I/O. The
 * handshake is complete when {@link #answer} returns a value. For one thread at a time.
 */
final class CallerGreeting {

    /** The likely reason if the callee closes the connection before it has sent anything. */
    static final String SILENT =
            "the peer closed the connection without an answer: does it require TLS (--raft-tls-cert)?";

    /** The name of the callee if the caller asks for it. */
    static final String ANY_NODE = "";

    private static final String NO_NODE = "the process at that address is not a Varve node";

    private final String peer;
    private final TransportSecurity security;
    private final Hello hello;
    private ByteString challenge = ByteString.EMPTY;
    private ByteString binding = ByteString.EMPTY;
    private @Nullable Set<String> certified;
    private @Nullable Hello answer;

    /**
     * Creates the handshake.
     *
     * @param hello the caller's hello, without a token. Its cluster is empty if the caller belongs to none and asks for
     *     the callee's
     */
    CallerGreeting(Hello hello, TransportSecurity security) {
        this.peer = hello.to();
        this.security = security;
        this.hello = hello.withToken(security.nonce());
    }

    /**
     * Returns the body of the first frame, a hello.
     *
     * @param names the names for which the callee's certificate is valid; null if it presented none
     */
    byte[] begin(@Nullable Set<String> names) throws GreetingException {
        certified = names;
        if (!peer.equals(ANY_NODE)) {
            security.checkCertificate(peer, names);
        }
        return hello.encode();
    }

    /**
     * Processes a frame from the callee.
     *
     * @return the body of a proof to send, or null if there is none, or if the caller {@link #awaitsTls}
     */
    byte @Nullable [] next(Frame frame) throws GreetingException {
        return switch (frame.kind()) {
            case CHALLENGE -> challenged(frame.body());
            case HELLO -> {
                answer = checked(Hello.decode(frame.body()));
                yield null;
            }
            case FAILURE -> throw new GreetingException(explained(frame.text()));
            case REQUEST, RESPONSE, PROOF -> throw new GreetingException(NO_NODE);
        };
    }

    /** Adds a cause of a refused proof that only the caller can know. */
    private String explained(String refusal) {
        ClusterSecret secret = security.secret();
        return secret != null && secret.hasMark() && refusal.contains(CalleeGreeting.OTHER_SECRET)
                ? refusal + "; the caller's file has a byte order mark, which a node of 0.6.0 takes as a part of the"
                        + " secret. Save it without the mark"
                : refusal;
    }

    private byte @Nullable [] challenged(byte[] nonce) throws GreetingException {
        if (security.secret() == null) {
            throw new GreetingException("node '" + peer
                    + "' requires the cluster secret, but this node has none: give it --cluster-secret-file");
        }
        if (!challenge.isEmpty() || nonce.length != ClusterSecret.BYTES) {
            throw new GreetingException(NO_NODE);
        }
        challenge = ByteString.copyFrom(nonce);
        String refusal = clearTextRefusal();
        if (refusal != null) {
            throw new GreetingException(refusal);
        }
        return awaitsTls() ? null : proof(ByteString.EMPTY);
    }

    /** Returns whether both sides have agreed on {@link SecretTls}, and the {@link #proof} waits for its handshake. */
    boolean awaitsTls() {
        return binding.isEmpty() && security.encryptsWith(challenge);
    }

    /** Returns the body of the proof, which covers the channel binding of the TLS session. */
    byte[] proof(ByteString ofSession) {
        binding = ofSession;
        return Objects.requireNonNull(security.secret())
                .proof(ClusterSecret.Side.CALLER, hello, challenge, hello, binding)
                .toByteArray();
    }

    /** Returns why the callee is refused because of clear text, or null. That can change while it is connected. */
    @Nullable
    String clearTextRefusal() {
        return security.clearTextRefusal(peer, challenge);
    }

    private Hello checked(@Nullable Hello received) throws GreetingException {
        ClusterSecret secret = security.secret();
        if (received == null) {
            throw new GreetingException(NO_NODE);
        }
        String problem = received.versionTrouble();
        if (problem != null) {
            throw new GreetingException(problem);
        }
        if (secret != null
                && (challenge.isEmpty()
                        || awaitsTls()
                        || !secret.isProven(
                                received.token(), ClusterSecret.Side.CALLEE, hello, challenge, received, binding))) {
            throw new GreetingException(
                    "node '" + peer + "' did not prove that it knows the cluster secret (--cluster-secret-file)");
        }
        if (peer.equals(ANY_NODE)) {
            security.checkCertificate(received.from(), certified);
        } else if (!received.from().equals(peer)) {
            throw new GreetingException("the address belongs to node '" + received.from() + "', not '" + peer + "'");
        }
        if (received.cluster().isEmpty() || !(hello.asks() || hello.cluster().equals(received.cluster()))) {
            throw new GreetingException("node '" + peer + "' belongs to cluster '" + received.cluster()
                    + "', this node to '" + hello.cluster() + "'");
        }
        return received;
    }

    /** Returns the hello of the authenticated callee, or null if it has not arrived yet. */
    @Nullable
    Hello answer() {
        return answer;
    }
}
