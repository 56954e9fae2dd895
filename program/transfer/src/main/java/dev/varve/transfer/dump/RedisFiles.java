package dev.varve.transfer.dump;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.redis.rdb.RdbFile;
import dev.varve.transfer.InvalidOptionException;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.dump.DumpFile.Kind;
import dev.varve.transfer.files.Listing;
import dev.varve.transfer.files.StoredFile;
import dev.varve.transfer.files.TarFile;
import dev.varve.transfer.files.ZipSource;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.text.CountedInput;
import dev.varve.transfer.text.Unpacked;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The snapshots, or the one log, that some paths stand for. A path is a file, a directory, or a zip or tar file. If the
 * paths can mean two things, they are refused, and the error names the {@code --format} for each meaning.
 */
public final class RedisFiles {

    private static final RedisFiles NONE = new RedisFiles(List.of(), null, List.of());

    private record Found(StoredFile file, Role role) {}

    private final List<StoredFile> snapshots;
    private final @Nullable AofFiles log;
    private final List<String> remarks;

    /** The skipped files that may have keys which the others lack. */
    private final List<Found> omitted;

    private RedisFiles(List<StoredFile> snapshots, @Nullable AofFiles log, List<String> remarks) {
        this(snapshots, log, remarks, List.of());
    }

    private RedisFiles(List<StoredFile> snapshots, @Nullable AofFiles log, List<String> remarks, List<Found> omitted) {
        this.omitted = omitted;
        this.snapshots = snapshots;
        this.log = log;
        this.remarks = remarks;
    }

    /**
     * Recognizes the files.
     *
     * @param chosen what the user says they are; null to decide by the files
     * @param read receives how many more bytes of tar files were read
     * @throws TransferException if they are ambiguous, or only a part of a log
     */
    public static RedisFiles find(List<Path> paths, @Nullable Kind chosen, LongConsumer read) throws IOException {
        Listing listing = new Listing(path -> chosen != null || Role.isSuggestedBy(path));
        String plainFormat = null;
        for (Path path : paths) {
            StoredFile file = Files.isDirectory(path) ? null : StoredFile.of(path);
            if (file == null) {
                listing.addDirectory(path);
                plainFormat = "dir";
            } else if (TarFile.begins(file.head())) {
                listing.addTar(path, read);
            } else if (ZipSource.isZip(path)) {
                listing.addZip(path);
                plainFormat = "zip";
            } else if (paths.size() == 1) {
                return ofFile(path, file, chosen);
            } else {
                listing.add(file);
            }
        }
        List<Found> all = listing.files().stream()
                .map(file -> new Found(file, Role.amongOthers(file)))
                .toList();
        if (all.stream().anyMatch(found -> found.role.isOfRedis())) {
            return among(all, chosen, paths.size() == 1 ? plainFormat : null);
        } else if (paths.size() > 1) {
            throw new InvalidOptionException("Several sources must be files of Redis. Import others one at a time.");
        }
        for (Found found : all) {
            if (Role.looksLikeBackup(found.file.head())) {
                throw new TransferException(found.file + " is an archive with files of Redis. For their keys, name the"
                        + " archives themselves, each as a file." + asValues(plainFormat));
            }
        }
        if (chosen != null) {
            throw new TransferException(paths.getFirst() + " has no file of Redis. Leave out --format.");
        } else if (plainFormat == null) {
            throw new TransferException(paths.getFirst() + " is a tar file without files of Redis. Unpack it, and"
                    + " import the directory or a file in it.");
        }
        return NONE;
    }

    /** Returns how many bytes {@link #find} reports. */
    public static long tarBytes(List<Path> paths) throws IOException {
        long bytes = 0;
        for (Path path : paths) {
            bytes += !Files.isDirectory(path)
                            && TarFile.begins(StoredFile.of(path).head())
                    ? Files.size(path)
                    : 0;
        }
        return bytes;
    }

    // ---- One file ----

    private static RedisFiles ofFile(Path path, StoredFile file, @Nullable Kind chosen) throws IOException {
        Role role = Role.of(Unpacked.nameOf(file.name()), file.head());
        if (chosen == Kind.RDB || (chosen == null && role == Role.SNAPSHOT)) {
            return new RedisFiles(List.of(file), null, List.of());
        } else if (role == Role.MANIFEST) {
            return new RedisFiles(List.of(), AofFiles.listedBy(file, beside(path)), List.of());
        } else if (chosen == null && role == Role.LOG && Files.exists(Path.of(path + ".manifest"))) {
            throw incomplete(new Found(file, Role.BASE)); // Redis 7 keeps the name of the log that it upgrades.
        } else if (chosen == Kind.AOF || role == Role.LOG) {
            return new RedisFiles(List.of(), AofFiles.of(file, chosen != null), List.of());
        } else if (role.belongsToLog()) {
            throw incomplete(new Found(file, role));
        }
        return NONE;
    }

