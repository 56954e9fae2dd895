package dev.varve.storage.io;

import java.util.List;
import java.util.Locale;

/** Sizes as messages and tables show them. The units are powers of 1,024. */
public final class ByteSizes {

    private static final List<String> UNITS = List.of("B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB");

    private ByteSizes() {}

    /** Returns a rounded size, such as "900 B", "1.5 KiB" or "300 MiB". */
    public static String show(long bytes) {
        int unit = (Long.SIZE - 1 - Long.numberOfLeadingZeros(Math.max(1, bytes))) / 10;
        double size = (double) bytes / (1L << (10 * unit));
        return String.format(Locale.ROOT, unit == 0 || size >= 100 ? "%.0f %s" : "%.1f %s", size, UNITS.get(unit));
    }

    /** Returns a size without rounding, such as "8 MiB" or "1,500 bytes". */
    public static String exact(long bytes) {
        int unit = bytes <= 0 ? 0 : Long.numberOfTrailingZeros(bytes) / 10;
        return unit == 0
                ? String.format(Locale.ROOT, "%,d bytes", bytes)
                : (bytes >> (10 * unit)) + " " + UNITS.get(unit);
    }
}
