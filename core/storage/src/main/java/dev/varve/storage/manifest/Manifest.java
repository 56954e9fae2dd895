package dev.varve.storage.manifest;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.format.UnsupportedVersionException;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.io.StoreFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The file with the edits that make up a store.
 *
 * <pre>
 * manifest := header {@linkplain ManifestRecord record}*
 * </pre>
 *
 * <p>Records are numbered from 1 without a gap. Each is fsynced before the next is written. So an invalid record is
 * damage if a valid one follows it. Otherwise it is the torn tail of an edit that never counted.
 *
 * <p>One exception: an invalid record of up to 64 KiB may differ from a valid one by a single bit. The checksum then
 * tells which bit flipped, and the record counts as it was.
 *
 * <p>A manifest is published in four steps: write a temporary file, fsync it, rename it, fsync the directory. If there
 * are several manifests, the one with the highest count is current. A manifest is rewritten when it exceeds both 4 MiB
 * and twice its initial size. The new one starts with the whole state. From level 10 on that is cut into records
 * that are small enough to be corrected; all but the last say that they are {@linkplain ManifestEdit.Continued
 * continued}.
 *
 * <p>Thread-safe.
 */
public final class Manifest implements Closeable {

    private static final Logger logger = LoggerFactory.getLogger(Manifest.class);
    private static final long REWRITE_BYTES = 4 << 20;

    private final FileSystem files;
    private final Path directory;

    /**
     * The name of the current file. This field and the following ones are changed under this, and guarded by this
     * unless they are volatile.
     */
    private volatile FileName name;

    private StoreFile file;

    /**
     * Invariant: the sum of the edits in the file, and of {@link #unwrittenLevel}. Volatile, so that readers need not
     * wait for the fsync of an edit.
     */
    private volatile ManifestState state;

    /** A level for which the disk had no space, or null. It precedes the next edits. */
    private ManifestEdit.@Nullable LevelRaised unwrittenLevel;

    /** Offset after the state with which the file begins. */
    private long begun;

    /** Offset after the last record. */
    private long end;

    /** Number of the last record. */
    private long number;

    /**
     * Count of the next file id. Invariant: greater than the count of every file of this node that exists or that an
     * edit has named.
     */
    private int nextFileCount;

    private boolean closed;

    private volatile @Nullable IOException failure;

    private Manifest(FileSystem files, Path directory, FileName name, StoreFile file, ManifestState state) {
        this.files = files;
        this.directory = directory;
        this.name = name;
        this.file = file;
        this.state = state;
        this.nextFileCount = state.nextFileCount();
    }

    /** Founds a store and publishes its first manifest. */
    public static Manifest create(FileSystem files, Path directory, StoreId storeId, ManifestEdit.Identity identity)
            throws IOException {
        return create(
                files,
                directory,
                ManifestState.founded(storeId, identity).after(List.of(new ManifestEdit.FileCount(2))));
    }

    /** Publishes the first manifest in a directory. The origin in its identity must be new. */
    public static Manifest create(FileSystem files, Path directory, ManifestState state) throws IOException {
        FileName name =
                new FileName(FileKind.MANIFEST, FileName.id(state.identity().origin(), 1));
        Written written = write(files, directory, name, state);
        Manifest manifest = new Manifest(files, directory, name, written.file, state);
        manifest.begun = written.end;
        manifest.end = written.end;
        manifest.number = written.records;
        return manifest;
    }

    /**
     * Publishes a manifest that replaces the current one, and with it the store. The old file is deleted when the store
     * is opened. If this method fails, the directory may hold either store.
     *
     * @param state the state of the new store. Its next file count must exceed the counts of all manifests in the
     *     directory
     */
    public static void replace(FileSystem files, Path directory, ManifestState state) throws IOException {
        FileName name =
                new FileName(FileKind.MANIFEST, FileName.id(state.identity().origin(), state.nextFileCount()));
        ManifestState counted = state.after(List.of(new ManifestEdit.FileCount(state.nextFileCount() + 1)));
        write(files, directory, name, counted).file.close();
    }

    /**
     * Founds a new store in the directory of a store that is given up. The old manifest may be damaged. If this method
     * fails, the directory may hold either store.
     *
     * @param identity identity of the new store; its origin must be new
     */
    public static void foundAnew(FileSystem files, Path directory, StoreId storeId, ManifestEdit.Identity identity)
            throws IOException {
        int count = find(FileName.parseAll(files.list(directory)))
                .map(former -> FileName.count(former.id()))
                .orElse(0);
        replace(
                files,
                directory,
                ManifestState.founded(storeId, identity).after(List.of(new ManifestEdit.FileCount(count + 1))));
    }

