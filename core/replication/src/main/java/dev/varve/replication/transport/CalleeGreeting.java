package dev.varve.replication.transport;

import com.google.protobuf.ByteString;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The callee's side of the handshake at the start of a connection. It takes and returns frames, without I/O. A caller
 * that has not proven its identity learns nothing except what it has to prove. The handshake is complete when
 * {@link #caller} returns a value. For one thread at a time.
 */
final class CalleeGreeting {

    /** Callers look for these words, which released nodes send too. */
    static final String OTHER_SECRET = "has a different cluster secret";

    private final TransportIdentity self;
    private final TransportSecurity security;
    private ByteString challenge = ByteString.EMPTY;
    private ByteString binding = ByteString.EMPTY;

    /** The caller's hello, not yet proven. */
    private @Nullable Hello unproven;

    private @Nullable Hello caller;

    /** The secret that the caller proved. The answer proves the same one, because the caller may know no other. */
    private @Nullable ClusterSecret shared;

    CalleeGreeting(TransportIdentity self, TransportSecurity security) {
        this.self = self;
        this.security = security;
    }

    /**
     * Processes a frame from the caller.
     *
     * @param certified the names for which the caller's certificate is valid; null if it presented none
     * @return the body of a challenge to send, or null if there is none. TLS follows it if {@link #awaitsTls} says so
     */
    byte @Nullable [] next(Frame frame, @Nullable Set<String> certified) throws GreetingException {
        Hello before = unproven;
        ClusterSecret secret = security.secret();
        if (before == null) {
            Hello hello = check(frame, certified);
            unproven = hello;
            if (secret != null) {
                challenge = security.nonce();
                return challenge.toByteArray();
            }
            admit(hello);
        } else {
            if (secret == null || caller != null || awaitsTls() || frame.kind() != MessageKind.PROOF) {
                throw new GreetingException("a calling node must wait for the answer to its hello");
            }
            ByteString proof = ByteString.copyFrom(frame.body());
            shared = security.accepted().stream()
                    .filter(each -> each.isProven(proof, ClusterSecret.Side.CALLER, before, challenge, before, binding))
                    .findFirst()
                    .orElseThrow(() -> new GreetingException("node '" + before.from() + "' " + OTHER_SECRET
                            + " than node '" + before.to() + "' (--cluster-secret-file)"));
            admit(before);
        }
        return null;
    }

    /** Returns whether both sides have agreed on {@link SecretTls}, and its session is not {@linkplain #bind bound}. */
    boolean awaitsTls() {
        return unproven != null && binding.isEmpty() && security.encryptsWith(unproven.token());
    }

    /** Lets the proofs cover the channel binding of the TLS session. */
    void bind(ByteString ofSession) {
        binding = ofSession;
    }

    /** Returns why the caller is refused because of clear text, or null. That can change while it is connected. */
    @Nullable
    String clearTextRefusal() {
        return unproven == null ? null : security.clearTextRefusal(unproven.from(), unproven.token());
    }

    private Hello check(Frame frame, @Nullable Set<String> certified) throws GreetingException {
        Hello hello = frame.kind() == MessageKind.HELLO ? Hello.decode(frame.body()) : null;
        if (hello == null) {
            throw new GreetingException("the first frame of a connection must be a hello");
        }
        String problem = hello.versionTrouble();
        if (problem != null) {
            throw new GreetingException(problem);
        }
        if (security.secret() == null && !hello.token().isEmpty()) {
            throw new GreetingException("node '" + hello.from() + "' has a cluster secret, but node '" + hello.to()
                    + "' has none: give both the same --cluster-secret-file");
        }
        if (security.secret() != null && hello.token().size() != ClusterSecret.BYTES) {
            throw new GreetingException("node '" + hello.to() + "' requires the cluster secret, but node '"
                    + hello.from() + "' has none: give both the same --cluster-secret-file");
        }
        security.checkCertificate(hello.from(), certified);
        return hello;
    }

    private void admit(Hello hello) throws GreetingException {
        String refusal = clearTextRefusal();
        refusal = refusal == null ? hello.refusal(self) : refusal;
        if (refusal != null) {
            throw new GreetingException(refusal);
        }
        caller = hello;
    }

    /** Returns the hello of the authenticated caller, or null until the caller has proven its identity. */
    @Nullable
    Hello caller() {
        return caller;
    }

    /** Returns the body of the hello that answers the {@link #caller}'s. */
    byte[] answer() {
        Hello to = caller;
        if (to == null) {
            throw new IllegalStateException("the caller has not proven who it is");
        }
        Hello hello = new Hello(self.cluster(), self.node(), to.from());
        ClusterSecret secret = shared;
        return (secret == null
                        ? hello
                        : hello.withToken(secret.proof(ClusterSecret.Side.CALLEE, to, challenge, hello, binding)))
                .encode();
    }
}
