package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.CredentialFile;
import dev.varve.cli.Paths;
import dev.varve.cli.Usage;
import dev.varve.server.ClientCertificate;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import dev.varve.transfer.redis.RedisSource;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import javax.net.ssl.KeyManager;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The client certificate for Redis. */
final class RedisTlsOptions {

    private static final String CERTIFICATE = "--redis-tls-cert";
    private static final String KEY = "--redis-tls-key";

    /** A file of authorities may also have other blocks, which the JDK's parser refuses. */
    private static final Pattern PEM_CERTIFICATE =
            Pattern.compile("-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----");

    @Option(
            names = CERTIFICATE,
            paramLabel = "FILE",
            description = "Redis: client certificate (PEM) for rediss://, followed by the intermediate ones.")
    private @Nullable Path certificate;

    @Option(
            names = KEY,
            paramLabel = "FILE",
            description = "Redis: private key (PEM, without a password) of " + CERTIFICATE + ".")
    private @Nullable Path key;

    boolean isGiven() {
        return certificate != null || key != null;
    }

    /** Returns what opens connections to Redis, and to the other nodes of its cluster. */
    RedisSource.Connector connector(RedisAddress address, ConnectionOptions connection) {
        SSLContext tls = tls(address, connection);
        return node -> RedisConnection.open(node, tls, connection.timeout());
    }

    /**
     * The TLS settings for Redis: the authorities of the connection, and the client certificate.
     *
     * @return null for those of the JDK
     * @throws Usage if the options or their files are wrong
     */
    private @Nullable SSLContext tls(RedisAddress address, ConnectionOptions connection) {
        SSLContext withoutCertificate = connection.tls(); // This also checks the file of the authorities.
        if (certificate == null && key == null) {
            return withoutCertificate;
        }
        if (certificate == null || key == null || !address.tls()) {
            throw new Usage(CERTIFICATE + " and " + KEY + " must be given together, and need a rediss:// address.");
        }
        try {
            KeyManager[] keys = ClientCertificate.keyManagers(
                    CERTIFICATE, CredentialFile.text(CERTIFICATE, certificate), KEY, CredentialFile.hidden(KEY, key));
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(keys, withoutCertificate == null ? null : authorities(connection), null);
            return context;
        } catch (IOException | GeneralSecurityException e) {
            throw new Usage("The client certificate for Redis cannot be used: " + e.getMessage() + ".");
        }
    }

    private static TrustManager[] authorities(ConnectionOptions connection)
            throws IOException, GeneralSecurityException {
        Path file = new Paths(connection.environment())
                .convert(connection.variables().getOrDefault("VARVE_TLS_CA", ""));
        String pem = PEM_CERTIFICATE
                .matcher(CredentialFile.text("--tls-ca", file))
                .results()
                .map(MatchResult::group)
                .collect(Collectors.joining("\n"));
        KeyStore trusted = KeyStore.getInstance(KeyStore.getDefaultType());
        trusted.load(null, null);
        for (Certificate each : CertificateFactory.getInstance("X.509")
                .generateCertificates(new ByteArrayInputStream(pem.getBytes(UTF_8)))) {
            trusted.setCertificateEntry("authority " + trusted.size(), each);
        }
        TrustManagerFactory trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(trusted);
        return trust.getTrustManagers();
    }
}
