package dev.varve.transfer.files;

import dev.varve.transfer.text.Unpacked;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import org.apache.commons.compress.archivers.zip.ZipArchiveEntry;

/** Lists the files of a directory, a zip file or a tar file, at any depth. Nothing is unpacked to disk. */
public final class Listing {

    /** Of a directory with more files, the others are not opened unless their names are of interest. */
    private static final int HEADS_MAX = 1000;

    private final Predicate<String> isOfInterest;
    private final List<StoredFile> files = new ArrayList<>();

    /** @param isOfInterest selects the paths whose heads are read in any case */
    public Listing(Predicate<String> isOfInterest) {
        this.isOfInterest = isOfInterest;
    }

    /** The files that were added, with those of an archive in its order. */
    public List<StoredFile> files() {
        return files;
    }

    public void add(StoredFile file) {
        files.add(file);
    }

    /** Follows links to files. Any other link is listed as an empty file, and sockets and pipes are not listed. */
    public void addDirectory(Path directory) throws IOException {
        Path root = directory.toRealPath();
        int first = files.size();
        Files.walkFileTree(root, new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path found, BasicFileAttributes own) throws IOException {
                Path file = directory.resolve(root.relativize(found));
                boolean isFile = own.isRegularFile() || Files.isRegularFile(file);
                if (isFile && needsHead(file.toString())) {
                    add(StoredFile.of(file));
                } else if (!own.isOther()) {
                    Unpacked.Opener opener = () -> Files.newInputStream(file);
                    add(new StoredFile(file.toString(), own.size(), own.lastModifiedTime(), new byte[0], opener));
                }
                return FileVisitResult.CONTINUE;
            }
        });
        files.subList(first, files.size()).sort(Comparator.comparing(StoredFile::path));
    }

    public void addZip(Path archive) throws IOException {
        try (ZipSource zip = new ZipSource(archive, new byte[0])) {
            for (int i = 0; i < zip.count(); i++) {
                int index = i;
                String path = archive + "/" + zip.name(index);
                ZipArchiveEntry entry = zip.entry(index);
                byte[] head = needsHead(path) ? StoredFile.head(() -> zip.open(index)) : new byte[0];
                add(new StoredFile(
                        path, entry.getSize(), entry.getLastModifiedTime(), head, () -> openInZip(archive, index)));
            }
        }
    }

    private static InputStream openInZip(Path archive, int index) throws IOException {
        ZipSource zip = new ZipSource(archive, new byte[0]);
        try {
            return new FilterInputStream(zip.open(index)) {
                @Override
                public void close() throws IOException {
                    try (zip) {
                        super.close();
                    }
                }
            };
        } catch (IOException | RuntimeException e) {
            zip.close();
            throw e;
        }
    }

    /**
     * Reads the whole archive, since a tar file has no index.
     *
     * @param read receives how many more of its bytes were read
     */
    public void addTar(Path archive, LongConsumer read) throws IOException {
        new TarFile(archive).list(this::needsHead, read, this::add);
    }

    private boolean needsHead(String path) {
        return files.size() < HEADS_MAX || isOfInterest.test(path);
    }
}