    /** A published manifest. */
    private record Written(StoreFile file, long end, long records) {}

    private static Written write(FileSystem files, Path directory, FileName name, ManifestState state)
            throws IOException {
        Path temporary = directory.resolve(name + FileName.TEMPORARY_SUFFIX);
        StoreFile file = files.create(temporary);
        try {
            file.write(new FileHeader(FileKind.MANIFEST, state.storeId(), name.id()).encode(), 0);
            long end = FileHeader.BYTES;
            long records = 0;
            for (List<ManifestEdit> edits : records(state)) {
                ByteBuffer record = ManifestRecord.encode(name, end, ++records, ManifestCodec.encode(edits));
                long length = record.remaining();
                file.write(record, end);
                end += length;
            }
            file.sync();
            files.rename(temporary, directory.resolve(name.toString()));
            files.syncDirectory(directory);
            return new Written(file, end, records);
        } catch (IOException | RuntimeException | Error e) {
            file.close();
            removeUnfinished(files, temporary, e);
            throw e;
        }
    }

    /** Returns the edits of each record of a new manifest. */
    private static List<List<ManifestEdit>> records(ManifestState state) {
        if (!state.hasCounters()) {
            return List.of(state.edits());
        }
        ManifestEdit continued = new ManifestEdit.Continued();
        int bytesMax = ManifestRecord.MAX_CORRECTED_BYTES
                - ManifestCodec.encode(List.of(continued)).remaining();
        List<List<ManifestEdit>> records = new ArrayList<>(List.of(new ArrayList<>()));
        long bytes = 0;
        for (ManifestEdit edit : state.edits()) {
            int length = ManifestCodec.encode(List.of(edit)).remaining();
            if (bytes > 0 && bytes + length > bytesMax) {
                records.getLast().add(continued);
                records.add(new ArrayList<>());
                bytes = 0;
            }
            records.getLast().add(edit);
            bytes += length;
        }
        return records;
    }

    /**
     * Deletes the temporary file, since on a full disk each attempt would leave one. The file has been renamed already
     * if only the fsync of the directory failed.
     */
    private static void removeUnfinished(FileSystem files, Path temporary, Throwable failure) {
        try {
            if (files.exists(temporary)) {
                files.delete(temporary);
            }
        } catch (IOException e) {
            failure.addSuppressed(e);
        }
    }

    /**
     * The current manifest of a directory.
     *
     * @param there the files in the directory
     * @return its name, or nothing if there is none
     */
    public static Optional<FileName> find(List<FileName> there) {
        return there.stream()
                .filter(name -> name.kind() == FileKind.MANIFEST)
                .max((a, b) -> Integer.compareUnsigned(FileName.count(a.id()), FileName.count(b.id())));
    }

    /**
     * Opens the current manifest.
     *
     * @param there the files in the directory
     * @throws CorruptionException if an edit that had been fsynced is damaged
     */
    public static Manifest open(FileSystem files, Path directory, FileName name, List<FileName> there)
            throws IOException {
        StoreFile file = files.open(directory.resolve(name.toString()));
        try {
            Scan scan = scan(file, name);
            Manifest manifest = new Manifest(files, directory, name, file, scan.state);
            manifest.begun = scan.begun;
            manifest.end = scan.end;
            manifest.number = scan.number;
            manifest.skip(there);
            if (scan.torn) {
                checkNothingIsGone(scan, files, directory, name);
                logger.warn("{}: truncated an edit at offset {} that had never been fsynced", name, scan.end);
            }
            if (scan.flipped >= 0) {
                logger.warn("{}: corrected a flipped bit in the edit at offset {}", name, scan.flipped);
            }
            if (scan.torn || scan.flipped >= 0) {
                manifest.rewrite();
            } else {
                writeAgain(file, scan.last, (int) (scan.end - scan.last));
            }
            return manifest;
        } catch (IOException | RuntimeException | Error e) {
            file.close();
            throw e;
        }
    }

