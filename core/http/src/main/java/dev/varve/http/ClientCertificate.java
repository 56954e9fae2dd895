package dev.varve.http;

import dev.varve.replication.tls.CertificateChain;
import dev.varve.replication.tls.CertifiedKey;
import java.io.IOException;
import javax.net.ssl.KeyManager;

/** Reads the certificate that a command presents to another server, in the same formats as those of the ports. */
public final class ClientCertificate {

    private ClientCertificate() {}

    /**
     * Returns the key managers for a TLS client.
     *
     * @param certificateOption the option that names the file of the certificate, for error messages
     * @param certificate the certificate, followed by the intermediate certificates, in PEM format
     * @param keyOption the option that names the file of the key
     * @param key the private key, in PEM format and without a password
     * @throws IOException if the two do not work together, or the certificate has expired; the message says why
     */
    public static KeyManager[] keyManagers(String certificateOption, String certificate, String keyOption, String key)
            throws IOException {
        CertificateChain chain = CertificateChain.parse(certificateOption, certificate);
        chain.checkDates();
        return CertifiedKey.parse(chain, keyOption, key).keyManagers().getKeyManagers();
    }
}
