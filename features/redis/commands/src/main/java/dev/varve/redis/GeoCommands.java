package dev.varve.redis;

import static dev.varve.redis.RedisCommand.Flag.DENY_OOM;

import dev.varve.redis.GeoSearch.Form;
import dev.varve.redis.geo.Point;
import dev.varve.redis.types.SortedSet;
import dev.varve.sequencer.operations.Numbers;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** The commands on places, which are members of a sorted set. {@link GeoSearch} has the searches. */
final class GeoCommands {

    private GeoCommands() {}

    static Family family() {
        Keys mayStore = Keys.FIRST.foundBy(GeoSearch::keys);
        return new Family("geo")
                .write("geoadd", -5, Keys.FIRST, GeoCommands::geoadd, DENY_OOM)
                .read("geopos", -2, Keys.FIRST, MemberFunction.ofNames(GeoCommands::geopos))
                .read("geohash", -2, Keys.FIRST, MemberFunction.ofNames(GeoCommands::geohash))
                .read("geodist", -4, Keys.FIRST, GeoCommands::geodist)
                .read("geosearch", -7, Keys.FIRST, GeoSearch.of(Form.OPTIONS, false))
                .write("geosearchstore", -8, Keys.FIRST_TWO.changingFirst(), GeoSearch.of(Form.OPTIONS, true), DENY_OOM)
                .write("georadius", -6, mayStore, GeoSearch.of(Form.POINT, true), DENY_OOM)
                .read("georadius_ro", -6, Keys.FIRST, GeoSearch.of(Form.POINT, false))
                .write("georadiusbymember", -5, mayStore, GeoSearch.of(Form.MEMBER, true), DENY_OOM)
                .read("georadiusbymember_ro", -5, Keys.FIRST, GeoSearch.of(Form.MEMBER, false));
    }

    /** Calls {@code ZADD} with the scores of the points. */
    private static void geoadd(Call call, ReplyWriter out) {
        List<byte[]> zadd = new ArrayList<>(List.of(call.bytes(0), call.bytes(1)));
        boolean onlyNew = false;
        boolean onlyPresent = false;
        int first = 2;
        for (; first < call.size() && (call.is(first, "NX") || call.is(first, "XX") || call.is(first, "CH")); first++) {
            onlyNew |= call.is(first, "NX");
            onlyPresent |= call.is(first, "XX");
            zadd.add(call.bytes(first));
        }
        if ((call.size() - first) % 3 != 0 || (onlyNew && onlyPresent)) {
            throw CommandException.syntax();
        }
        for (int i = first; i < call.size(); i += 3) {
            call.view().spend(1);
            zadd.add(Numbers.text(point(call, i).score()));
            zadd.add(call.bytes(i + 2));
        }
        Arguments arguments = new Arguments(zadd.toArray(byte[][]::new));
        SortedSetCommands.add(new Call(arguments, call.database(), call.view(), call.node(), null), out, false);
    }

    private static void geopos(Call call, ReplyWriter out) {
        SortedSet set = SortedSetCommands.set(call, 1);
        out.array(call.size() - 2);
        for (int i = 2; i < call.size(); i++) {
            Point point = place(set, call.bytes(i));
            if (point == null) {
                out.nilArray();
            } else {
                write(out, point);
            }
        }
    }

    private static void geohash(Call call, ReplyWriter out) {
        SortedSet set = SortedSetCommands.set(call, 1);
        out.array(call.size() - 2);
        for (int i = 2; i < call.size(); i++) {
            Point point = place(set, call.bytes(i));
            if (point == null) {
                out.nil();
            } else {
                out.bulk(point.geohash());
            }
        }
    }

    private static void geodist(Call call, ReplyWriter out) {
        if (call.size() > 5) {
            throw CommandException.syntax();
        }
        double unitMeters = call.size() == 5 ? unitMeters(call, 4) : 1;
        SortedSet set = SortedSetCommands.set(call, 1);
        Point from = place(set, call.bytes(2));
        Point to = place(set, call.bytes(3));
        if (from == null || to == null) {
            out.nil();
        } else {
            writeDistance(out, from.metersTo(to) / unitMeters);
        }
    }

    /** Returns where a member is, or null if it does not exist. */
    static @Nullable Point place(@Nullable SortedSet set, byte[] member) {
        Double score = set == null ? null : set.score(member);
        return score == null ? null : Point.ofScore(score);
    }

    // ---- Arguments ----

    /** Returns the point whose longitude is at an index. Its latitude follows. */
    static Point point(Call call, int index) {
        String invalid = "value is not a valid float";
        Point point = new Point(number(call, index, invalid), number(call, index + 1, invalid));
        if (!point.isOnMap()) {
            throw new CommandException(
                    "ERR invalid longitude,latitude pair " + shown(point.longitude()) + "," + shown(point.latitude()));
        }
        return point;
    }

    private static String shown(double degrees) {
        return Double.isInfinite(degrees)
                ? Doubles.text(degrees)
                : (Math.copySign(1, degrees) < 0 ? "-" : "")
                        + rounded(Math.abs(degrees), 6).toPlainString();
    }

    static double number(Call call, int index, String invalid) {
        Double number = Doubles.parse(call.bytes(index));
        if (number == null) {
            throw new CommandException("ERR " + invalid);
        }
        return number;
    }

    static double unitMeters(Call call, int index) {
        return switch (call.shown(index).toLowerCase(Locale.ROOT)) {
            case "m" -> 1;
            case "km" -> 1000;
            case "ft" -> 0.3048;
            case "mi" -> 1609.34;
            default -> throw new CommandException("ERR unsupported unit provided. please use M, KM, FT, MI");
        };
    }

    // ---- Replies ----

    static void write(ReplyWriter out, Point point) {
        out.array(2);
        for (double degrees : new double[] {point.longitude(), point.latitude()}) {
            if (out.isVersion3()) {
                out.decimal(degrees);
            } else {
                out.bulk(rounded(degrees, 17).stripTrailingZeros().toPlainString());
            }
        }
    }

    static void writeDistance(ReplyWriter out, double distance) {
        out.bulk(BigDecimal.valueOf((long) Math.rint(distance * 10_000), 4).toPlainString());
    }

    private static BigDecimal rounded(double number, int decimals) {
        return new BigDecimal(number).setScale(decimals, RoundingMode.HALF_EVEN);
    }
}
