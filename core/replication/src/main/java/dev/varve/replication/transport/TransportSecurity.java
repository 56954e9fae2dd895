package dev.varve.replication.transport;

import com.google.protobuf.ByteString;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * How the nodes of a cluster prove their identity to each other: with a shared secret, with certificates (TLS), with
 * both, or not at all. A node that has a secret or certificate requires one from every peer.
 *
 * <p>Nodes with a secret and no certificates encrypt by {@link SecretTls}. Version 0.6.0 cannot, so they talk to it in
 * clear text until that is {@linkplain #refusingClearText refused}. Thread-safe.
 */
public final class TransportSecurity {

    private static final TransportSecurity NONE = new TransportSecurity(List.of(), null, null, null, () -> false);

    private final List<ClusterSecret> secrets;
    private final @Nullable TlsCredentials tls;
    private final @Nullable SecretTls secretTls;
    private final @Nullable RandomGenerator random;
    private final BooleanSupplier refusesClearText;

    /** One key serves all nodes of a process, since it identifies none of them. */
    private static final class Shared {
        static final SecretTls TLS = new SecretTls();
    }

    private TransportSecurity(
            List<ClusterSecret> secrets,
            @Nullable TlsCredentials tls,
            @Nullable SecretTls secretTls,
            @Nullable RandomGenerator random,
            BooleanSupplier refusesClearText) {
        this.secrets = secrets;
        this.tls = tls;
        this.secretTls = secretTls;
        this.random = random;
        this.refusesClearText = refusesClearText;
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
        List<ClusterSecret> secrets = secret == null ? List.of() : ClusterSecret.parse(secret);
        return new TransportSecurity(
                secrets, tls, secret == null || tls != null ? null : Shared.TLS, random, () -> false);
    }

    /** Returns these credentials for a node that talks to no peer in clear text while a condition holds. */
    public TransportSecurity refusingClearText(BooleanSupplier condition) {
        return new TransportSecurity(secrets, tls, secretTls, random, condition);
    }

    /** Returns whether the random number of a peer says that both nodes use {@link SecretTls}. */
    boolean encryptsWith(ByteString nonce) {
        return secretTls != null && SecretTls.isMarked(nonce);
    }

    /** Requires that the nodes {@linkplain #encryptsWith have agreed} on it. */
    SecretTls secretTls() {
        return Objects.requireNonNull(secretTls);
    }

    /** Returns why this node refuses a peer because of clear text, or null. */
    @Nullable
    String clearTextRefusal(String peer, ByteString nonce) {
        return secretTls == null || SecretTls.isMarked(nonce) || !refusesClearText.getAsBoolean()
                ? null
                : "node '" + peer + "' does not encrypt, but a cluster at level 10 refuses clear text: upgrade it";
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
        return secretTls == null ? ByteString.copyFrom(bytes) : SecretTls.mark(ByteString.copyFrom(bytes));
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
