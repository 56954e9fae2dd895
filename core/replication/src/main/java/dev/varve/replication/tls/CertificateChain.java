package dev.varve.replication.tls;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateExpiredException;
import java.security.cert.CertificateFactory;
import java.security.cert.CertificateNotYetValidException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/**
 * The certificates of a file. The first one is that of the port, and the intermediate certificates follow. Immutable.
 *
 * @param option the option that names the file, for error messages
 * @param certificates at least one
 */
public record CertificateChain(String option, List<X509Certificate> certificates) {

    public CertificateChain {
        certificates = List.copyOf(certificates);
    }

    /**
     * Parses the certificates of a file in PEM format. Other blocks, such as a key, are skipped.
     *
     * @throws IOException if there is none, or one is damaged
     */
    public static CertificateChain parse(String option, String pem) throws IOException {
        List<X509Certificate> found = new ArrayList<>();
        try {
            CertificateFactory factory = CertificateFactory.getInstance("X.509");
            for (PemBlock block : PemBlock.find(pem, "CERTIFICATE")) {
                found.add((X509Certificate) factory.generateCertificate(new ByteArrayInputStream(block.bytes())));
            }
        } catch (CertificateException | IllegalArgumentException e) {
            throw new IOException(
                    "certificate " + (found.size() + 1) + " in the file of " + option + " is damaged: "
                            + e.getMessage(),
                    e);
        }
        if (found.isEmpty()) {
            throw new IOException("no certificate found in the file of " + option);
        }
        return new CertificateChain(option, found);
    }

    /** Returns the certificate of the port. */
    public X509Certificate first() {
        return certificates.getFirst();
    }

    /**
     * Checks that each certificate is valid today.
     *
     * @throws IOException if one is not; the message names it
     */
    public void checkDates() throws IOException {
        for (X509Certificate certificate : certificates) {
            try {
                certificate.checkValidity();
            } catch (CertificateExpiredException e) {
                throw new IOException(
                        "the certificate of " + option + " for " + certificate.getSubjectX500Principal()
                                + " expired on " + certificate.getNotAfter().toInstant() + ": replace it",
                        e);
            } catch (CertificateNotYetValidException e) {
                throw new IOException(
                        "the certificate of " + option + " is valid only from "
                                + certificate.getNotBefore().toInstant() + ": is the clock of this machine wrong?",
                        e);
            }
        }
    }

    /** Returns when the first of the certificates expires. */
    public Instant firstExpiry() {
        return Collections.min(expiries());
    }

    /** Returns when the last of the certificates expires. */
    public Instant lastExpiry() {
        return Collections.max(expiries());
    }

    private List<Instant> expiries() {
        return certificates.stream().map(each -> each.getNotAfter().toInstant()).toList();
    }
}
