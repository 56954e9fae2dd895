package dev.varve.backup.format;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/**
 * The last drill, as the repository keeps it.
 *
 * @param time when it ended
 * @param moment the moment that it restored; null if it restored none
 * @param error why it failed; null if it succeeded
 */
public record DrillRecord(
        Instant time,
        Duration duration,
        @Nullable Instant moment,
        @Nullable String error) {

    public static final String OBJECT = "drill";

    private static final long NO_MOMENT = -1;

    public void writeTo(OutputStream out) throws IOException {
        out.write(JsonFields.encode(json -> {
            json.writeNumberProperty("timeMicros", Times.micros(time));
            json.writeNumberProperty("durationMillis", duration.toMillis());
            json.writeNumberProperty("momentMicros", moment == null ? NO_MOMENT : Times.micros(moment));
            json.writeStringProperty("error", error == null ? "" : error);
        }));
    }

    public static DrillRecord read(InputStream in) throws IOException {
        JsonFields json = JsonFields.read(OBJECT, in);
        long moment = json.number("momentMicros");
        String error = json.text("error");
        return new DrillRecord(
                Times.ofMicros(json.number("timeMicros")),
                Duration.ofMillis(json.number("durationMillis")),
                moment == NO_MOMENT ? null : Times.ofMicros(moment),
                error.isEmpty() ? null : error);
    }
}
