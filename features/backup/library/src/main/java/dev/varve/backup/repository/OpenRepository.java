package dev.varve.backup.repository;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupFile;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.Description;
import dev.varve.backup.format.IdleMark;
import dev.varve.backup.format.Marker;
import dev.varve.backup.format.ObjectInput;
import dev.varve.backup.format.ObjectOutput;
import dev.varve.backup.format.Piece;
import dev.varve.backup.format.PieceName;
import dev.varve.backup.format.ShardFolder;
import dev.varve.storage.format.UnsupportedVersionException;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.NoSuchFileException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A repository whose format and key have been checked. Reads and writes the contents of the objects of one group: of
 * the root, unless {@link #shard} has chosen another one. Thread-safe.
 */
public final class OpenRepository {

    private static final int GET_ATTEMPTS = 3;

    private final Repository repository;
    private final String id;
    private final @Nullable ObjectCipher cipher;

    private final int shard;

    private OpenRepository(Repository repository, String id, @Nullable ObjectCipher cipher, int shard) {
        this.shard = shard;
        this.repository = repository;
        this.id = id;
        this.cipher = cipher;
    }

    /**
     * Opens an existing repository. Writes nothing.
     *
     * @param cipher null if the user has given no key
     * @throws BackupException if there is no repository, or the key is wrong, missing or needless
     * @throws UnsupportedVersionException if the repository has a newer format
     */
    public static OpenRepository open(Repository repository, @Nullable ObjectCipher cipher) throws IOException {
        OpenRepository open = find(repository, cipher);
        if (open == null) {
            throw new BackupException("There is no repository in " + repository.location()
                    + ". Check the location, or make the first backup with 'varve backup create'.");
        }
        return open;
    }

    /** Like {@link #open}, but returns null if there is no repository yet. */
    public static @Nullable OpenRepository find(Repository repository, @Nullable ObjectCipher cipher)
            throws IOException {
        Marker marker = marker(repository);
        if (marker == null) {
            if (repository.list(BackupName.FOLDER).stream().allMatch(o -> BackupName.parse(o.simpleName()) == null)) {
                return null;
            }
            marker = marker(repository); // Another command may have made the first backup meanwhile.
        }
        if (marker == null) {
            throw new BackupException(repository.location() + " has backups, but the object " + Marker.OBJECT
                    + " is missing. Copy it back from another copy of this repository.");
        }
        OpenRepository open = new OpenRepository(repository, marker.id(), cipher, 0);
        open.checkKey(marker);
        return open;
    }

    private static @Nullable Marker marker(Repository repository) throws IOException {
        InputStream stored = get(repository, Marker.OBJECT);
        if (stored == null) {
            return null;
        }
        try (InputStream in = new ObjectInput(Marker.OBJECT, stored)) {
            return Marker.read(in);
        }
    }

    /** Returns null only if a listing agrees that the object is missing. A cache before a store may be wrong. */
    private static @Nullable InputStream get(Repository repository, String name) throws IOException {
        for (int attempt = 1; ; attempt++) {
            try {
                return repository.get(name);
            } catch (NoSuchFileException e) {
                if (!repository.isListed(name)) {
                    return null;
                }
                if (attempt == GET_ATTEMPTS) {
                    throw new IOException(
                            "The repository " + repository.location() + " lists the object " + name
                                    + ", but does not find it. Try again later.",
                            e);
                }
            }
        }
    }

    /**
     * Checks that a new repository can be made here. Writes nothing.
     *
     * @throws BackupException if the place has other contents
     */
    public static void requireEmpty(Repository repository) throws IOException {
        List<String> names = new ArrayList<>(repository.folders(""));
        repository.list("").forEach(object -> names.add(object.name()));
        // File systems and file managers make such entries in an empty directory. Locks and marks have no contents.
        names.removeIf(name -> name.startsWith(".")
                || Set.of("lost+found", Repository.LOCKS, Repository.DAMAGED).contains(name)
                || name.matches(Repository.CREATION_LOCK + "-[0-9a-f]{16}"));
        if (names.isEmpty() || names.contains(Marker.OBJECT)) { // A marker is that of a second command.
            return;
        }
        throw new BackupException(repository.location()
                + (Set.of(BackupFile.FOLDER, BackupName.FOLDER, PieceName.FOLDER, ShardFolder.FOLDER, IdleMark.OBJECT)
                                .containsAll(names)
                        ? " has remains of a repository, but no " + Marker.OBJECT + ". Empty it completely, or name"
                        : " is not a repository, and is not empty. Name")
                + " an empty or new directory or prefix.");
    }

    /**
     * Writes the marker, unless there is one, and opens the repository. A new one is encrypted if there is a cipher.
     * The caller has found the place empty, and keeps other commands out: see {@link Repository#putIfAbsent}.
     */
    public static OpenRepository create(Repository repository, @Nullable ObjectCipher cipher, RandomGenerator random)
            throws IOException {
        String id =
                HexFormat.of().toHexDigits(random.nextLong()) + HexFormat.of().toHexDigits(random.nextLong());
        ByteArrayOutputStream keyCheck = new ByteArrayOutputStream();
        if (cipher != null) {
            cipher.encrypt(keyCheck, associatedData(id, Marker.OBJECT)).close();
        }
        Marker marker = new Marker(id, Base64.getEncoder().encodeToString(keyCheck.toByteArray()));
        repository.putIfAbsent(Marker.OBJECT, out -> encode(Marker.OBJECT, marker::writeTo, out));
        return open(repository, cipher);
    }

    private void checkKey(Marker marker) throws IOException {
        String subject = "The repository " + repository.location();
        if (cipher == null) {
            if (marker.isEncrypted()) {
                throw new BackupException(subject + " is encrypted. Give its key with --encryption-key-file.");
            }
            return;
        }
        if (!marker.isEncrypted()) {
            throw new BackupException(subject
                    + " is not encrypted. Leave out --encryption-key-file, or use a new repository for the key.");
        }
        try {
            InputStream check = new ByteArrayInputStream(Base64.getDecoder().decode(marker.keyCheck()));
            try (InputStream plain = cipher.decrypt(Marker.OBJECT, check, associatedData(id, Marker.OBJECT))) {
                plain.transferTo(OutputStream.nullOutputStream());
            }
        } catch (DamagedObjectException | IllegalArgumentException e) {
            throw new BackupException(subject + " is encrypted with another key. Check --encryption-key-file.", e);
        }
    }

    private static byte[] associatedData(String id, String name) {
        return (id + "/" + name).getBytes(UTF_8);
    }

    /** The stored objects, for listing and deleting. */
    public Repository objects() {
        return shard == 0 ? repository : new ShardObjects(repository, shard);
    }

    /** Returns the same repository for the objects of a shard, or of the root for 0. */
    public OpenRepository shard(int other) {
        return other == shard ? this : new OpenRepository(repository, id, cipher, other);
    }

    /** The shard whose objects these are; 0 for the root. */
    public int shard() {
        return shard;
    }

    /** Lists the shards that have a folder, in ascending order. */
    public List<Integer> shards() throws IOException {
        return repository.folders(ShardFolder.FOLDER).stream()
                .filter(ShardFolder::isShard)
                .map(Integer::valueOf)
                .sorted()
                .toList();
    }

    /** The random id of the repository. */
    public String id() {
        return id;
    }

    public boolean isEncrypted() {
        return cipher != null;
    }

    /** True if the place still has this repository. It may have been unmounted, emptied, or created again. */
    public boolean exists() throws IOException {
        Marker marker = marker(repository);
        return marker != null && marker.id().equals(id);
    }

    /** Throws unless the repository still {@linkplain #exists exists}. */
    public void requireExists() throws IOException {
        if (!exists()) {
            throw new BackupException("The repository in " + repository.location()
                    + " is gone: its disk was unmounted, or it was emptied. Mount it again, or begin a new one with"
                    + " 'varve backup create'.");
        }
    }

    /**
     * Stores an object: compressed, with checksums, and encrypted if the repository is. Reads the marker first, since
     * the object would be lost in an emptied place, and would count as damaged in another repository.
     */
    public void write(String object, Repository.Contents contents) throws IOException {
        String name = ShardFolder.path(shard, object);
        requireExists();
        repository.put(name, out -> {
            if (cipher == null) {
                encode(name, contents, out);
                return;
            }
            try (OutputStream encrypting = cipher.encrypt(new Unclosed(out), associatedData(id, name))) {
                encode(name, contents, encrypting);
            }
        });
    }

    private static void encode(String name, Repository.Contents contents, OutputStream out) throws IOException {
        ObjectOutput object = new ObjectOutput(name, out);
        contents.writeTo(object);
        object.finish();
    }

    /**
     * Opens the contents of an object. They are proved to be right only when the stream has ended.
     *
     * @throws DamagedObjectException from this method or a read, if the object is missing or damaged
     */
    public InputStream read(String object) throws IOException {
        String name = ShardFolder.path(shard, object);
        InputStream stored = get(repository, name);
        if (stored == null) {
            throw DamagedObjectException.missing(name);
        }
        try {
            return new ObjectInput(
                    name, cipher == null ? stored : cipher.decrypt(name, stored, associatedData(id, name)));
        } catch (IOException | RuntimeException e) {
            stored.close();
            throw e;
        }
    }

    /** Lists the names of the backups, ordered by the times in them. */
    public List<BackupName> backupNames() throws IOException {
        return objects().list(BackupName.FOLDER).stream()
                .map(object -> BackupName.parse(object.simpleName()))
                .filter(Objects::nonNull)
                .sorted()
                .toList();
    }

    /** Lists the stored files with their stored sizes in bytes. */
    public Map<BackupFile, Long> files() throws IOException {
        Map<BackupFile, Long> files = new HashMap<>();
        for (Repository.Listed object : objects().list(BackupFile.FOLDER)) {
            BackupFile file = BackupFile.parse(object.name());
            if (file != null) {
                files.put(file, object.sizeBytes());
            }
        }
        return files;
    }

    /** Reads and checks the description of a backup. */
    public Description description(BackupName name) throws IOException {
        try (InputStream in = read(name.object())) {
            return Description.read(name, in);
        } catch (DamagedObjectException e) {
            throw e.in(shard);
        }
    }

    /** Reads and checks a piece of the log archive. */
    public Piece piece(PieceName name) throws IOException {
        try (InputStream in = read(name.object())) {
            return Piece.read(name, in);
        } catch (DamagedObjectException e) {
            throw e.in(shard);
        }
    }

    /** Keeps a cipher from closing the repository's stream. */
    private static final class Unclosed extends FilterOutputStream {

        Unclosed(OutputStream out) {
            super(out);
        }

        @Override
        public void write(byte[] source, int from, int count) throws IOException {
            out.write(source, from, count);
        }

        @Override
        public void close() {}
    }
}
