package dev.varve.client;

import java.net.URI;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;

/** Parses the URLs of servers. */
final class ServerUrls {

    private static final Pattern USER_INFO = Pattern.compile("^([^/]*://)?[^/]*@");

    private ServerUrls() {}

    /** Parses a comma-separated list of {@code host:port} pairs and URLs. */
    static List<URI> parse(String urls) {
        List<URI> servers = List.of(urls.split(",")).stream()
                .map(String::strip)
                .filter(s -> !s.isEmpty())
                .map(ServerUrls::parseOne)
                .toList();
        if (servers.isEmpty()) {
            throw new IllegalArgumentException(
                    "the URL of a server is missing. Use http://HOST:PORT, and commas between several");
        }
        return servers;
    }

    private static URI parseOne(String text) {
        if (USER_INFO.matcher(text).find()) { // The message must not repeat it.
            throw new IllegalArgumentException("a URL must not have a user or secret (USER:SECRET@HOST), because other"
                    + " users of the machine could see it");
        }
        String url = text.contains("://") ? text : "http://" + text;
        while (url.endsWith("/")) {
            url = url.substring(0, url.length() - 1);
        }
        try {
            URI uri = URI.create(url);
            String scheme = uri.getScheme().toLowerCase(Locale.ROOT);
            if (HostNames.isNamed(uri)
                    && uri.getRawQuery() == null
                    && uri.getRawFragment() == null
                    && (scheme.equals("http") || scheme.equals("https"))) {
                return uri;
            }
        } catch (IllegalArgumentException malformed) {
            // Every invalid URL gets the message below.
        }
        throw new IllegalArgumentException(
                "'" + text + "' is not the URL of a server. Use http://HOST:PORT, and commas between several");
    }

    /** Returns whether a URL demands TLS. */
    static boolean isSecure(URI server) {
        return "https".equalsIgnoreCase(server.getScheme());
    }

    /** Returns the URL of the same server without TLS. */
    static URI withoutTls(URI server) {
        return URI.create("http" + server.toString().substring("https".length()));
    }
}
