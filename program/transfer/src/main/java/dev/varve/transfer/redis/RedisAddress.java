package dev.varve.transfer.redis;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.transfer.InvalidOptionException;
import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Where a Redis database is: {@code redis://[[USER:]PASSWORD@]HOST[:PORT][/DB]}, or {@code rediss://} with TLS. The
 * schemes {@code valkey} and {@code valkeys} mean the same. As text it has no password.
 *
 * <p>{@code redis+sentinel://[[USER:]PASSWORD@]HOST[:PORT][,HOST[:PORT]...]/NAME[/DB]} stands for the server that these
 * sentinels name as the master: see {@link RedisSentinels}.
 *
 * @param host with sentinels, their name of the master
 * @param user null for the default one
 * @param password null if there is none
 * @param sentinels empty for the address of a server
 */
public record RedisAddress(
        boolean tls,
        String host,
        int port,
        int database,
        @Nullable String user,
        @Nullable String password,
        List<RedisAddress> sentinels) {

    private static final Pattern SCHEME =
            Pattern.compile("(?:redis|valkey)(s?)(\\+sentinel)?://", Pattern.CASE_INSENSITIVE);
    private static final Pattern PLACE =
            Pattern.compile("(\\[[0-9a-fA-F:.]+(?:%\\w+)?]|[^\\[\\]:/?#@,\\s\\p{Cntrl}]+)(?::([0-9]{1,5}))?");
    private static final Pattern OF_SERVER = Pattern.compile("(?<places>[^/,]+)(?:/(?<database>[0-9]{0,6}))?");
    private static final Pattern OF_SENTINELS =
            Pattern.compile("(?<places>[^/]+)/(?<name>[^/?#\\s]+)(?:/(?<database>[0-9]{0,6}))?");
    private static final int PORT = 6379;
    private static final int SENTINEL_PORT = 26_379;
    private static final int PORT_MAX = 65_535;

    public RedisAddress(
            boolean tls, String host, int port, int database, @Nullable String user, @Nullable String password) {
        this(tls, host, port, database, user, password, List.of());
    }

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
        if (!scheme.lookingAt()) {
            throw malformed(false);
        }
        boolean tls = !scheme.group(1).isEmpty();
        boolean hasSentinels = scheme.group(2) != null;
        int at = url.lastIndexOf('@');
        Matcher parts =
                (hasSentinels ? OF_SENTINELS : OF_SERVER).matcher(url.substring(Math.max(at + 1, scheme.end())));
        if (!parts.matches()) {
            throw malformed(hasSentinels);
        }
        List<RedisAddress> places = new ArrayList<>();
        for (String text : parts.group("places").split(",", -1)) {
            RedisAddress place = place(tls, text, hasSentinels ? SENTINEL_PORT : PORT);
            if (place == null) {
                throw malformed(hasSentinels);
            }
            places.add(place);
        }
        String login = at < 0 ? "" : url.substring(scheme.end(), at);
        int colon = login.indexOf(':');
        String database = parts.group("database");
        return new RedisAddress(
                tls,
                hasSentinels ? parts.group("name") : places.getFirst().host,
                hasSentinels ? 0 : places.getFirst().port,
                database == null || database.isEmpty() ? 0 : Integer.parseInt(database),
                colon <= 0 ? null : decode(login.substring(0, colon)),
                colon + 1 == login.length() ? passwordElsewhere : decode(login.substring(colon + 1)),
                hasSentinels ? List.copyOf(places) : List.of());
    }

    /** Reads {@code HOST[:PORT]}. Returns null if it is malformed. */
    private static @Nullable RedisAddress place(boolean tls, String text, int usualPort) {
        Matcher place = PLACE.matcher(text);
        if (!place.matches()) {
            return null;
        }
        int port = place.group(2) != null ? Integer.parseInt(place.group(2)) : usualPort;
        return port == 0 || port > PORT_MAX
                ? null
                : new RedisAddress(tls, place.group(1).replaceAll("[\\[\\]]", ""), port, 0, null, null);
    }

    private static InvalidOptionException malformed(boolean hasSentinels) {
        return new InvalidOptionException("The address of Redis is not valid. Use "
                + (hasSentinels
                        ? "redis+sentinel://HOST:PORT,HOST:PORT/NAME/DB, such as redis+sentinel://a,b,c/mymaster"
                        : "redis://HOST:PORT/DB, such as redis://127.0.0.1:6379/0")
                + ", with USER:PASSWORD@ before HOST if needed.");
    }

    /** Returns the same user and database on a server that another server has named; null if that name is malformed. */
    @Nullable
    RedisAddress at(String otherHost, String otherPort) {
        return at(bracketed(otherHost) + ":" + otherPort);
    }

    /** The same for {@code HOST[:PORT]}. */
    @Nullable
    RedisAddress at(String otherPlace) {
        RedisAddress other = place(tls, otherPlace, PORT);
        return other == null ? null : new RedisAddress(tls, other.host, other.port, database, user, password);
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
        return new RedisAddress(tls, host, port, number, user, password, sentinels);
    }

    /** The same server, and another of its databases. */
    String other(String otherDatabase) {
        String scheme = tls ? "rediss" : "redis";
        if (sentinels.isEmpty()) {
            return scheme + "://" + place() + "/" + otherDatabase;
        }
        String places = sentinels.stream().map(RedisAddress::place).collect(Collectors.joining(","));
        return scheme + "+sentinel://" + places + "/" + host + "/" + otherDatabase;
    }

    /** Returns {@code HOST:PORT}. */
    String place() {
        return bracketed(host) + ":" + port;
    }

    private static String bracketed(String host) {
        return host.contains(":") ? "[" + host + "]" : host;
    }

    @Override
    public String toString() {
        return other("" + database);
    }
}
