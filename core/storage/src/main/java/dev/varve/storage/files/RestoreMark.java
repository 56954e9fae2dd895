package dev.varve.storage.files;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.storage.format.Checksum;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;

/**
 * The file {@code restored}, which says that a directory has a restored node of a cluster with shards, and that this
 * node has not started yet.
 *
 * <pre>
 * mark = incarnation " " node " " nodes " " crc "\n"      the numbers are hexadecimal; commas separate the nodes
 * </pre>
 *
 * @param incarnation that of the new cluster
 * @param node the name of this node
 * @param nodes the names of all restored nodes. The first one has the root
 */
public record RestoreMark(long incarnation, String node, List<String> nodes) {

    static final String NAME = "restored";

    private static final int BYTES_MAX = 1 << 20;

    public RestoreMark {
        nodes = List.copyOf(nodes);
    }

    /** Returns the node that founds the cluster. */
    public String first() {
        return nodes.getFirst();
    }

    /** Writes the file durably, and as a whole. */
    void write(FileSystem files, Path directory) throws IOException {
        Path temporary = directory.resolve(NAME + FileName.TEMPORARY_SUFFIX);
        if (files.exists(temporary)) {
            files.delete(temporary);
        }
        try (StoreFile file = files.create(temporary)) {
            file.write(ByteBuffer.wrap(text().getBytes(UTF_8)), 0);
            file.sync();
        }
        files.rename(temporary, directory.resolve(NAME));
        files.syncDirectory(directory);
    }

    private String text() {
        String line = Long.toHexString(incarnation) + " " + node + " " + String.join(",", nodes);
        byte[] bytes = line.getBytes(UTF_8);
        return line + " " + Integer.toHexString(Checksum.of(bytes, 0, bytes.length)) + "\n";
    }

    static RestoreMark read(FileSystem files, Path directory) throws IOException {
        String text;
        try (StoreFile file = files.openForRead(directory.resolve(NAME))) {
            ByteBuffer bytes = ByteBuffer.allocate((int) Math.min(BYTES_MAX, file.size()));
            file.read(bytes, 0);
            text = new String(bytes.array(), UTF_8);
        }
        String[] fields = text.split(" ", -1);
        if (fields.length == 4 && fields[0].matches("[0-9a-f]{1,16}")) {
            RestoreMark mark = new RestoreMark(
                    Long.parseUnsignedLong(fields[0], 16), fields[1], List.of(fields[2].split(",", -1)));
            if (mark.text().equals(text)) {
                return mark;
            }
        }
        throw new UnusableDirectoryException(
                "the file " + directory.resolve(NAME) + " is damaged; empty the directory, and repeat 'varve restore'");
    }
}
