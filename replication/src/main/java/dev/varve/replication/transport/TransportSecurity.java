package dev.varve.replication.transport;

import com.google.protobuf.ByteString;
import java.util.List;
import java.util.Set;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * How the nodes of a cluster prove their identity to each other: with a shared secret, with certificates (TLS), with
 * both, or not at all. A node that has a secret or certificate requires one from every peer.
 *
 * <p>The secret alone keeps out nodes that do not know it. It does not encrypt the traffic, and does not protect it
 * from somebody who can modify it in transit. TLS does both. Thread-safe.
 */
public final class TransportSecurity {

    private static final TransportSecurity NONE = new TransportSecurity(List.of(), null, null);

    private final List<ClusterSecret> secrets;
    private final @Nullable TlsCredentials tls;
    private final @Nullable RandomGenerator random;

    private TransportSecurity(
            List<ClusterSecret> secrets, @Nullable TlsCredentials tls, @Nullable RandomGenerator random) {
        this.secrets = secrets;
        this.tls = tls;
        this.random = random;
    }

    /** Requires no proof. Use this only in networks that nobody else can reach. */
    public static TransportSecurity none() {
        return NONE;
    }

    /**
     * Requires a proof for each of the given credentials.
     *
     * @param secret the text of the secret file (see {@link ClusterSecret#parse}), or null for none
     * @param tls the certificates, or null for no TLS
     * @param random a cryptographically secure source of random numbers
     * @throws IllegalArgumentException if that text is invalid
     */
    public static TransportSecurity of(@Nullable String secret, @Nullable TlsCredentials tls, RandomGenerator random) {
        return new TransportSecurity(secret == null ? List.of() : ClusterSecret.parse(secret), tls, random);
    }

    /** Returns the secret with which this node calls others, or null if it has none. */
    @Nullable
    ClusterSecret secret() {
        return secrets.isEmpty() ? null : secrets.getFirst();
    }

    /** Returns the secrets that this node accepts from callers. */
    List<ClusterSecret> accepted() {
        return secrets;
    }

    @Nullable
    TlsCredentials tls() {
        return tls;
    }

    /**
     * Returns a random number for the other side's proof that it knows the secret. Returns an empty string if there is
     * no secret.
     */
    ByteString nonce() {
        if (secrets.isEmpty() || random == null) {
            return ByteString.EMPTY;
        }
        byte[] bytes = new byte[ClusterSecret.BYTES];
        random.nextBytes(bytes);
        return ByteString.copyFrom(bytes);
    }

    /** Checks that the certificate a node presented contains the node's name. */
    void checkCertificate(String node, @Nullable Set<String> certified) throws GreetingException {
        if (tls != null && (certified == null || !certified.contains(node))) {
            throw new GreetingException("the certificate of the node that calls itself '" + node + "' is for "
                    + (certified == null ? "nobody" : certified)
                    + ": its subject alternative names (DNS) or its common name"
                    + " must be the node's name (--raft-tls-cert)");
        }
    }
}