    private static List<StoredFile> beside(Path file) throws IOException {
        List<StoredFile> files = new ArrayList<>();
        try (Stream<Path> paths = Files.list(file.resolveSibling(""))) {
            for (Path each : paths.filter(Files::isRegularFile).toList()) {
                files.add(StoredFile.of(each));
            }
        }
        return files;
    }

    private static TransferException incomplete(Found part) {
        return part.role == Role.BASE
                ? AofFiles.onlyBase(part.file.path(), RdbFile.begins(part.file.head()) ? "rdb" : "aof")
                : new TransferException(part.file + " has only the latest changes of a log. Import the directory with"
                        + " its manifest.");
    }

    // ---- Several files ----

    /** @param plainFormat the format that would store each file as a value; null if there is none */
    private static RedisFiles among(List<Found> all, @Nullable Kind chosen, @Nullable String plainFormat)
            throws IOException {
        List<Found> manifests = those(all, Role.MANIFEST::equals);
        List<Found> loose = all.stream()
                .filter(found -> manifests.stream().noneMatch(manifest -> covers(manifest.file, found)))
                .toList();
        List<Found> snapshots = those(loose, Role.SNAPSHOT::equals);
        List<Found> logs = new ArrayList<>(manifests);
        logs.addAll(those(loose, Role.LOG::equals));
        List<Found> parts = those(loose, role -> role == Role.BASE || role == Role.INCREMENT);
        if (chosen == null) {
            requireOneMeaning(snapshots, logs, parts, those(loose, Role.OTHER::equals), plainFormat);
        }
        if (chosen == Kind.RDB || (chosen == null && logs.isEmpty())) {
            List<Found> taken =
                    those(snapshots.isEmpty() ? all : loose, role -> role == Role.SNAPSHOT || role == Role.BASE);
            if (taken.isEmpty()) {
                throw new TransferException("The source has a log of Redis, and no snapshot. Leave out --format.");
            }
            List<Found> own = those(taken, Role.SNAPSHOT::equals);
            List<Found> omitted = skipped(all, files(taken)).stream()
                    .filter(part -> part.role.belongsToLog() && part.role != Role.MANIFEST && !isEmpty(part.file))
                    .filter(part -> own.stream().noneMatch(snapshot -> areOfOneServer(snapshot.file, part.file)))
                    .toList();
            return new RedisFiles(
                    files(taken), null, remarks(some(taken, "snapshot"), skipped(all, files(taken))), omitted);
        }
        return ofLog(logs.isEmpty() ? parts : logs, all, loose);
    }

    /** Returns whether a file is a part of a manifest's log, or a leftover in its directory. */
    private static boolean covers(StoredFile manifest, Found other) {
        String stem = Unpacked.withoutSuffix(manifest.name()).replaceFirst("(?i)\\.manifest$", "");
        return other.file.folder().equals(manifest.folder())
                && ((other.role != Role.SNAPSHOT && other.role != Role.LOG)
                        || other.file.name().startsWith(stem)
                        || new String(manifest.head(), UTF_8)
                                .contains(" " + Unpacked.withoutSuffix(other.file.name()) + " "));
    }

    private static void requireOneMeaning(
            List<Found> snapshots, List<Found> logs, List<Found> parts, List<Found> others, @Nullable String plain)
            throws IOException {
        String asValues = asValues(plain);
        if (!parts.isEmpty()) {
            DumpFile.open(parts.getFirst().file, _ -> {}).close(); // An unknown compression also hides the manifest.
            List<Found> increments = those(parts, Role.INCREMENT::equals);
            throw increments.isEmpty()
                    ? incomplete(parts.getFirst())
                    : new TransferException(increments.getFirst().file + " is a part of a log whose manifest is"
                            + " missing or empty. Copy the whole directory of the log." + asValues);
        } else if (!snapshots.isEmpty() && !logs.isEmpty()) {
            throw new TransferException("The source has both a snapshot of Redis, " + snapshots.getFirst().file
                    + ", and a log, " + logs.getFirst().file + ". If Redis ran with 'appendonly yes', the log is"
                    + " newer: add --format aof. Otherwise add --format rdb." + asValues);
        } else if (!others.isEmpty()) {
            throw new TransferException("The source has both files of Redis, such as "
                    + (logs.isEmpty() ? snapshots : logs).getFirst().file + ", and others, such as "
                    + others.getFirst().file + ". For the keys of Redis, add --format "
                    + (logs.isEmpty() ? "rdb" : "aof") + "." + asValues);
        }
    }

    private static String asValues(@Nullable String plainFormat) {
        return plainFormat == null ? "" : " To store each file as a value, add --format " + plainFormat + ".";
    }

