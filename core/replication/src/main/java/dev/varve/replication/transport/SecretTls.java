package dev.varve.replication.transport;

import com.google.protobuf.ByteString;
import dev.varve.replication.tls.SelfSignedKey;
import dev.varve.replication.tls.TestHandshake;
import io.netty.channel.Channel;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslHandler;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import java.io.IOException;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import javax.net.ssl.ExtendedSSLSession;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLKeyException;
import javax.net.ssl.SSLSession;
import javax.net.ssl.SSLSocket;

/**
 * TLS 1.3 between nodes that have a cluster secret and no certificates. The handshake authenticates nobody: the callee
 * presents a key that it has just generated, and the caller accepts any. Both sides then prove the secret inside the
 * session, and their proofs cover its {@linkplain #binding channel binding} [1]. A man in the middle has two sessions
 * with different bindings, so he cannot pass a proof on.
 *
 * <p>The nodes agree on TLS by a {@linkplain #mark mark} in their random numbers, as TLS 1.3 detects a downgrade [2].
 * The proofs of version 0.6.0 cover these numbers, but no new field of the hello. So nobody can remove a mark, and a
 * connection stays in clear text only if one side really is of that version. Thread-safe.
 *
 * <p>[1] RFC 9266. [2] RFC 8446, 4.1.3.
 */
final class SecretTls {

    private static final ByteString MARK = ByteString.copyFrom("VARVETLS", StandardCharsets.US_ASCII);

    private static final String BINDING_LABEL = "EXPORTER-Channel-Binding";
    private static final int BINDING_BYTES = 32;

    private final SslContext caller;
    private final SslContext callee;

    /** Generates the key. It also runs a handshake, because the first one of a JVM would stall the event loop. */
    SecretTls() {
        try {
            // Strangers can complete a handshake, so their sessions must not fill a cache.
            caller = TlsCredentials.withProtocol(SslContextBuilder.forClient())
                    .trustManager(InsecureTrustManagerFactory.INSTANCE)
                    .endpointIdentificationAlgorithm(null)
                    .sessionCacheSize(1)
                    .build();
            callee = TlsCredentials.withProtocol(
                            SslContextBuilder.forServer(SelfSignedKey.generate().keyManagers()))
                    .sessionCacheSize(1)
                    .build();
            TestHandshake.run(caller, callee);
        } catch (SSLException e) {
            throw new IllegalStateException("this Java cannot use TLS 1.3 with a P-256 key", e);
        }
    }

    /** Replaces the end of a random number by the mark of a node that encrypts. */
    static ByteString mark(ByteString nonce) {
        return nonce.substring(0, nonce.size() - MARK.size()).concat(MARK);
    }

    static boolean isMarked(ByteString nonce) {
        return nonce.endsWith(MARK);
    }

    /** Encrypts all further bytes of a connection. */
    void start(Channel channel, boolean calls) {
        channel.pipeline().addFirst(TlsCredentials.handler(calls ? caller : callee, channel.alloc()));
    }

    /** Like {@link #start}, for a caller that blocks. Returns when the handshake is complete. */
    SSLSocket connect(Socket socket) throws IOException {
        return TlsCredentials.connect(caller, socket);
    }

    /** Returns whether a connection has begun a TLS handshake that is not complete. */
    static boolean isShakingHands(Channel channel) {
        SslHandler handler = channel.pipeline().get(SslHandler.class);
        return handler != null && !handler.handshakeFuture().isSuccess();
    }

    /** Returns the channel binding of a connection whose handshake is complete. */
    static ByteString binding(Channel channel) throws GreetingException {
        return binding(channel.pipeline().get(SslHandler.class).engine().getSession());
    }

    /** Returns a value that only the two ends of a TLS session share. */
    static ByteString binding(SSLSession session) throws GreetingException {
        try {
            return ByteString.copyFrom(
                    ((ExtendedSSLSession) session).exportKeyingMaterialData(BINDING_LABEL, new byte[0], BINDING_BYTES));
        } catch (SSLKeyException e) {
            throw new GreetingException("the TLS session has no channel binding: " + e.getMessage());
        }
    }
}
