package dev.varve.transfer.redis;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.client.Keys;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertificateException;
import java.security.cert.CertificateParsingException;
import java.security.cert.X509Certificate;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedTrustManager;
import org.jspecify.annotations.Nullable;

/**
 * Checks the certificate of a Redis as the JDK does, and tells a wrong name from an unknown authority. It also accepts
 * a name that the user has copied from the certificate, even if that is no host name, such as {@code Redis Server}.
 */
public final class ServerTrust extends X509ExtendedTrustManager {

    /** The kinds of alternative names for hosts and IP addresses (RFC 5280, 4.2.1.6). */
    private static final Set<Integer> HOST_KINDS = Set.of(2, 7);

    private static final Pattern COMMON_NAME = Pattern.compile("(?:^|[,+])CN=((?:[^\\\\,+]|\\\\.)+)");
    private static final int SHOWN_NAMES_MAX = 5;

    /** A trusted authority has issued the certificate, but for another name. The message is part of a sentence. */
    static final class OtherNameException extends CertificateException {
        private static final long serialVersionUID = 1L;

        private OtherNameException(List<String> names, CertificateException cause) {
            super(
                    "its certificate is for another name: "
                            + names.stream()
                                    .limit(SHOWN_NAMES_MAX)
                                    .map(ServerTrust::show)
                                    .collect(Collectors.joining(", "))
                            + ". If that is your Redis, as through a tunnel, give --redis-tls-name "
                            + show(names.getFirst()),
                    cause);
        }
    }

    private final X509ExtendedTrustManager jdk;
    private final @Nullable String givenName;

    private ServerTrust(X509ExtendedTrustManager jdk, @Nullable String givenName) {
        this.jdk = jdk;
        this.givenName = givenName;
    }

    /**
     * Returns the trust manager for connections to Redis.
     *
     * @param authorities null for those of the JDK
     * @param givenName the name that the user expects; null for the host of each connection
     */
    public static ServerTrust of(@Nullable KeyStore authorities, @Nullable String givenName)
            throws GeneralSecurityException {
        TrustManagerFactory factory = TrustManagerFactory.getInstance("PKIX");
        factory.init(authorities);
        return new ServerTrust((X509ExtendedTrustManager) factory.getTrustManagers()[0], givenName);
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType, Socket socket)
            throws CertificateException {
        try {
            jdk.checkServerTrusted(chain, authType, socket);
        } catch (CertificateException e) {
            if (e.getClass() != CertificateException.class) { // The JDK has a subclass for flaws of the chain.
                throw e;
            }
            jdk.checkServerTrusted(chain, authType); // This checks the chain, and no name.
            List<String> names = names(chain[0]);
            if (names.stream().noneMatch(name -> name.equalsIgnoreCase(givenName))) {
                throw new OtherNameException(names, e);
            }
        }
    }

    /** Returns at least one name: the hosts of a certificate, or else its common name, or else its subject. */
    private static List<String> names(X509Certificate certificate) throws CertificateParsingException {
        Collection<List<?>> alternatives = certificate.getSubjectAlternativeNames();
        List<String> hosts = alternatives == null
                ? List.of()
                : alternatives.stream()
                        .filter(pair -> pair.getFirst() instanceof Integer kind && HOST_KINDS.contains(kind))
                        .map(pair -> String.valueOf(pair.get(1)))
                        .toList();
        String subject = certificate.getSubjectX500Principal().getName();
        Matcher common = COMMON_NAME.matcher(subject);
        return !hosts.isEmpty() ? hosts : List.of(common.find() ? common.group(1) : subject);
    }

    private static String show(String name) {
        return Keys.show(name.getBytes(UTF_8));
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
            throws CertificateException {
        jdk.checkServerTrusted(chain, authType, engine);
    }

    @Override
    public void checkServerTrusted(X509Certificate[] chain, String authType) throws CertificateException {
        jdk.checkServerTrusted(chain, authType);
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType, Socket socket)
            throws CertificateException {
        jdk.checkClientTrusted(chain, authType, socket);
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
            throws CertificateException {
        jdk.checkClientTrusted(chain, authType, engine);
    }

    @Override
    public void checkClientTrusted(X509Certificate[] chain, String authType) throws CertificateException {
        jdk.checkClientTrusted(chain, authType);
    }

    @Override
    public X509Certificate[] getAcceptedIssuers() {
        return jdk.getAcceptedIssuers();
    }
}
