package dev.varve.replication.transport;

import dev.varve.replication.tls.CertificateChain;
import dev.varve.replication.tls.CertifiedKey;
import dev.varve.replication.tls.TestHandshake;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.handler.codec.DecoderException;
import io.netty.handler.ssl.ClientAuth;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.NotSslRecordException;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.SslProvider;
import java.io.EOFException;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketException;
import java.nio.channels.ClosedChannelException;
import java.security.cert.Certificate;
import java.security.cert.CertificateExpiredException;
import java.security.cert.CertificateNotYetValidException;
import java.security.cert.CertificateParsingException;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import javax.naming.InvalidNameException;
import javax.naming.ldap.LdapName;
import javax.naming.ldap.Rdn;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import javax.net.ssl.SSLSocket;
import org.jspecify.annotations.Nullable;

/**
 * The certificate and key of a node, and the authority that must have signed the certificates of all nodes. Both sides
 * of a connection present their certificates (TLS 1.3). {@link TransportSecurity#checkCertificate} checks the name in a
 * certificate, because nodes are identified by name and not by host. Thread-safe.
 */
public final class TlsCredentials {

    private static final String PROTOCOL = "TLSv1.3";
    private static final int DNS_NAME = 2;

    /** The JDK has no exception types for TLS alerts and for failed writes. Only its messages tell them apart. */
    private static final Pattern HANG_UP = Pattern.compile("close_notify|user_canceled|Broken pipe|Connection reset");

    private static final Pattern ABOUT_CERTIFICATES = Pattern.compile("(?i)certifica|unknown_ca|PKIX|signature");

    private final String node;
    private volatile Contexts contexts;

    /**
     * The settings for new connections.
     *
     * @param chain the certificate of the node and its intermediate certificates
     * @param expires when the first certificate that the node needs expires
     */
    private record Contexts(SslContext callee, SslContext caller, CertificateChain chain, Instant expires) {}

    private TlsCredentials(String node, Contexts contexts) {
        this.node = node;
        this.contexts = contexts;
    }

    /**
     * Reads the credentials. All files are in PEM format.
     *
     * @param node the name of this node, which must be in its certificate
     * @param certificate the certificate of the node, followed by the intermediate certificates
     * @param key the key of the node, without a password
     * @param authority the certificates of the trusted authorities
     * @throws IOException if one of them is invalid; the message tells which
     */
    public static TlsCredentials of(String node, String certificate, String key, String authority) throws IOException {
        return new TlsCredentials(node, contexts(node, certificate, key, authority));
    }

    /**
     * Replaces the credentials for new connections. Existing connections keep theirs.
     *
     * @throws IOException if the new ones are invalid, as for {@link #of}; then nothing changes
     */
    public void renew(String certificate, String key, String authority) throws IOException {
        contexts = contexts(node, certificate, key, authority);
    }

    /** Returns when the node's certificate or one of its issuers expires, whichever is first. */
    public Instant expires() {
        return contexts.expires();
    }

    private static Contexts contexts(String node, String certificate, String key, String authority) throws IOException {
        CertificateChain chain = CertificateChain.parse("--raft-tls-cert", certificate);
        Set<String> names = names(chain.first());
        if (!names.contains(node)) {
            throw new IOException("the certificate of --raft-tls-cert is for " + names + ", not for this node, '" + node
                    + "' (--node-id): the node's name must be its common name or a subject alternative name (DNS)");
        }
        CertificateChain authorities = CertificateChain.parse("--raft-tls-ca", authority);
        chain.checkDates();
        KeyManagerFactory keys =
                CertifiedKey.parse(chain, "--raft-tls-key", key).keyManagers();
        try {
            SslContextBuilder forCallee = SslContextBuilder.forServer(keys);
            SslContextBuilder forCaller = SslContextBuilder.forClient().keyManager(keys);
            Contexts contexts = new Contexts(
                    trusting(forCallee, authorities)
                            .clientAuth(ClientAuth.REQUIRE)
                            .build(),
                    // The name in the peer's certificate is a node's name, not a host's. TransportSecurity checks it.
                    trusting(forCaller, authorities)
                            .endpointIdentificationAlgorithm(null)
                            .build(),
                    chain,
                    expires(chain, authorities));
            TestHandshake.run(contexts.caller(), contexts.callee());
            return contexts;
        } catch (IllegalArgumentException | SSLException e) {
            chain.checkDates(); // A certificate may have expired since the first check.
            throw new IOException(
                    "the files of --raft-tls-cert, --raft-tls-key and --raft-tls-ca do not match: " + e.getMessage(),
                    e);
        }
    }

    /**
     * The node needs every certificate of its chain. Of the authorities, which may be old and new ones, it needs the
     * one that expires last.
     */
    private static Instant expires(CertificateChain chain, CertificateChain authorities) {
        Instant ofChain = chain.firstExpiry();
        Instant ofAuthorities = authorities.lastExpiry();
        return ofChain.isBefore(ofAuthorities) ? ofChain : ofAuthorities;
    }

    private static SslContextBuilder trusting(SslContextBuilder builder, CertificateChain authorities) {
        return withProtocol(builder).trustManager(authorities.certificates());
    }

    static SslContextBuilder withProtocol(SslContextBuilder builder) {
        return builder.sslProvider(SslProvider.JDK).protocols(PROTOCOL);
    }

