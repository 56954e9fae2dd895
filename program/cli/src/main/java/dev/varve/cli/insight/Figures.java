package dev.varve.cli.insight;

import dev.varve.cli.Printable;
import dev.varve.protocol.ShownKey;
import dev.varve.storage.io.ByteSizes;
import java.time.Duration;
import java.util.Locale;

/** Numbers and keys as the tables show them. NaN is an unknown number, and is shown as a dash. */
public final class Figures {

    static final String UNKNOWN = "-";

    private Figures() {}

    static String count(double count) {
        return Double.isNaN(count) ? UNKNOWN : format("%,.0f", count);
    }

    /** Keeps a decimal of small rates, so that rare events do not look like none. */
    static String rate(double perSecond) {
        return perSecond > 0 && perSecond < 9.95 ? format("%.1f", Math.max(perSecond, 0.1)) : count(perSecond);
    }

    static String bytes(double bytes) {
        return Double.isNaN(bytes) ? UNKNOWN : ByteSizes.show(Math.round(bytes));
    }

    static String percent(double share) {
        if (Double.isNaN(share)) {
            return UNKNOWN;
        }
        return share > 0 && share < 0.005 ? "<1%" : format("%.0f%%", 100 * share);
    }

    static String seconds(double seconds) {
        if (Double.isNaN(seconds)) {
            return UNKNOWN;
        }
        if (seconds >= 0.9995) {
            return format("%.1f s", seconds);
        }
        return format(seconds >= 0.00995 ? "%.0f ms" : seconds >= 0.000995 ? "%.1f ms" : "%.2f ms", seconds * 1e3);
    }

    static String micros(long micros) {
        return seconds(micros / 1e6);
    }

    static String age(Duration age) {
        if (age.toMinutes() < 2) {
            return Math.max(0, age.toSeconds()) + " s";
        }
        if (age.toHours() < 2) {
            return age.toMinutes() + " min";
        }
        return age.toDays() < 2 ? age.toHours() + " h" : age.toDays() + " d";
    }

    /** Returns a number with its noun, such as "1 key" or "1,200 keys". */
    public static String counted(long count, String noun) {
        return format("%,d ", count) + noun + (count == 1 ? "" : "s");
    }

    public static String key(ShownKey key) {
        return key.isHidden() ? "(hidden)" : Printable.of(key.bytes()) + (key.isCut() ? "..." : "");
    }

    private static String format(String format, Object number) {
        return String.format(Locale.ROOT, format, number);
    }
}
