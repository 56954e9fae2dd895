package dev.varve.bench.harness;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.bench.harness.BarChart.Bar;
import dev.varve.bench.harness.BarChart.Group;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

class BarChartTest {

    private static final String LONG_LABEL = "read beside a writer that overwrites, 1 KiB";

    /** The width of that label in DejaVu Sans, which is a wide font. */
    private static final double LONG_LABEL_PIXELS = 255;

    private static double endOfLongLabel(String svg) {
        return Pattern.compile("<text x=\"([\\d.]+)\"[^>]*>" + LONG_LABEL)
                .matcher(svg)
                .results()
                .mapToDouble(match -> Double.parseDouble(match.group(1)))
                .findFirst()
                .orElseThrow();
    }

    @Test
    void aLongLabelBeginsInsideTheImage() {
        String rates = BarChart.draw("", List.of("a"), List.of(new Group(LONG_LABEL, List.of(new Bar("a", 1)))));
        String ratios = RatioChart.draw("", List.of(new Bar(LONG_LABEL, 1)));

        assertThat(endOfLongLabel(rates)).isGreaterThan(LONG_LABEL_PIXELS);
        assertThat(endOfLongLabel(ratios)).isGreaterThan(LONG_LABEL_PIXELS);
    }

    @Test
    void numbersHaveTwoDigits() {
        assertThat(List.of(30_685.0, 9_993.0, 845.0, 1.59, 1.0, 0.8, 0.6998).stream()
                        .map(BarChart::rounded))
                .containsExactly("31,000", "10,000", "850", "1.6", "1.0", "0.80", "0.70");
    }

    @Test
    void ratiosShareOneScale() {
        String svg = RatioChart.draw("", List.of(new Bar("ahead", 2), new Bar("behind", 0.5)));

        assertThat(svg).contains("width=\"440.0\"", "width=\"110.0\"", ">2.0<", ">0.50<");
    }
}
