package dev.varve.bench.harness;

import dev.varve.cli.chart.Svg;
import dev.varve.cli.chart.Svg.Anchor;
import java.util.List;

/** Draws ratios of rates as horizontal bars on one scale, with a line at 1. Ratios below 1 have another colour. */
public final class RatioChart {

    private static final int LENGTH = 440;
    private static final int TOP = 58;
    private static final int ROW = 20;
    private static final int GAP = 14;

    private RatioChart() {}

    /** Returns the chart as SVG. The value of each bar is a ratio. */
    public static String draw(String title, List<BarChart.Bar> bars) {
        int left = 2 * GAP + BarChart.widest(bars.stream().map(BarChart.Bar::name));
        int right = 2 * GAP + BarChart.widest(bars.stream().map(bar -> BarChart.rounded(bar.value())));
        int bottom = TOP + bars.size() * ROW;
        double unit = LENGTH / bars.stream().mapToDouble(BarChart.Bar::value).reduce(1, Math::max);

        Svg svg = new Svg(left + LENGTH + right, bottom + GAP);
        svg.text(GAP, 24, Anchor.START, 15, title);
        svg.text(left + unit, TOP - 10, Anchor.MIDDLE, 12, "equal");
        int y = TOP;
        for (BarChart.Bar bar : bars) {
            svg.text(left - 10, y + 12, Anchor.END, 12, bar.name());
            svg.rectangle(left, y, unit * bar.value(), ROW - 5, Svg.COLORS.get(bar.value() < 1 ? 1 : 0));
            // No number stands left of the line, which could cross it.
            svg.text(
                    left + unit * Math.max(1, bar.value()) + 6,
                    y + 12,
                    Anchor.START,
                    12,
                    BarChart.rounded(bar.value()));
            y += ROW;
        }
        svg.rectangle(left + unit, TOP - 5, 1, bottom - TOP + 5, "#333333");
        return svg.toString();
    }
}
