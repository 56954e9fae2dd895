package dev.varve.http.net;

import io.netty.handler.ssl.SslContext;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * How the connections to a port are protected.
 *
 * @param tls the TLS settings of new connections, which change when a certificate is renewed; null if the port takes
 *     only plain connections
 * @param takesPlain true if requests without TLS are answered
 * @param requiresSecret true if every request needs a secret, except those to the open routes, whatever rights
 *     {@code anonymous} has
 */
public record PortSecurity(@Nullable Supplier<SslContext> tls, boolean takesPlain, boolean requiresSecret) {

    /** No protection: for ports that only this machine or a trusted network can reach. */
    public static final PortSecurity NONE = new PortSecurity(null, true, false);
}
