package dev.varve.http;

import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;

/** The files of a server's store. Before each call that takes a descriptor, clients have to leave one. Thread-safe. */
final class ReservingFileSystem implements FileSystem {

    private final FileSystem files;
    private final Runnable makeRoom;

    /** @param makeRoom runs before anything is opened */
    ReservingFileSystem(FileSystem files, Runnable makeRoom) {
        this.files = files;
        this.makeRoom = makeRoom;
    }

    @Override
    public StoreFile create(Path file) throws IOException {
        makeRoom.run();
        return files.create(file);
    }

    @Override
    public StoreFile create(Path file, Guard guard) throws IOException {
        makeRoom.run();
        return files.create(file, guard);
    }

    @Override
    public StoreFile open(Path file) throws IOException {
        makeRoom.run();
        return files.open(file);
    }

    @Override
    public StoreFile openForRead(Path file) throws IOException {
        makeRoom.run();
        return files.openForRead(file);
    }

    @Override
    public boolean exists(Path path) throws IOException {
        return files.exists(path);
    }

    @Override
    public boolean isDirectory(Path path) throws IOException {
        makeRoom.run();
        return files.isDirectory(path);
    }

    @Override
    public long sizeBytes(Path file) throws IOException {
        makeRoom.run();
        return files.sizeBytes(file);
    }

    @Override
    public long modifiedMicros(Path file) throws IOException {
        return files.modifiedMicros(file);
    }

    @Override
    public Object identity(Path path) throws IOException {
        return files.identity(path);
    }

    @Override
    public List<String> list(Path directory) throws IOException {
        makeRoom.run();
        return files.list(directory);
    }

    @Override
    public void createDirectories(Path directory) throws IOException {
        files.createDirectories(directory);
    }

    @Override
    public void createOwnerOnlyDirectory(Path directory) throws IOException {
        files.createOwnerOnlyDirectory(directory);
    }

    @Override
    public void restrictEntries(Path directory) throws IOException {
        makeRoom.run();
        files.restrictEntries(directory);
    }

    @Override
    public void delete(Path file) throws IOException {
        files.delete(file);
    }

    @Override
    public void delete(Path file, Guard guard) throws IOException {
        makeRoom.run();
        files.delete(file, guard);
    }

    @Override
    public boolean countsReferences(Path file) {
        return files.countsReferences(file);
    }

    @Override
    public boolean link(Path file, Path name) throws IOException {
        return files.link(file, name);
    }

    @Override
    public void rename(Path from, Path to) throws IOException {
        files.rename(from, to);
    }

    @Override
    public void rename(Path from, Path to, Guard guard) throws IOException {
        makeRoom.run();
        files.rename(from, to, guard);
    }

    @Override
    public void syncDirectory(Path directory) throws IOException {
        makeRoom.run();
        files.syncDirectory(directory);
    }

    @Override
    public long usableBytes(Path directory) throws IOException {
        return files.usableBytes(directory);
    }

    @Override
    public long totalBytes(Path directory) throws IOException {
        return files.totalBytes(directory);
    }

    @Override
    public String kind(Path directory) throws IOException {
        return files.kind(directory);
    }

    @Override
    public AutoCloseable lock(Path file) throws IOException {
        makeRoom.run();
        return files.lock(file);
    }

    @Override
    public Closeable lockToRead(Path file) throws IOException {
        makeRoom.run();
        return files.lockToRead(file);
    }
}
