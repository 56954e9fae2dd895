package dev.varve.http.options;

import java.net.URI;
import java.net.URISyntaxException;
import java.util.List;
import java.util.Locale;
import java.util.Objects;

/**
 * The origins of the web pages that may call the HTTP port.
 *
 * @param origins URLs without a path, or {@link #ANY}. They are kept in the form in which browsers send them
 */
public record AllowedOrigins(List<String> origins) {

    /** Admits the pages of all origins, if they send a secret. */
    public static final String ANY = "*";

    public static final AllowedOrigins NONE = new AllowedOrigins(List.of());

    /** @throws IllegalArgumentException if one is no origin */
    public AllowedOrigins {
        origins = origins.stream()
                .map(url -> url.equals(ANY) ? url : originOf(url))
                .toList();
    }

    private static String originOf(String url) {
        URI uri;
        try {
            uri = new URI(url.toLowerCase(Locale.ROOT));
        } catch (URISyntaxException e) {
            throw noOrigin(url);
        }
        // URI finds no host in a name with an underscore, which browsers take.
        String authority = Objects.requireNonNullElse(uri.getRawAuthority(), "");
        String origin = uri.getScheme() + "://" + authority;
        if (!authority.matches("([a-z0-9._-]+|\\[[0-9a-f:]+])(:[1-9][0-9]{0,4})?")
                || !(url.equalsIgnoreCase(origin) || url.equalsIgnoreCase(origin + "/"))) {
            throw noOrigin(url);
        }
        return origin.replaceFirst("^(http://.*):80$|^(https://.*):443$", "$1$2");
    }

    private static IllegalArgumentException noOrigin(String url) {
        return new IllegalArgumentException("--allow-origin has \"" + url
                + "\", which is no origin. Give scheme, host and port without a path, such as http://localhost:3000");
    }

    public boolean isEmpty() {
        return origins.isEmpty();
    }

    /** Returns whether the origin of a request is named, and not only admitted by {@link #ANY}. */
    public boolean lists(String origin) {
        return !origin.equals(ANY) && origins.contains(origin);
    }

    public boolean admits(String origin) {
        return lists(origin) || origins.contains(ANY);
    }
}