    private static RedisFiles ofLog(List<Found> logs, List<Found> all, List<Found> loose) throws IOException {
        if (logs.isEmpty()) {
            throw new TransferException("The source has a snapshot of Redis, and no log. Leave out --format.");
        } else if (logs.size() > 1) {
            throw new TransferException("The source has " + logs.size() + " logs, such as " + logs.get(0).file + " and "
                    + logs.get(1).file + ", and import takes only one. For the shards of a cluster, start a Redis on"
                    + " each log, send it SAVE, and import the snapshots together.");
        }
        StoredFile file = logs.getFirst().file;
        AofFiles log = logs.getFirst().role == Role.MANIFEST
                ? AofFiles.listedBy(
                        file,
                        files(all).stream()
                                .filter(each -> each.folder().equals(file.folder()))
                                .toList())
                : AofFiles.of(file, logs.getFirst().role != Role.LOG);
        List<StoredFile> taken = new ArrayList<>(log.files());
        taken.add(file);
        List<Found> omitted = skipped(loose, taken).stream()
                .filter(other -> other.role.isOfRedis())
                .filter(other -> other.role != Role.SNAPSHOT || !areOfOneServer(other.file, file))
                .toList();
        return new RedisFiles(List.of(), log, remarks("the log " + file, skipped(all, taken)), omitted);
    }

    /** Returns whether a snapshot and a file of a log have the places and names that one Redis gives them. */
    private static boolean areOfOneServer(StoredFile snapshot, StoredFile ofLog) {
        String stem = snapshot.name().replaceFirst("\\..*", ".");
        return ofLog.folder().matches(Pattern.quote(snapshot.folder()) + "([^/]+/)?")
                && (Unpacked.nameOf(snapshot.name()).equals("dump.rdb")
                        || ofLog.name().startsWith(stem))
                && (ofLog.folder().equals(snapshot.folder()) || ofLog.folder().matches(".*(appendonly|aof)[^/]*/"));
    }

    /** A compressed file has bytes even then. */
    private static boolean isEmpty(StoredFile file) {
        try (CountedInput in = DumpFile.open(file, _ -> {})) {
            return in.peek() < 0;
        } catch (IOException | TransferException e) {
            return false;
        }
    }

    private static List<Found> skipped(List<Found> all, List<StoredFile> taken) {
        Set<StoredFile> known = Set.copyOf(taken);
        return all.stream().filter(found -> !known.contains(found.file)).toList();
    }

    private static List<String> remarks(String taken, List<Found> skipped) {
        String reading = "Reading " + taken + ".";
        return skipped.isEmpty() ? List.of(reading) : List.of(reading, "Skipping " + some(skipped, "other file") + ".");
    }

    private static String some(List<Found> files, String noun) {
        List<String> first =
                files.stream().limit(3).map(found -> found.file.path()).toList();
        return Wording.count(files.size(), noun)
                + (files.size() > first.size() ? ", such as " : ": ")
                + String.join(", ", first);
    }

    private static List<Found> those(List<Found> files, Predicate<Role> isWanted) {
        return files.stream().filter(found -> isWanted.test(found.role)).toList();
    }

    private static List<StoredFile> files(List<Found> files) {
        return files.stream().map(Found::file).toList();
    }

    // ---- The result ----

    public Kind kind() {
        return log != null ? Kind.AOF : snapshots.isEmpty() ? Kind.OTHER : Kind.RDB;
    }

    /** The files of the kind {@link Kind#RDB}. */
    List<StoredFile> snapshots() {
        return snapshots;
    }

    /** Returns whether each snapshot is one of these paths, and was not found in a directory or archive. */
    public boolean areNamedBy(List<Path> paths) {
        List<String> names = paths.stream().map(Path::toString).toList();
        return snapshots.stream().map(StoredFile::path).allMatch(names::contains);
    }

    /** The sum of the sizes of the snapshots, as they are stored. */
    public long snapshotBytes() {
        return snapshots.stream().mapToLong(StoredFile::sizeBytes).sum();
    }

    /** The log of the kind {@link Kind#AOF}. */
    public AofFiles log() {
        return Objects.requireNonNull(log, "the files are a log");
    }

    /** Returns what the chosen format leaves out. The snapshot and the log of one server count as the same keys. */
    public List<Loss> losses() {
        if (omitted.isEmpty()) {
            return List.of();
        }
        String message = "This --format leaves out " + some(omitted, "file") + ". They may have other shards, or later"
                + " writes. Import a log with --format aof, and the snapshots of all shards in one command.";
        return List.of(new Loss(Loss.Kind.FILES, message));
    }

    /** Says which files were found, unless the user has named a single one. */
    public List<String> remarks() {
        return remarks;
    }
}
