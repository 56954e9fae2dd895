package dev.varve.backup.repository;

import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupFile;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.Marker;
import dev.varve.backup.format.PieceName;
import dev.varve.backup.format.ShardFolder;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.Pause;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.io.StoreFile;
import java.io.BufferedOutputStream;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.random.RandomGenerator;
import java.util.regex.Pattern;

/**
 * A repository in a directory. Each object is a file. It is written under a temporary name, fsynced and renamed. A new
 * directory has mode 0700.
 */
public final class DirectoryRepository implements Repository {

    private static final Pattern TEMPORARY = Pattern.compile("\\.[0-9a-f]{16}\\.tmp");
    private static final int BUFFER_BYTES = 128 << 10;

    private final FileSystem files;
    private final RandomGenerator random;
    private final Path root;

    /** Directories whose own entries this process has fsynced. It forgets them all when there are many. */
    private final Set<Path> durable = ConcurrentHashMap.newKeySet();

    public DirectoryRepository(Environment environment, Path directory) {
        this.files = environment.files();
        this.random = environment.random();
        this.root = directory.toAbsolutePath();
    }

    @Override
    public String location() {
        return root.toString();
    }

    private Path folderOf(String name) {
        return root.resolve(name.substring(0, Math.max(0, name.lastIndexOf('/'))));
    }

    @Override
    public void put(String name, Contents contents) throws IOException {
        put(name, contents, true);
    }

    @Override
    public void putIfAbsent(String name, Contents contents) throws IOException {
        put(name, contents, false);
    }

    private void put(String name, Contents contents, boolean replace) throws IOException {
        try {
            write(name, contents, replace);
        } catch (IOException e) {
            throw IoErrors.isDiskFull(e)
                    ? new IOException(
                            "The disk of the repository " + root
                                    + " is full. Free some space, or prune the repository.",
                            e)
                    : e;
        }
    }

    private void write(String name, Contents contents, boolean replace) throws IOException {
        Path folder = folderOf(name);
        Path temporary = folder.resolve("." + HexFormat.of().toHexDigits(random.nextLong()) + ".tmp");
        StoreFile file = create(name, folder, temporary);
        try {
            try (file) {
                OutputStream out = new BufferedOutputStream(FileStreams.output(file), BUFFER_BYTES);
                contents.writeTo(out);
                out.flush();
                file.sync();
            }
            if (!replace && linkIfAbsent(temporary, root.resolve(name))) {
                files.delete(temporary);
            } else {
                files.rename(temporary, root.resolve(name));
            }
        } catch (IOException | RuntimeException e) {
            try {
                files.delete(temporary);
            } catch (IOException suppressed) {
                e.addSuppressed(suppressed);
            }
            throw e;
        }
        files.syncDirectory(folder);
    }

    /** Returns whether the target exists afterwards. It may not, on a file system without hard links. */
    private boolean linkIfAbsent(Path file, Path target) throws IOException {
        try {
            return files.link(file, target) || files.exists(target);
        } catch (FileAlreadyExistsException e) {
            return true;
        }
    }

    private StoreFile create(String name, Path folder, Path temporary) throws IOException {
        if (durable.contains(folder)) {
            try {
                return files.create(temporary);
            } catch (NoSuchFileException e) {
                durable.clear(); // A prune has removed the folder when it was empty.
            }
        }
        if (name.equals(Marker.OBJECT) || name.startsWith(CREATION_LOCK)) {
            files.createOwnerOnlyDirectory(root);
        } else if (!files.exists(root.resolve(Marker.OBJECT))) {
            // Otherwise backups would go to the empty mount point of a disk that was unmounted meanwhile.
            throw new NoSuchFileException(root.resolve(Marker.OBJECT).toString());
        }
        if (durable.isEmpty() && files.exists(root.resolve(Marker.OBJECT))) {
            files.restrictEntries(root);
        }
        files.createDirectories(folder);
        // A killed command may have made these directories without an fsync.
        for (Path at = folder; !at.equals(root); at = Objects.requireNonNull(at.getParent())) {
            files.syncDirectory(Objects.requireNonNull(at.getParent()));
        }
        if (durable.size() > 2_000) {
            durable.clear();
        }
        durable.add(folder);
        return files.create(temporary);
    }

