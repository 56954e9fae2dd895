package dev.varve.backup.format;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Instant;

/**
 * The archiver's proof that a store was idle after its last archived write. No piece can say so, since each has an
 * entry.
 *
 * @param revision no write before {@code until} has a higher one
 * @param until a wall-clock time of the leader
 */
public record IdleMark(long incarnation, long revision, Instant until) {

    public static final String OBJECT = "idle";

    public void writeTo(OutputStream out) throws IOException {
        out.write(JsonFields.encode(json -> {
            json.writeStringProperty("incarnation", BackupName.incarnationText(incarnation));
            json.writeNumberProperty("revision", revision);
            json.writeNumberProperty("untilMicros", Times.micros(until));
        }));
    }

    public static IdleMark read(InputStream in) throws IOException {
        JsonFields json = JsonFields.read(OBJECT, in);
        try {
            return new IdleMark(
                    Long.parseUnsignedLong(json.text("incarnation"), 16),
                    json.number("revision"),
                    Times.ofMicros(json.number("untilMicros")));
        } catch (NumberFormatException e) {
            throw new DamagedObjectException(OBJECT, "its incarnation is not valid");
        }
    }
}