    /** Returns the TLS handler for a connection that this node makes or accepts. */
    SslHandler handler(ByteBufAllocator allocator, boolean calls) {
        return handler(calls ? contexts.caller() : contexts.callee(), allocator);
    }

    static SslHandler handler(SslContext context, ByteBufAllocator allocator) {
        SslHandler handler = context.newHandler(allocator);
        handler.setHandshakeTimeoutMillis(0); // The ConnectLimit covers the handshake.
        return handler;
    }

    /**
     * Closes a connection without a TLS alert. In the middle of a handshake the peer may be unable to decrypt an alert,
     * and would report a fault of TLS.
     */
    static void abort(Channel channel) {
        ChannelHandlerContext tls = channel.pipeline().context(SslHandler.class);
        var _ = tls == null ? channel.close() : tls.close();
    }

    /** Returns whether a failure only says that the peer closed or reset the connection. */
    static boolean isHangUp(Throwable failure) {
        for (Throwable each = failure; each != null; each = each.getCause()) {
            if (each instanceof ClosedChannelException
                    || each instanceof SocketException
                    || each instanceof EOFException
                    || (each instanceof IOException && mentions(each, HANG_UP))) {
                return true;
            }
        }
        return false;
    }

    private static boolean mentions(Throwable failure, Pattern words) {
        return words.matcher(String.valueOf(failure.getMessage())).find();
    }

    /**
     * Creates a TLS socket on top of a connected one. Blocks until the handshake is complete, so the peer has presented
     * its certificate.
     */
    SSLSocket connect(Socket socket) throws IOException {
        return connect(contexts.caller(), socket);
    }

    static SSLSocket connect(SslContext caller, Socket socket) throws IOException {
        SSLSocket secured = (SSLSocket) ((JdkSslContext) caller)
                .context()
                .getSocketFactory()
                .createSocket(socket, socket.getInetAddress().getHostAddress(), socket.getPort(), true);
        secured.setEnabledProtocols(new String[] {PROTOCOL});
        secured.startHandshake();
        return secured;
    }

    /** Returns the names for which the peer's certificate is valid, or null without TLS. */
    static @Nullable Set<String> names(Channel channel) {
        SslHandler handler = channel.pipeline().get(SslHandler.class);
        return handler == null ? null : names(handler.engine().getSession());
    }

    /** Returns the names for which the peer's certificate is valid. Returns an empty set if it presented none. */
    static Set<String> names(SSLSession session) {
        try {
            return names(session.getPeerCertificates()[0]);
        } catch (SSLPeerUnverifiedException e) {
            return Set.of();
        }
    }

    private static Set<String> names(Certificate certificate) {
        Set<String> names = new TreeSet<>();
        if (certificate instanceof X509Certificate known) {
            try {
                addAlternatives(known, names);
                addCommonNames(known, names);
            } catch (CertificateParsingException | InvalidNameException e) {
                return Set.of(); // The certificate has no valid names.
            }
        }
        return names;
    }

    private static void addAlternatives(X509Certificate certificate, Set<String> names)
            throws CertificateParsingException {
        Collection<List<?>> alternatives = certificate.getSubjectAlternativeNames();
        if (alternatives != null) {
            alternatives.stream()
                    .filter(name -> name.getFirst().equals(DNS_NAME))
                    .forEach(name -> names.add(String.valueOf(name.get(1))));
        }
    }

    private static void addCommonNames(X509Certificate certificate, Set<String> names) throws InvalidNameException {
        for (Rdn part : new LdapName(certificate.getSubjectX500Principal().getName()).getRdns()) {
            if (part.getType().equalsIgnoreCase("CN")) {
                names.add(String.valueOf(part.getValue()));
            }
        }
    }

    /**
     * Explains the failure of a connection.
     *
     * @param own the credentials of this node, or null if it has none
     */
    static String words(Throwable failure, @Nullable TlsCredentials own) {
        Throwable cause =
                failure instanceof DecoderException && failure.getCause() != null ? failure.getCause() : failure;
        String remedy = own == null ? "" : ": give --raft-tls-cert to all nodes, or to none";
        if (cause instanceof NotSslRecordException) {
            return "this node uses TLS, but the peer does not" + remedy;
        }
        for (Throwable each = cause; each != null; each = each.getCause()) {
            if (each instanceof CertificateExpiredException) {
                return "the certificate of the other node, or of its authority, has expired (" + each.getMessage()
                        + "): replace it there (--raft-tls-cert)";
            }
            if (each instanceof CertificateNotYetValidException) {
                return "the certificate of the other node is not valid yet (" + each.getMessage()
                        + "): is the clock of a machine wrong?";
            }
        }
        if (cause instanceof SSLException) {
            try { // The other node does not tell what is wrong with this node's certificate.
                if (own != null) {
                    own.contexts.chain().checkDates();
                }
            } catch (IOException e) {
                return String.valueOf(e.getMessage());
            }
            String failed = "the TLS handshake failed: " + cause.getMessage();
            return own != null && mentions(cause, ABOUT_CERTIFICATES)
                    ? failed + ": do both nodes have a --raft-tls-cert signed by an authority of --raft-tls-ca?"
                    : failed;
        }
        if (cause instanceof ClosedChannelException) {
            return "the peer ended the TLS handshake" + remedy;
        }
        // Netty puts the name of the system call before the message of the operating system.
        return cause instanceof IOException && cause.getMessage() != null
                ? cause.getMessage().replaceFirst("^\\w+\\(\\.\\.\\) failed[^:]*: ", "")
                : cause.toString();
    }
}
