package dev.varve.transfer;

import dev.varve.client.Keys;
import dev.varve.protocol.ParameterText;
import dev.varve.storage.io.Environment;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.time.format.DateTimeParseException;
import java.time.format.ResolverStyle;
import java.time.temporal.ChronoUnit;
import java.util.Locale;

/** The deadline of a key in a file: a point in time by RFC 3339. A time to live would start again at each import. */
public final class Expires {

    /** The name of the member in JSON, and of the column in CSV. */
    public static final String NAME = "expires";

    /** The offset may also be {@code +02} or {@code +0200}, as databases and {@code strftime} write it. */
    private static final DateTimeFormatter FORM = new DateTimeFormatterBuilder()
            .parseCaseInsensitive()
            .append(DateTimeFormatter.ISO_LOCAL_DATE_TIME)
            .parseLenient()
            .appendOffset("+HH", "Z")
            .toFormatter(Locale.ROOT)
            .withResolverStyle(ResolverStyle.STRICT);

    private Expires() {}

    /** Returns the time on this machine, in whole milliseconds. */
    public static Instant now() {
        return Environment.system().wallClock().instant().truncatedTo(ChronoUnit.MILLIS);
    }

    /** Returns the deadline, or throws an {@link IllegalArgumentException}, whose message has no full stop. */
    public static Instant parse(String text) {
        try {
            Instant deadline = FORM.parse(text.replace(' ', 'T'), Instant::from);
            if (deadline.getEpochSecond() >= 0
                    && Duration.between(now(), deadline).compareTo(ParameterText.TIME_TO_LIVE_MAX) <= 0) {
                return deadline;
            }
        } catch (DateTimeParseException e) {
            // The message below says more than that of the parser.
        }
        throw new IllegalArgumentException(Keys.show(text.getBytes(StandardCharsets.UTF_8))
                + " is not a deadline. Write a time since 1970 with its zone, such as 2030-01-31T12:00:00Z");
    }
}
