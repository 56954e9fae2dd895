package dev.varve.protocol;

import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/**
 * The body of a report to {@value Routes#BACKUP_STATUS}. Its JSON has the members of the status, and
 * {@code archivedRevision}.
 *
 * @param archivedRevision the archiver needs no more writes up to this revision, of any shard; null in the reports of
 *     other commands
 */
public record RepositoryReport(
        RepositoryStatus status, @Nullable Long archivedRevision) {

    public String toJson() {
        return JsonWriter.line(this::write);
    }

    void write(JsonWriter json) {
        status.write(json);
        if (archivedRevision != null) {
            json.number("archivedRevision", archivedRevision);
        }
    }

    /**
     * Reads the body of a request. Unknown members are ignored.
     *
     * @throws ProblemException if it has another form
     */
    public static RepositoryReport parseBody(byte[] body) {
        RepositoryStatus status = RepositoryStatus.parseBody(body);
        try {
            JsonFields json = JsonFields.parse(new String(body, StandardCharsets.UTF_8));
            return new RepositoryReport(status, json.optionalNumber("archivedRevision"));
        } catch (UnexpectedAnswerException e) {
            throw BackupProgress.malformed("The archived revision is not a whole number.");
        }
    }
}
