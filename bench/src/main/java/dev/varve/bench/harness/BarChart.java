package dev.varve.bench.harness;

import dev.varve.cli.chart.Svg;
import dev.varve.cli.chart.Svg.Anchor;
import java.math.BigDecimal;
import java.math.MathContext;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/** Draws horizontal bars in groups. The longest bar of each group has the full length. */
public final class BarChart {

    private static final int LENGTH = 380;
    private static final int TOP = 50;
    private static final int BAR = 16;
    private static final int GAP = 14;

    /** The viewer chooses the font. This is above the mean width of a character in the common ones, at 12 pixels. */
    private static final int CHARACTER = 7;

    private BarChart() {}

    /** A value. */
    public record Bar(String name, double value) {}

    /** A group of bars to compare. */
    public record Group(String title, List<Bar> bars) {}

    /**
     * Returns the chart as SVG.
     *
     * @param names the names of all bars; a name has the same colour in every group
     */
    public static String draw(String title, List<String> names, List<Group> groups) {
        int height = TOP
                + groups.stream()
                        .mapToInt(group -> group.bars().size() * BAR + GAP)
                        .sum();
        int left = 2 * GAP + widest(groups.stream().map(Group::title));
        int right = 2 * GAP
                + widest(groups.stream().flatMap(group -> group.bars().stream()).map(BarChart::label));
        Svg svg = new Svg(left + LENGTH + right, height);
        svg.text(GAP, 24, Anchor.START, 15, title);
        int y = TOP;
        for (Group group : groups) {
            svg.text(left - 10, y + BAR - 4, Anchor.END, 12, group.title());
            double longest = group.bars().stream().mapToDouble(Bar::value).max().orElse(1);
            for (Bar bar : group.bars()) {
                double length = LENGTH * bar.value() / longest;
                String color = Svg.COLORS.get(names.indexOf(bar.name()) % Svg.COLORS.size());
                svg.rectangle(left, y, length, BAR - 3, color);
                svg.text(left + length + 6, y + BAR - 5, Anchor.START, 12, label(bar));
                y += BAR;
            }
            y += GAP;
        }
        return svg.toString();
    }

    private static String label(Bar bar) {
        return bar.name() + "  " + rounded(bar.value());
    }

    /** Returns the pixels that the longest text needs. */
    static int widest(Stream<String> texts) {
        return CHARACTER * texts.mapToInt(String::length).max().orElse(0);
    }

    /** Formats a number with two significant digits, as the documentation does. Further digits are noise. */
    static String rounded(double value) {
        if (!Double.isFinite(value)) {
            return String.valueOf(value);
        }
        BigDecimal number = BigDecimal.valueOf(value).round(new MathContext(2));
        int decimals = Math.max(0, 2 - number.precision() + number.scale());
        return String.format(Locale.ROOT, "%,." + decimals + "f", number);
    }
}
