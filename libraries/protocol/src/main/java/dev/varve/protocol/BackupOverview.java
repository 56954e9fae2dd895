package dev.varve.protocol;

import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/**
 * The answer of {@value Routes#BACKUP_STATUS}. Its member {@code repositories} has a {@link RepositoryStatus} for each
 * repository, with the further member {@code name}. The top level also has the {@link BackupProgress} of
 * the repository that reaches furthest.
 *
 * <p>{@code DELETE /v1/backup/status?repository=NAME} drops a repository from the status. It needs the right {@code
 * admin}.
 */
public record BackupOverview(List<RepositoryStatus> repositories) {

    /** The name under which reports are kept that name no repository. */
    public static final String UNNAMED = "unnamed";

    public BackupOverview {
        repositories = List.copyOf(repositories);
    }

    /** Returns the name of one of the repositories: its location, or {@code HOST:LOCATION} if that is ambiguous. */
    public String name(RepositoryStatus status) {
        RepositoryStatus.Place place = status.repository();
        if (place == null) {
            return UNNAMED;
        }
        long namesakes = repositories.stream()
                .map(RepositoryStatus::repository)
                .filter(other -> place.location().equals(other == null ? UNNAMED : other.location()))
                .count();
        return namesakes > 1 ? place.host() + ":" + place.location() : place.location();
    }

    /** Returns the progress of the repository that has the newest writes. */
    public BackupProgress furthest() {
        return repositories.stream()
                .map(RepositoryStatus::progress)
                .max(Comparator.comparing(BackupOverview::reach))
                .orElse(BackupProgress.NONE);
    }

    private static Instant reach(BackupProgress progress) {
        return Stream.concat(Stream.ofNullable(progress.backup()), Stream.ofNullable(progress.archive()))
                .max(Comparator.naturalOrder())
                .orElse(Instant.MIN);
    }

    public String toJson() {
        return JsonWriter.line(json -> {
            furthest().write(json);
            json.objects("repositories", repositories, (status, fields) -> {
                fields.text("name", name(status));
                status.write(fields);
            });
        });
    }

    /** Reads the answer of a server. */
    public static BackupOverview parse(String text) {
        return new BackupOverview(JsonFields.parse(text).objects("repositories", RepositoryStatus::read));
    }
}
