package dev.varve.protocol;

import java.nio.charset.StandardCharsets;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;

/**
 * The program that runs {@code varve backup run}: the member {@code archiver} of a {@link RepositoryReport}.
 *
 * @param level the highest level of a cluster that it can read
 */
public record ArchiverVersion(String version, int level) {

    private static final Pattern VERSION = Pattern.compile("[\\w.+-]{1,64}");

    /** Returns the JSON of a report of this archiver. */
    public String toJson(RepositoryReport report) {
        return JsonWriter.line(json -> {
            report.write(json);
            json.object("archiver", this, ArchiverVersion::write);
        });
    }

    private void write(JsonWriter json) {
        json.text("version", version);
        json.number("level", level);
    }

    /**
     * Returns the archiver that the body of a report names, or null.
     *
     * @throws ProblemException if it has another form
     */
    public static @Nullable ArchiverVersion parseBody(byte[] body) {
        try {
            return JsonFields.parse(new String(body, StandardCharsets.UTF_8))
                    .optionalObject("archiver", ArchiverVersion::read);
        } catch (JacksonException | UnexpectedAnswerException e) {
            throw malformed();
        }
    }

    private static ArchiverVersion read(JsonFields json) {
        String version = json.text("version");
        long level = json.number("level");
        if (!VERSION.matcher(version).matches() || level < 0 || level > Integer.MAX_VALUE) {
            throw malformed();
        }
        return new ArchiverVersion(version, (int) level);
    }

    private static ProblemException malformed() {
        return BackupProgress.malformed("The archiver needs a version such as 0.6.0, and a level of at least 0.");
    }
}
