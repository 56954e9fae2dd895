package dev.varve.replication.members;

import dev.varve.replication.transport.TlsCredentials;
import java.io.IOException;
import java.time.Instant;

/**
 * The certificate of a node, with its key and the certificate authority. It can be renewed while the node runs.
 * Thread-safe.
 */
public final class NodeCertificate {

    private final TlsCredentials credentials;

    private NodeCertificate(TlsCredentials credentials) {
        this.credentials = credentials;
    }

    /**
     * Creates a certificate from PEM texts, and tests it in a handshake of the node with itself.
     *
     * @param node the name of the node, which the certificate must contain
     * @param authority the authority that signed the certificates of all nodes
     * @throws IOException if the three do not work together; the message says why
     */
    public static NodeCertificate of(String node, String certificate, String key, String authority) throws IOException {
        return new NodeCertificate(TlsCredentials.of(node, certificate, key, authority));
    }

    /**
     * Uses other PEM texts for new connections, if they work.
     *
     * @throws IOException if they do not work; then nothing is changed
     */
    public void renew(String certificate, String key, String authority) throws IOException {
        credentials.renew(certificate, key, authority);
    }

    /** Returns when the certificate expires, or one above it in its chain if that expires first. */
    public Instant expires() {
        return credentials.expires();
    }

    TlsCredentials credentials() {
        return credentials;
    }
}
