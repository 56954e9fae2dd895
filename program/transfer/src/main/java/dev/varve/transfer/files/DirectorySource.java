package dev.varve.transfer.files;

import dev.varve.transfer.Prefix;
import dev.varve.transfer.importer.Item;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.importer.Source;
import dev.varve.transfer.text.EmptyInput;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/** The regular files below a directory, in the order of their keys. Symbolic links are not followed, but counted. */
public final class DirectorySource implements Source {

    private record Found(byte[] key, Path file, long bytes, int checksum) {}

    private final List<Found> files = new ArrayList<>();
    private final PassedOver passedOver = new PassedOver();
    private final String fingerprint;
    private final long bytes;
    private int next;

    public DirectorySource(Path directory, byte[] prefix) throws IOException {
        Path root = directory.toRealPath();
        Files.walkFileTree(root, new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes) {
                byte[] key = PathKeys.key(root, file);
                if (!attributes.isRegularFile()) {
                    passedOver.special(key);
                } else if (!passedOver.isOfMac(key)) {
                    byte[] whole = Prefix.add(prefix, key);
                    files.add(new Found(whole, file, attributes.size(), checksum(whole, attributes)));
                }
                return FileVisitResult.CONTINUE;
            }
        });
        if (files.isEmpty() && passedOver.losses().isEmpty()) {
            throw EmptyInput.refusal("The directory " + directory);
        }
        files.sort((a, b) -> Arrays.compareUnsigned(a.key(), b.key()));
        this.bytes = files.stream().mapToLong(Found::bytes).sum();
        this.fingerprint = "directory of " + files.size() + " files, " + bytes + " bytes, " + digest();
    }

    private static int checksum(byte[] key, BasicFileAttributes attributes) {
        CRC32C crc = new CRC32C();
        crc.update(key);
        String state =
                " " + attributes.size() + " " + attributes.lastModifiedTime().toMillis();
        crc.update(state.getBytes(StandardCharsets.US_ASCII));
        return (int) crc.getValue();
    }

    /** Changes when a file is added, removed, renamed or written. */
    private String digest() {
        CRC32C crc = new CRC32C();
        for (Found file : files) {
            crc.update(Integer.toHexString(file.checksum()).getBytes(StandardCharsets.US_ASCII));
            crc.update('\n');
        }
        return Long.toHexString(crc.getValue());
    }

    @Override
    public List<Loss> losses() {
        return passedOver.losses();
    }

    @Override
    public List<String> remarks() {
        return passedOver.remarks();
    }

    @Override
    public String fingerprint() {
        return fingerprint;
    }

    @Override
    public long steps() {
        return bytes;
    }

    @Override
    public @Nullable Item next() {
        if (next == files.size()) {
            return null;
        }
        int ordinal = next++;
        Found found = files.get(ordinal);
        return new Item(ordinal, found.key(), found.bytes(), found.bytes(), found.checksum(), (Item.StreamedValue)
                () -> Files.newInputStream(found.file()));
    }

    @Override
    public void close() {}
}
