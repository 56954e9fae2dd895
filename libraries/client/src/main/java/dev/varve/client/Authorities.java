package dev.varve.client;

import dev.varve.protocol.TextEncoding;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.Reader;
import java.io.StringWriter;
import java.nio.charset.CharacterCodingException;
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

    static List<Certificate> read(Path file) throws IOException {
        List<Certificate> found = new ArrayList<>();
        CertificateException cause;
        try (InputStream in = new ByteArrayInputStream(text(file).getBytes(StandardCharsets.UTF_8))) {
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

    private static String text(Path file) throws IOException {
        byte[] bytes = Files.readAllBytes(file);
        TextEncoding encoding = TextEncoding.of(bytes, bytes.length);
        try (Reader reader = encoding.reader(bytes, bytes.length)) {
            StringWriter text = new StringWriter();
            reader.transferTo(text);
            return text.toString();
        } catch (CharacterCodingException e) {
            throw new IOException(
                    file + " is not valid " + encoding.charset() + ". Save it as UTF-8. If it is a binary"
                            + " certificate, convert it to PEM with 'openssl x509 -inform DER'",
                    e);
        }
    }
}
