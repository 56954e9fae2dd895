package dev.varve.cli;

import dev.varve.transfer.Wording;
import java.time.Duration;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Durations as people write them: {@code 500ms}, {@code 10s}, {@code 2min}, {@code 1h}, {@code 7d}; above zero. */
public final class Durations implements ITypeConverter<Duration> {

    private static final Pattern FORM = Pattern.compile("([0-9]{1,9})(ms|s|m|min|h|d)");

    @Override
    public Duration convert(String text) {
        Matcher matcher = FORM.matcher(text);
        if (matcher.matches()) {
            long number = Long.parseLong(matcher.group(1));
            Duration duration = switch (matcher.group(2)) {
                case "ms" -> Duration.ofMillis(number);
                case "s" -> Duration.ofSeconds(number);
                case "m", "min" -> Duration.ofMinutes(number);
                case "h" -> Duration.ofHours(number);
                default -> Duration.ofDays(number);
            };
            if (duration.isPositive()) {
                return duration;
            }
        }
        throw new TypeConversionException(
                "'" + text + "' is not a duration. Use a whole number above 0 with ms, s, min, h or d, such as 10s");
    }

    /** A duration as one may write it. */
    public static String show(Duration duration) {
        return Wording.duration(duration);
    }
}
