package dev.varve.cli.backup;

import dev.varve.backup.format.Marker;
import dev.varve.backup.format.ObjectInput;
import dev.varve.backup.repository.Repository;
import dev.varve.backup.source.BackupStatus;
import dev.varve.protocol.RepositoryStatus.Place;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Tells the nodes which repository a report is about. It has no credentials. Thread-safe. */
final class RepositoryLabel {

    private static final Path HOST_NAME = Path.of("/proc/sys/kernel/hostname");

    private final Repository repository;
    private final String location;
    private final String host;

    private volatile @Nullable Duration interval;

    /** The id, and the backups that the repository had when it was read. */
    private record Reading(List<BackupStatus.Listed> backups, String id) {}

    private volatile @Nullable Reading reading;

    /** @param endpoint the host of the bucket; null for a directory */
    RepositoryLabel(Repository repository, @Nullable String endpoint) {
        this.repository = repository;
        this.location = endpoint != null
                ? repository.location()
                : real(Path.of(repository.location())).toString();
        this.host = endpoint != null ? endpoint : machine();
    }

    /** Resolves the links in a path, as far as it exists and can be read. */
    static Path real(Path path) {
        Path absolute = path.toAbsolutePath();
        try {
            return absolute.toRealPath();
        } catch (IOException e) {
            Path parent = absolute.getParent();
            return parent == null
                    ? absolute
                    : real(parent).resolve(absolute.getFileName()).normalize();
        }
    }

    private static String machine() {
        try { // The second way can wait for a name server.
            return Files.exists(HOST_NAME)
                    ? Files.readString(HOST_NAME).strip()
                    : InetAddress.getLocalHost().getHostName();
        } catch (IOException e) {
            return "localhost";
        }
    }

    /** The time between the archiver's requests for the log; null for other commands. */
    @Nullable
    Duration interval() {
        return interval;
    }

    void setInterval(Duration between) {
        interval = between;
    }

    /** Returns the place without reading the repository. */
    Place place() {
        Reading last = reading;
        return new Place(location, host, last == null ? null : last.id);
    }

    /** Returns the place that has these backups. Reads the marker only if they have changed. */
    Place place(List<BackupStatus.Listed> backups) {
        Reading last = reading;
        if (!backups.isEmpty() && (last == null || !last.backups.equals(backups))) {
            try (InputStream in = new ObjectInput(Marker.OBJECT, repository.get(Marker.OBJECT))) {
                reading = new Reading(backups, Marker.read(in).id());
            } catch (IOException e) {
                return new Place(location, host, null); // The location identifies it, too.
            }
        }
        return place();
    }
}
