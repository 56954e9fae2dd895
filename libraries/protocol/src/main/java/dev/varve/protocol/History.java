package dev.varve.protocol;

import java.math.BigDecimal;
import java.math.MathContext;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The recent load and state of a node, as columns: its report in the answer of {@value Routes#HISTORY}.
 *
 * <pre>{@code
 * {"node":"n1","stepSeconds":2,"times":[1798020000,1798020002],"series":[
 *  {"name":"reads","unit":"1/s","values":[0,1250]},{"name":"readP99","unit":"s","values":[null,0.00042]}]}
 * }</pre>
 *
 * @param stepSeconds the length of an interval
 * @param times the ends of the intervals in seconds since 1970, oldest first. Each is a multiple of the step
 * @param series each has one value for each time. {@link HistorySeries} lists those of this version
 */
public record History(int stepSeconds, List<Long> times, List<Series> series) {

    public static final NodeReports.Form<History> FORM = new NodeReports.Form<>(History::write, History::read);

    public History {
        times = List.copyOf(times);
        series = List.copyOf(series);
    }

    /**
     * One column. Its JSON has values from 1,000 on as whole numbers, and smaller ones with three significant digits.
     *
     * @param values NaN (in JSON null) if there is no value, such as the latency of an interval without requests
     */
    @SuppressWarnings("ArrayRecordComponent") // Compared by content.
    public record Series(String name, String unit, double[] values) {

        private static final MathContext DIGITS = new MathContext(3);

        /** Returns the newest value, or NaN. */
        public double last() {
            return values.length == 0 ? Double.NaN : values[values.length - 1];
        }

        private void write(JsonWriter json) {
            json.text("name", name);
            json.text("unit", unit);
            json.literals("values", values.length, index -> literal(values[index]));
        }

        private static String literal(double value) {
            if (!Double.isFinite(value)) {
                return "null";
            }
            return Math.abs(value) >= 1_000 || value == Math.rint(value)
                    ? Long.toString(Math.round(value))
                    : BigDecimal.valueOf(value)
                            .round(DIGITS)
                            .stripTrailingZeros()
                            .toPlainString();
        }

        private static Series read(JsonFields json) {
            return new Series(json.text("name"), json.text("unit"), json.decimals("values"));
        }

        @Override
        public boolean equals(@Nullable Object other) {
            return other instanceof Series that
                    && name.equals(that.name)
                    && unit.equals(that.unit)
                    && Arrays.equals(values, that.values);
        }

        @Override
        public int hashCode() {
            return name.hashCode();
        }

        @Override
        public String toString() {
            return name + Arrays.toString(values) + unit;
        }
    }

    /** Returns a series. If the server does not have it, all its values are NaN. */
    public Series of(HistorySeries kind) {
        for (Series one : series) {
            if (one.name.equals(kind.label())) {
                return one;
            }
        }
        double[] none = new double[times.size()];
        Arrays.fill(none, Double.NaN);
        return new Series(kind.label(), kind.unit(), none);
    }

    private void write(JsonWriter json) {
        json.number("stepSeconds", stepSeconds);
        json.literals("times", times.size(), index -> times.get(index).toString());
        json.objects("series", series, Series::write);
    }

    private static History read(JsonFields json) {
        List<Long> times =
                Arrays.stream(json.decimals("times")).mapToObj(Math::round).toList();
        List<Series> series = json.objects("series", Series::read);
        if (series.stream().anyMatch(one -> one.values.length != times.size())) {
            throw new UnexpectedAnswerException("a series does not have one value for each time");
        }
        return new History((int) json.number("stepSeconds"), times, series);
    }
}
