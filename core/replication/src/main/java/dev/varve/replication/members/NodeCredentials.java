package dev.varve.replication.members;

import dev.varve.replication.transport.TransportSecurity;
import java.io.IOException;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * How a node proves its identity to the others. It requires the same proof from them; see {@link TransportSecurity}.
 *
 * @param secret a secret that all nodes of the cluster share; null for none
 * @param tls the certificate of the node; null for no TLS
 */
public record NodeCredentials(
        @Nullable String secret, @Nullable NodeCertificate tls) {

    /** No authentication and no encryption. */
    public static final NodeCredentials NONE = new NodeCredentials(null, null);

    public TransportSecurity security(RandomGenerator random) throws IOException {
        if (secret == null && tls == null) {
            return TransportSecurity.none();
        }
        try {
            return TransportSecurity.of(secret, tls == null ? null : tls.credentials(), random);
        } catch (IllegalArgumentException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    @Override
    public String toString() {
        return "NodeCredentials[" + (secret == null ? "no secret" : "a secret") + ", "
                + (tls == null ? "no certificate" : "a certificate") + "]";
    }
}