    @Override
    public InputStream get(String name) throws IOException {
        if (name.equals(Marker.OBJECT) && files.exists(root) && !files.isDirectory(root)) {
            throw new BackupException(root + " is a file. A repository is a directory.");
        }
        return new FilterInputStream(FileStreams.input(files.openForRead(root.resolve(name)))) {
            @Override
            public int read(byte[] target, int from, int count) throws IOException {
                try {
                    return in.read(target, from, count);
                } catch (IOException e) { // A bad sector spoils one object, and must not end a check of the others.
                    Pause.checkInterrupt();
                    throw DamagedObjectException.unreadable(name, IoErrors.describe(e));
                }
            }
        };
    }

    @Override
    public List<Listed> list(String folder) throws IOException {
        List<Listed> objects = new ArrayList<>();
        Path directory = root.resolve(folder);
        for (String name : entries(directory)) {
            Path path = directory.resolve(name);
            try {
                if (!name.startsWith(".") && !files.isDirectory(path)) {
                    objects.add(new Listed(
                            folder.isEmpty() ? name : folder + "/" + name,
                            files.sizeBytes(path),
                            Times.ofMicros(files.modifiedMicros(path))));
                }
            } catch (NoSuchFileException e) {
                // Another command has just deleted it.
            }
        }
        return objects;
    }

    @Override
    public boolean isListed(String name) throws IOException {
        return files.exists(root.resolve(name));
    }

    @Override
    public List<String> folders(String folder) throws IOException {
        List<String> folders = new ArrayList<>();
        Path directory = root.resolve(folder);
        for (String name : entries(directory)) {
            if (files.isDirectory(directory.resolve(name))) {
                folders.add(name);
            }
        }
        return folders;
    }

    private List<String> entries(Path directory) throws IOException {
        try {
            return files.list(directory);
        } catch (NoSuchFileException e) {
            return List.of();
        }
    }

    @Override
    public void delete(String name) throws IOException {
        deleteAll(List.of(name));
    }

    @Override
    public void deleteAll(List<String> names) throws IOException {
        Set<Path> folders = new LinkedHashSet<>();
        for (String name : names) {
            try {
                files.delete(root.resolve(name));
                folders.add(folderOf(name));
            } catch (NoSuchFileException e) {
                // It is gone, as the caller wants.
            }
        }
        for (Path folder : folders) {
            files.syncDirectory(folder);
        }
    }

    @Override
    public void sync(String folder) throws IOException {
        Path directory = root.resolve(folder);
        if (files.exists(directory)) {
            files.syncDirectory(directory);
        }
    }

    /** Also removes the empty folders of the log archive, and those of shards that are pruned completely. */
    @Override
    public void removeLeftovers(Instant before) throws IOException {
        removeLeftovers("", before);
        for (String shard : folders(ShardFolder.FOLDER)) {
            if (ShardFolder.isShard(shard)) {
                removeLeftovers(ShardFolder.FOLDER + "/" + shard, before);
                removeIfEmpty(root.resolve(ShardFolder.FOLDER).resolve(shard));
            }
        }
    }

    /** Removes the folder of a shard if it has only empty folders. */
    private void removeIfEmpty(Path shard) throws IOException {
        List<Path> folders = entries(shard).stream().map(shard::resolve).toList();
        try {
            for (Path folder : folders) {
                if (!files.isDirectory(folder) || !entries(folder).isEmpty()) {
                    return;
                }
            }
            for (Path folder : folders) {
                files.delete(folder);
            }
            files.delete(shard);
        } catch (NoSuchFileException | DirectoryNotEmptyException e) {
            // Another command has just changed it.
        }
    }

    private void removeLeftovers(String group, Instant before) throws IOException {
        for (String folder : folders(group)) {
            if (Set.of(BackupFile.FOLDER, BackupName.FOLDER, PieceName.FOLDER, LOCKS, DAMAGED)
                    .contains(folder)) {
                removeLeftovers(root.resolve(group).resolve(folder), Times.micros(before));
            }
        }
    }

    private void removeLeftovers(Path directory, long beforeMicros) throws IOException {
        for (String name : entries(directory)) {
            Path path = directory.resolve(name);
            try {
                if (TEMPORARY.matcher(name).matches()) {
                    if (files.modifiedMicros(path) < beforeMicros) {
                        files.delete(path);
                    }
                } else if ((BackupName.parse(name) != null || PieceName.isGroup(name)) && files.isDirectory(path)) {
                    removeLeftovers(path, beforeMicros);
                    if (entries(path).isEmpty()) {
                        files.delete(path);
                    }
                }
            } catch (NoSuchFileException | DirectoryNotEmptyException e) {
                // Another command has just changed it.
            }
        }
    }
}
