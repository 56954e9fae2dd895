package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.CredentialFile;
import dev.varve.cli.Paths;
import dev.varve.cli.Usage;
import dev.varve.http.ClientCertificate;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import dev.varve.transfer.redis.RedisSentinels;
import dev.varve.transfer.redis.RedisSource;
import dev.varve.transfer.redis.ServerTrust;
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
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The client certificate for Redis, and the name in the certificate of Redis. */
final class RedisTlsOptions {

    private static final String CERTIFICATE = "--redis-tls-cert";
    private static final String KEY = "--redis-tls-key";
    private static final String NAME = "--redis-tls-name";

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

    @Option(
            names = NAME,
            paramLabel = "NAME",
            description = "Redis: the name that its certificate must have, if that is not the host of the address, as"
                    + " through a tunnel. In a Redis Cluster it applies to every node.")
    private @Nullable String name;

    boolean isGiven() {
        return certificate != null || key != null || name != null;
    }

    /**
     * Returns what opens connections to Redis, and to the other nodes of its cluster.
     *
     * @throws Usage if the options or their files are wrong
     */
    RedisSource.Connector connector(RedisAddress address, ConnectionOptions connection) {
        boolean hasAuthorities = connection.tls() != null; // This also checks their file.
        if ((certificate == null) != (key == null)) {
            throw new Usage(CERTIFICATE + " and " + KEY + " must be given together.");
        } else if (isGiven() && !address.tls()) {
            throw new Usage(CERTIFICATE + ", " + KEY + " and " + NAME + " need a rediss:// address.");
        } else if (name != null && name.isBlank()) {
            throw new Usage(NAME + " takes a name from the certificate of Redis, such as cache.example.com.");
        }
        SSLContext tls = address.tls() ? tls(hasAuthorities ? connection : null) : null;
        return new RedisSentinels(
                node -> RedisConnection.open(node, tls, name == null ? node.host() : name, connection.timeout()));
    }

    /** @param trusting names the authorities; null for those of the JDK */
    private SSLContext tls(@Nullable ConnectionOptions trusting) {
        try {
            KeyManager[] keys = certificate == null || key == null
                    ? null
                    : ClientCertificate.keyManagers(
                            CERTIFICATE,
                            CredentialFile.text(CERTIFICATE, certificate),
                            KEY,
                            CredentialFile.hidden(KEY, key));
            TrustManager trust = ServerTrust.of(trusting == null ? null : authorities(trusting), name);
            SSLContext context = SSLContext.getInstance("TLS");
            context.init(keys, new TrustManager[] {trust}, null);
            return context;
        } catch (IOException | GeneralSecurityException e) {
            throw new Usage("The certificates for Redis cannot be used: " + e.getMessage() + ".");
        }
    }

    private static KeyStore authorities(ConnectionOptions connection) throws IOException, GeneralSecurityException {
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
        return trusted;
    }
}
