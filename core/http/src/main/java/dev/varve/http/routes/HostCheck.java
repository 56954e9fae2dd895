package dev.varve.http.routes;

import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.ProblemException;
import io.netty.util.NetUtil;
import java.net.InetSocketAddress;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Refuses requests of web pages that use DNS rebinding: the page's own DNS name resolves to this machine, so the
 * browser treats the server as the page's own server. The page cannot change the {@code Host} header, which has the
 * page's name. The port in that header proves nothing, because containers and tunnels forward other ports.
 *
 * <p>Proxies and containers use names that nobody can register in the public DNS. An attacker on the local network can
 * still answer for such a name, so the server accepts only the forms that a browser does not send when it connects
 * directly to a port such as 8080.
 *
 * <p>A server checks if it listens on a loopback address, or has {@code --allowed-hosts}. Any other server cannot know
 * the names by which its clients reach it. Immutable.
 */
final class HostCheck {

    /** Accepts every name. */
    static final HostCheck NONE = new HostCheck(Set.of(), 0, false);

    private static final int SHOWN_CHARACTERS_MAX = 200;

    /** A name without a dot and without a port, as nginx sends the name of an upstream. */
    private static final Pattern SINGLE_LABEL = Pattern.compile("[A-Za-z0-9_-]+");

    private static final Pattern NAME_AND_PORT = Pattern.compile("([A-Za-z0-9._-]++)(?::([0-9]{1,5}))?");

    /** In small letters; empty to accept every name. */
    private final Set<String> names;

    private final int port;

    /** False if the operator lists the names, since such a server is often reached through a forwarded port. */
    private final boolean acceptsDockerNames;

    private HostCheck(Set<String> names, int port, boolean acceptsDockerNames) {
        this.names = names;
        this.port = port;
        this.acceptsDockerNames = acceptsDockerNames;
    }

    /** Creates the check for a server that listens on this address. */
    static HostCheck of(InetSocketAddress address, ServerOptions options) {
        if (!address.getAddress().isLoopbackAddress() && options.allowedHosts().isEmpty()) {
            return NONE;
        }
        String advertised = options.advertisedHttp();
        Stream<String> own =
                Stream.of(options.httpHost(), advertised == null ? options.hostFor(address) : name(advertised));
        Set<String> names = Stream.concat(own, options.allowedHosts().stream())
                .map(name -> name.toLowerCase(Locale.ROOT))
                .collect(Collectors.toUnmodifiableSet());
        return new HostCheck(names, address.getPort(), options.allowedHosts().isEmpty());
    }

    /**
     * Checks the {@code Host} of a request.
     *
     * @param host the header, or null if there is none, as in HTTP/1.0. Browsers always send it
     * @throws ProblemException if it has an unknown name
     */
    void check(@Nullable String host) {
        if (names.isEmpty() || host == null || host.isEmpty() || isKnown(name(host))) {
            return;
        }
        if (SINGLE_LABEL.matcher(host).matches() || (acceptsDockerNames && isForwardedDockerName(host))) {
            return;
        }
        String shown = host.length() <= SHOWN_CHARACTERS_MAX ? host : host.substring(0, SHOWN_CHARACTERS_MAX) + "...";
        throw new ProblemException(
                ErrorCode.UNKNOWN_HOST,
                "The server does not know the host \"" + shown
                        + "\". A web page may have made this name resolve to this machine (DNS rebinding).",
                "Use an IP address or localhost. If the name is your own, or a proxy passes it on, add it to"
                        + " --allowed-hosts of the server, without a port.");
    }

    private boolean isKnown(String name) {
        if (NetUtil.isValidIpV4Address(name) || (name.startsWith("[") && NetUtil.isValidIpV6Address(name))) {
            return true;
        }
        String lower = name.toLowerCase(Locale.ROOT);
        return lower.equals("localhost") || lower.endsWith(".localhost") || names.contains(lower);
    }

    /**
     * Returns whether the last label has an underscore, as in {@code stack_service} or {@code node.stack_network}, and
     * the header lacks the port of this server. No top-level domain has an underscore.
     */
    private boolean isForwardedDockerName(String host) {
        Matcher parts = NAME_AND_PORT.matcher(host);
        if (!parts.matches()) {
            return false;
        }
        String name = parts.group(1);
        String sentPort = parts.group(2);
        return name.lastIndexOf('_') > name.lastIndexOf('.')
                && (sentPort == null || Integer.parseInt(sentPort) != port);
    }

    /** Returns a host without its port. The colons of an IPv6 address are inside brackets. */
    private static String name(String host) {
        int colon = host.endsWith("]") ? -1 : host.lastIndexOf(':');
        return colon < 0 ? host : host.substring(0, colon);
    }
}
