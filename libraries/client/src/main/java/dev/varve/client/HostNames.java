package dev.varve.client;

import java.net.ConnectException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Resolves the names of servers that the client must reach by address:
 *
 * <ul>
 * <li>Names with an underscore, as Docker creates them ({@code stack_service}). {@link URI} finds no host in such a
 *     URL, and the HTTP client of the JDK refuses it.
 * <li>Names of this machine, without TLS. A server on a loopback address refuses host names that it does not know,
 *     because a web page could let its own name resolve to that address.
 * </ul>
 */
public final class HostNames {

    private static final Pattern AUTHORITY = Pattern.compile("([A-Za-z0-9._-]+)(?::([0-9]{1,5}))?");

    private HostNames() {}

    /** Resolves the host and port of a URL. Returns null if it has no host. */
    public static @Nullable InetSocketAddress lookUp(URI server) {
        String host = server.getHost();
        int port = server.getPort();
        if (host == null) {
            Matcher matcher = AUTHORITY.matcher(String.valueOf(server.getRawAuthority()));
            if (!matcher.matches()) {
                return null;
            }
            host = matcher.group(1);
            port = matcher.group(2) == null ? -1 : Integer.parseInt(matcher.group(2));
        }
        return new InetSocketAddress(host, port >= 0 ? port : "https".equalsIgnoreCase(server.getScheme()) ? 443 : 80);
    }

    /** Returns whether a URL names a server. */
    static boolean isNamed(URI server) {
        return server.getHost() != null
                || AUTHORITY.matcher(String.valueOf(server.getRawAuthority())).matches();
    }

    /** Returns the URL in a form that the HTTP client accepts. */
    static URI reachable(URI server) throws ConnectException {
        boolean usable = server.getHost() != null;
        if (usable && !"http".equalsIgnoreCase(server.getScheme())) {
            return server;
        }
        InetSocketAddress address = lookUp(server);
        if (address == null || address.isUnresolved()) {
            if (usable) {
                return server;
            }
            throw new ConnectException("cannot resolve the host name " + server.getRawAuthority());
        }
        if (usable && !address.getAddress().isLoopbackAddress()) {
            return server;
        }
        return withAddress(server, address.getAddress(), address.getPort());
    }

    static URI withAddress(URI server, InetAddress address, int port) {
        String literal = address.getHostAddress().replaceFirst("%.*", "");
        return URI.create(server.getScheme() + "://" + (literal.contains(":") ? "[" + literal + "]" : literal) + ":"
                + port + server.getRawPath());
    }
}
