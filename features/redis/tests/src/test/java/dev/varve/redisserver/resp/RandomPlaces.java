package dev.varve.redisserver.resp;

import dev.varve.redisserver.resp.RedisSocket.Reply;
import java.util.List;
import java.util.Locale;

/**
 * The {@code GEO} commands. {@code x} is a longitude, {@code y} a latitude, {@code r} a length, {@code u} a unit,
 * {@code w} an option that adds to the reply, and {@code o} an order. Each round has its own region and scale.
 */
final class RandomPlaces extends RandomCollections {

    private final double longitude = random.nextInt(4) == 0 ? 180 : random.nextDouble(-180, 180);
    private final double latitude = random.nextDouble(-75, 75);
    private final double degrees = Math.pow(10, random.nextDouble(-1, 2));

    RandomPlaces(Round round) {
        super(round);
    }

    @Override
    List<String> forms() {
        return List.of(
                "GEOADD k x y m|GEOADD k NX x y m x y m|GEOADD k XX CH x y m|GEOADD k CH x y m|GEOADD k NX XX x y m|"
                        + refill("GEOADD", "x y m"),
                "GEOPOS k m m|GEOHASH k m m|GEODIST k m m|GEODIST k m m u|ZSCORE k m|ZREM k m|GEOADD k x 86 m",
                "GEOSEARCH k FROMLONLAT x y BYRADIUS r u|GEOSEARCH k FROMMEMBER m BYBOX r r u w w"
                        + "|GEOSEARCH k BYBOX r r u FROMLONLAT x y o w|GEOSEARCH k FROMMEMBER m BYRADIUS r u COUNT n w"
                        + "|GEOSEARCH k FROMLONLAT x y BYRADIUS r u COUNT n ANY|GEOSEARCH k FROMMEMBER m o w w w",
                "GEORADIUS k x y r u w w w|GEORADIUS_RO k x y r u o COUNT n|GEORADIUSBYMEMBER k m r u COUNT n ANY o"
                        + "|GEORADIUSBYMEMBER_RO k m r u|GEORADIUS_RO k x y r u STORE out|GEORADIUS k x y r u ANY",
                "GEOSEARCHSTORE k k FROMLONLAT x y BYBOX r r u|GEORADIUS k x y r u COUNT n STORE k"
                        + "|GEOSEARCHSTORE out k FROMMEMBER m BYRADIUS r u o COUNT n STOREDIST"
                        + "|GEORADIUSBYMEMBER k m r u STOREDIST out|GEORADIUS k x y r u w STORE out",
                "ZRANGE out 0 -1 WITHSCORES|ZRANGE k 0 -1 WITHSCORES");
    }

    @Override
    String argument(String word) {
        return switch (word) {
            case "x" -> text(Math.IEEEremainder(longitude + random.nextDouble(-degrees, degrees), 360));
            case "y" -> text(random.nextDouble(Math.max(-85, latitude - degrees), Math.min(85, latitude + degrees)));
            case "r" -> text(degrees * Math.pow(10, random.nextDouble(0.5, 2.7)));
            case "u" -> pick("km", "km", "KM", "mi", "mi", "m", "ft");
            case "w" -> pick("WITHDIST", "WITHHASH", "WITHCOORD");
            case "o" -> pick("ASC", "DESC");
            default -> super.argument(word);
        };
    }

    private static String text(double number) {
        return String.format(Locale.ROOT, "%.7f", number);
    }

    @Override
    List<List<String>> fill() {
        return fill("GEOADD", "x y m");
    }

    /** Only the key {@code out} may hold distances. As places, they would be so close that they have no order. */
    @Override
    boolean isComparable(List<String> words) {
        return words.contains("out") || words.stream().noneMatch("STOREDIST"::equalsIgnoreCase);
    }

    /**
     * The last digits of a stored distance depend on the library for sines, those of a point on the version. A point
     * can lie exactly between two floats, so its text is first read as the double that it stands for.
     */
    @Override
    Reply comparable(List<String> command, Reply reply) {
        String[] parts = reply.text().split("(?<=^,)|(?<=^\\$\\d\\d) ", 2);
        String text = parts.length == 2 && parts[1].matches("-?\\d+\\.\\d{8,}(e[+-]\\d+)?")
                ? parts[0].charAt(0) + Float.toString((float) Double.parseDouble(parts[1]))
                : reply.text();
        return new Reply(
                text,
                reply.elements().stream()
                        .map(element -> comparable(command, element))
                        .toList());
    }
}
