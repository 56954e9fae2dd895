package dev.varve.cli;

/** Draws the bars of charts as text. */
public final class Bars {

    private static final String EIGHTHS = " ▏▎▍▌▋▊▉█";

    private Bars() {}

    /** Returns a bar that fills this share of the columns, to an eighth of a column. */
    public static String of(double share, int columns) {
        int eighths = (int) Math.round(Math.clamp(share, 0, 1) * columns * 8);
        String full = "█".repeat(eighths / 8);
        return eighths % 8 == 0 ? full : full + EIGHTHS.charAt(eighths % 8);
    }
}
