package dev.varve.transfer.redis;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.transfer.InvalidOptionException;
import java.io.ByteArrayOutputStream;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Where a Redis database is: {@code redis://[[USER:]PASSWORD@]HOST[:PORT][/DB]}, or {@code rediss://} with TLS. The
 * schemes {@code valkey} and {@code valkeys} mean the same. As text it has no password.
 *
 * @param user null for the default one
 * @param password null if there is none
 */
public record RedisAddress(
        boolean tls,
        String host,
        int port,
        int database,
        @Nullable String user,
        @Nullable String password) {

    private static final Pattern SCHEME = Pattern.compile("(?:redis|valkey)(s?)://", Pattern.CASE_INSENSITIVE);
    private static final Pattern PLACE =
            Pattern.compile("(\\[[0-9a-fA-F:.]+]|[^\\[\\]:/?#@\\s]+)(?::([0-9]{1,5}))?(?:/([0-9]{0,6}))?");
    private static final int PORT = 6379;
    private static final int PORT_MAX = 65_535;

    /** Whether a source is such an address. */
    public static boolean isIn(String source) {
        return SCHEME.matcher(source).lookingAt();
    }

    /**
     * Reads an address.
     *
     * @throws InvalidOptionException if it is malformed. The message does not repeat it, as it may hold a password
     */
    public static RedisAddress parse(String url, @Nullable String passwordElsewhere) {
        Matcher scheme = SCHEME.matcher(url);
        int at = url.lastIndexOf('@');
        Matcher place = PLACE.matcher(scheme.lookingAt() ? url.substring(Math.max(at + 1, scheme.end())) : "");
        int port = place.matches() && place.group(2) != null ? Integer.parseInt(place.group(2)) : PORT;
        if (!place.matches() || port == 0 || port > PORT_MAX) {
            throw new InvalidOptionException("The address of Redis is not valid. Use redis://HOST:PORT/DB, such as"
                    + " redis://127.0.0.1:6379/0, with USER:PASSWORD@ before HOST if needed.");
        }
        String login = at < 0 ? "" : url.substring(scheme.end(), at);
        int colon = login.indexOf(':');
        String database = place.group(3);
        return new RedisAddress(
                !scheme.group(1).isEmpty(),
                place.group(1).replaceAll("[\\[\\]]", ""),
                port,
                database == null || database.isEmpty() ? 0 : Integer.parseInt(database),
                colon <= 0 ? null : decode(login.substring(0, colon)),
                colon + 1 == login.length() ? passwordElsewhere : decode(login.substring(colon + 1)));
    }

    /** A percent sign that no two digits follow stands for itself. */
    private static String decode(String text) {
        byte[] bytes = text.getBytes(UTF_8);
        ByteArrayOutputStream decoded = new ByteArrayOutputStream();
        for (int i = 0; i < bytes.length; i++) {
            int high = bytes[i] == '%' && i + 2 < bytes.length ? Character.digit(bytes[i + 1], 16) : -1;
            int low = high < 0 ? -1 : Character.digit(bytes[i + 2], 16);
            if (low >= 0) {
                decoded.write(high << 4 | low);
                i += 2;
            } else {
                decoded.write(bytes[i]);
            }
        }
        return decoded.toString(UTF_8);
    }

    /** The same server and user, with this database. */
    public RedisAddress withDatabase(int number) {
        return new RedisAddress(tls, host, port, number, user, password);
    }

    /** The same server, and another of its databases. */
    String other(String otherDatabase) {
        return String.format(
                Locale.ROOT,
                "%s://%s:%d/%s",
                tls ? "rediss" : "redis",
                host.contains(":") ? "[" + host + "]" : host,
                port,
                otherDatabase);
    }

    @Override
    public String toString() {
        return other("" + database);
    }
}
