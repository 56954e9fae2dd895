package dev.varve.client;

import dev.varve.protocol.TextEncoding;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.util.ArrayList;
import java.util.List;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** Certificate authorities that a client trusts. */
final class Authorities {

    private Authorities() {}

    /** Returns TLS settings that trust only the authorities in a PEM file. */
    static SSLContext trusting(Path file) throws IOException {
        try {
            KeyStore trusted = KeyStore.getInstance("PKCS12");
            trusted.load(null, null);
            for (Certificate each : read(file)) {
                trusted.setCertificateEntry(String.valueOf(trusted.size()), each);
            }
            TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
            trust.init(trusted);
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(null, trust.getTrustManagers(), null);
            return context;
        } catch (GeneralSecurityException e) {
            throw new IOException("the certificates in " + file + " cannot be used: " + e.getMessage(), e);
        }
    }

    private static List<Certificate> read(Path file) throws IOException {
        List<Certificate> found = new ArrayList<>();
        CertificateException cause;
        byte[] bytes = Files.readAllBytes(file);
        String text = TextEncoding.decode(bytes); // Without a byte order mark; null for a binary certificate.
        try (InputStream in = new ByteArrayInputStream(text == null ? bytes : text.getBytes(StandardCharsets.UTF_8))) {
            CertificateFactory factory = CertificateFactory.getInstance("X.509");
            while (true) {
                found.add(factory.generateCertificate(in));
            }
        } catch (CertificateException e) {
            cause = e; // Also thrown after the last certificate.
        }
        if (found.isEmpty()) {
            throw new IOException("there is no certificate (PEM) in " + file, cause);
        }
        return found;
    }
}
