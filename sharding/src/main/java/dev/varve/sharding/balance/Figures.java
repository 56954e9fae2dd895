package dev.varve.sharding.balance;

import java.util.List;
import java.util.Locale;

/** The figures in the reasons of steps. */
final class Figures {

    private static final List<String> UNITS = List.of("KiB", "MiB", "GiB", "TiB", "PiB", "EiB");

    private Figures() {}

    static String size(long bytes) {
        int unit = (63 - Long.numberOfLeadingZeros(Math.max(1, bytes))) / 10;
        return unit == 0
                ? bytes + " B"
                : String.format(Locale.ROOT, "%.1f %s", (double) bytes / (1L << (10 * unit)), UNITS.get(unit - 1));
    }

    static String rate(double requests) {
        long rounded = Math.round(requests);
        return String.format(Locale.ROOT, "%,d %s a second", rounded, rounded == 1 ? "request" : "requests");
    }
}