    /**
     * Checks that no file of the state is missing. A file is deleted only after the edit that drops it has been
     * fsynced. So if a file is missing, the invalid bytes after the last edit are not an unsynced tail. They are damage
     * to an edit that had counted.
     */
    private static void checkNothingIsGone(Scan scan, FileSystem files, Path directory, FileName name)
            throws IOException {
        Stream<FileName> segments = scan.state.segments().stream().map(id -> new FileName(FileKind.LOG, id));
        Stream<FileName> tables = scan.state.tables().stream().map(table -> new FileName(FileKind.TABLE, table.id()));
        Stream<FileName> values = scan.state.values().stream().map(info -> new FileName(FileKind.VALUES, info.id()));
        for (FileName file :
                Stream.of(segments, values, tables).flatMap(names -> names).toList()) {
            if (!files.exists(directory.resolve(file.toString()))) {
                throw new CorruptionException(
                        name.toString(),
                        scan.end,
                        "the edit that dropped " + file + " is damaged. Nothing was truncated");
            }
        }
    }

    /**
     * Writes and fsyncs the last record again. After a failed fsync in an earlier process, the page cache may hold
     * bytes that count as clean but are on no device. Earlier records had been fsynced before the last one was written.
     */
    private static void writeAgain(StoreFile file, long last, int length) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate(length);
        file.read(bytes, last);
        file.write(bytes.flip(), last);
        file.sync();
    }

    /**
     * The contents of a manifest file.
     *
     * @param state the sum of its edits
     * @param begun offset after the state with which it begins
     * @param last offset of the last valid record
     * @param end offset after the last valid record
     * @param number number of the last valid record
     * @param torn true if the file has bytes after the last valid record
     * @param flipped offset of the last record with a flipped bit, -1 if there is none; the state contains the
     *     corrected edit
     */
    public record Scan(ManifestState state, long begun, long last, long end, long number, boolean torn, long flipped) {}

    /** Reads and verifies a manifest file. */
    public static Scan scan(StoreFile file, FileName name) throws IOException {
        return new ManifestReader(file, name).scan();
    }

    /** Adds encoded edits to a state. Without a state, the first edit must be the identity of a store. */
    static ManifestState.Sum add(
            ManifestState.@Nullable Sum before, StoreId storeId, ByteBuffer edits, FileName name, long at)
            throws CorruptionException, UnsupportedVersionException {
        try {
            ManifestState.Sum sum = before;
            for (ManifestEdit edit : ManifestCodec.decode(edits, name)) {
                if (sum != null) {
                    sum.add(edit);
                } else if (edit instanceof ManifestEdit.Identity identity) {
                    sum = new ManifestState.Sum(ManifestState.founded(storeId, identity));
                } else {
                    throw new CorruptionException(name.toString(), at, "the first edit is not the identity");
                }
            }
            if (sum == null) {
                throw new CorruptionException(name.toString(), at, "the first record has no edits");
            }
            return sum;
        } catch (IllegalArgumentException | BufferUnderflowException e) {
            throw new CorruptionException(name.toString(), at, "malformed edit: " + e.getMessage());
        }
    }

    /** The current state of the store. */
    public ManifestState state() {
        return state;
    }

    /** The name of the file. */
    public FileName name() {
        return name;
    }

    /** Draws the id of a new file. No file has it, no edit has named it, and this process has not drawn it before. */
    public synchronized long nextFileId() {
        return FileName.id(state.identity().origin(), nextFileCount++);
    }

    private void skip(List<FileName> there) {
        for (FileName file : there) {
            if (FileName.origin(file.id()) == state.identity().origin()) {
                nextFileCount = Math.max(nextFileCount, FileName.count(file.id()) + 1);
            }
        }
    }

    /**
     * Appends edits, all or none of them. They are durable on return.
     *
     * @throws IoErrors.DiskFullException if there is no space; then nothing has changed, and the call may be repeated
     * @throws IOException if it is unknown whether the edits are durable; then the manifest has failed until it is
     *     reopened
     */
    public synchronized void append(List<ManifestEdit> edits) throws IOException {
        if (failure != null) {
            throw new IOException("the manifest failed earlier: " + failure.getMessage(), failure);
        }
        if (closed) {
            throw new IOException("the manifest is closed");
        }
        List<ManifestEdit> all = state.stored(
                Stream.concat(Stream.ofNullable(unwrittenLevel), edits.stream()).toList());
        if (all.isEmpty()) {
            return;
        }
        ManifestState after = state.after(all);
        ByteBuffer record = ManifestRecord.encode(name, end, number + 1, ManifestCodec.encode(all));
        int length = record.remaining();
        try {
            file.write(record, end);
        } catch (IOException e) {
            undo(e);
            throw e;
        }
        try {
            file.sync();
        } catch (IOException | RuntimeException | Error e) {
            fail(e);
            throw e;
        }
        end += length;
        number++;
        state = after;
        unwrittenLevel = null;
        if (end > Math.max(REWRITE_BYTES, 2 * begun)) {
            rewriteIfPossible();
        }
    }

    /**
     * Raises the level because of an entry of the log. On a full disk the edit is written with the next ones, so that
     * deletes go on. Until then no checkpoint passes the entry, and a version that cannot read the level stops at it.
     */
    public synchronized void raiseLevel(int level) throws IOException {
        ManifestEdit.LevelRaised edit = new ManifestEdit.LevelRaised(level);
        boolean hadLists = !state.liveBytes().byTable().isEmpty();
        try {
            append(List.of(edit));
            if (hadLists && state.hasCounters()) {
                rewriteIfPossible(); // So the next start need not read the lists.
            }
        } catch (IOException e) {
            if (failure != null || !IoErrors.isDiskFull(e)) {
                throw e;
            }
            unwrittenLevel = edit;
            state = state.after(List.of(edit));
        }
    }

    /** Undoes a write that failed for lack of space. Any other failure is final. */
    private void undo(IOException cause) {
        if (IoErrors.isDiskFull(cause)) {
            try {
                file.truncate(end);
                return;
            } catch (IOException e) {
                cause.addSuppressed(e);
            }
        }
        fail(cause);
    }

    /**
     * Marks the manifest as failed, so that it accepts no more edits. Either nobody knows what is durable, or the file
     * does not match the state in memory.
     */
    public synchronized void fail(Throwable cause) {
        IOException io = cause instanceof IOException e ? e : new IOException(cause);
        failure = io;
        logger.error(
                "the manifest has failed, and accepts no edits until the store is reopened: {}", IoErrors.describe(io));
    }

    private void rewriteIfPossible() {
        try {
            rewrite();
        } catch (IOException | RuntimeException | Error e) { // The failure is harmless: the current file has all edits.
            logger.warn("cannot rewrite the manifest; {} stays in use: {}", name, e.toString());
        }
    }

    private void rewrite() throws IOException {
        FileName newName = new FileName(FileKind.MANIFEST, nextFileId());
        List<ManifestEdit> last = new ArrayList<>(List.of(new ManifestEdit.FileCount(nextFileCount)));
        if (state.closed() != null) {
            last.add(state.closed());
        }
        ManifestState newState = state.after(last);
        Written written;
        try {
            written = write(files, directory, newName, newState);
        } catch (IOException | RuntimeException | Error e) {
            if (files.exists(directory.resolve(newName.toString()))) {
                fail(e); // The file has its name, but perhaps not durably. From here on the two manifests could differ.
            }
            throw e;
        }
        FileName old = name;
        file.close();
        name = newName;
        file = written.file;
        begun = written.end;
        end = written.end;
        number = written.records;
        state = newState;
        files.delete(directory.resolve(old.toString()));
    }

    /**
     * Reads the file again. If it differs from what was written, rewrites it from memory.
     *
     * @throws CorruptionException if the file was damaged, even if it has been rewritten. In that case {@link #name}
     *     has changed
     */
    public synchronized void verify() throws IOException {
        try {
            Scan scan = scanAgain();
            if (scan.number != number || scan.end != end) {
                throw new CorruptionException(
                        name.toString(), scan.end, "it ends with edit " + scan.number + " of " + number);
            }
            if (scan.flipped >= 0) {
                throw new CorruptionException(name.toString(), scan.flipped, "a bit of an edit has flipped");
            }
        } catch (CorruptionException e) {
            if (failure == null && !closed) {
                rewriteIfPossible();
            }
            throw e;
        }
    }

    private Scan scanAgain() throws IOException {
        try {
            return scan(file, name);
        } catch (IOException e) {
            throw CorruptionException.unreadable(name.toString(), 0, e);
        }
    }

    /** Why the manifest has failed; null if it has not. */
    public @Nullable IOException failure() {
        return failure;
    }

    @Override
    public synchronized void close() throws IOException {
        closed = true;
        file.close();
    }
}
