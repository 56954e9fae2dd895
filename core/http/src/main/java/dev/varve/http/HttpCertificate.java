package dev.varve.http;

import dev.varve.http.options.ServerOptions;
import dev.varve.replication.tls.CertificateChain;
import dev.varve.replication.tls.CertifiedKey;
import dev.varve.replication.tls.TestHandshake;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.IOException;
import java.time.Instant;
import javax.net.ssl.SSLException;

/** The certificate of the HTTP port, with its key. It can be renewed while the server runs. Thread-safe. */
final class HttpCertificate {

    private static final String[] PROTOCOLS = {"TLSv1.3", "TLSv1.2"};

    private volatile Settings settings;

    /** What new connections use. */
    private record Settings(SslContext context, Instant expires) {}

    /**
     * Reads the two files, and tests them in a handshake of the port with itself.
     *
     * @throws IOException if they do not work together; the message says why
     */
    HttpCertificate(ServerOptions.Tls files) throws IOException {
        settings = read(files);
    }

    /**
     * Uses other files for new connections, if they work.
     *
     * @throws IOException if they do not work; then nothing is changed
     */
    void renew(ServerOptions.Tls files) throws IOException {
        settings = read(files);
    }

    private static Settings read(ServerOptions.Tls files) throws IOException {
        CertificateChain chain = CertificateChain.parse("--tls-cert", files.certificate());
        chain.checkDates();
        CertifiedKey key = CertifiedKey.parse(chain, "--tls-key", files.key());
        try {
            SslContext port = SslContextBuilder.forServer(key.keyManagers())
                    .sslProvider(SslProvider.JDK)
                    .protocols(PROTOCOLS)
                    .build();
            SslContext client = SslContextBuilder.forClient()
                    .sslProvider(SslProvider.JDK)
                    .trustManager(chain.first())
                    .endpointIdentificationAlgorithm(null)
                    .build();
            TestHandshake.run(client, port);
            return new Settings(port, chain.firstExpiry());
        } catch (IllegalArgumentException | SSLException e) {
            chain.checkDates(); // A certificate may have expired since the first check.
            throw new IOException("the files of --tls-cert and --tls-key do not work for TLS: " + e.getMessage(), e);
        }
    }

    /** Returns the settings of new connections. */
    SslContext context() {
        return settings.context();
    }

    /** Returns when the certificate expires, or one above it in its chain if that expires first. */
    Instant expires() {
        return settings.expires();
    }
}
