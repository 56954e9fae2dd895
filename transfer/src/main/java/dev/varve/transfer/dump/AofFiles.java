package dev.varve.transfer.dump;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.redis.rdb.RdbFile;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.text.CountedInput;
import dev.varve.transfer.text.TextInput;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The files of an append-only log, in their order. Before Redis 7 that is one file. Since then a manifest lists a base
 * and its increments. The first file may begin with a snapshot.
 */
public final class AofFiles {

    private static final int MANIFEST_BYTES_MAX = 1 << 20;

    /** The type is that of the base, of an increment, or of a file that is history. */
    private static final Pattern LINE =
            Pattern.compile("file (?:\"([^\"/]+)\"|([^\\s/]+)) seq [0-9]+ type ([bih])(?: .*)?");

    /**
     * A file that was checked.
     *
     * @param snapshotBytes the length of the snapshot at its beginning; 0 without one
     * @param sizeBytes the length of its content. What Redis appends later is not read
     */
    public record Part(Path file, long snapshotBytes, long sizeBytes) {}

    private final List<Path> files;

    private AofFiles(List<Path> files) {
        this.files = files;
    }

    /** Returns the manifest that a path is, or the only one in a directory. Otherwise returns null. */
    static @Nullable Path manifest(Path path) throws IOException {
        if (!Files.isDirectory(path)) {
            return isManifest(path) ? path : null;
        }
        try (Stream<Path> files = Files.list(path)) {
            List<Path> manifests = files.filter(AofFiles::isManifest).limit(2).toList();
            return manifests.size() == 1 ? manifests.getFirst() : null;
        }
    }

    private static boolean isManifest(Path file) {
        String name = String.valueOf(file.getFileName());
        return name.endsWith(".aof.manifest") && !name.startsWith("temp-") && !name.startsWith("._");
    }

    /** Finds the files for a directory, a manifest, or a single file. */
    public static AofFiles of(Path path) throws IOException {
        Path manifest = manifest(path);
        if (manifest == null && path.toString().matches(".*\\.[0-9]+\\.incr\\.aof(\\.gz)?")) {
            throw new TransferException(path + " has only the latest changes. Import the directory with its manifest.");
        } else if (manifest == null) {
            return new AofFiles(List.of(path));
        }
        List<Path> files = new ArrayList<>();
        List<String> lines =
                TextInput.read(manifest, MANIFEST_BYTES_MAX).lines().toList();
        for (int i = 0; i < lines.size(); i++) {
            String text = lines.get(i).strip();
            Matcher line = LINE.matcher(text);
            if (text.isEmpty() || text.startsWith("#")) {
                continue;
            }
            if (!line.matches()) {
                throw new TransferException(manifest + ", line " + (i + 1) + ": this is not a line of a manifest,"
                        + " such as 'file appendonly.aof.1.base.rdb seq 1 type b'. Copy the directory again.");
            } else if (!line.group(3).equals("h")) {
                Path file = listed(manifest, line.group(line.group(1) != null ? 1 : 2));
                files.add(line.group(3).equals("b") ? 0 : files.size(), file);
            }
        }
        if (files.isEmpty()) {
            throw new TransferException(manifest + " lists no files. Copy the directory again.");
        }
        return new AofFiles(files);
    }

    private static Path listed(Path manifest, String name) {
        return Stream.of(name, name + ".gz")
                .map(manifest::resolveSibling)
                .filter(Files::isRegularFile)
                .findFirst()
                .orElseThrow(() -> new TransferException(manifest + " lists the file " + name + ", which is missing."
                        + " Copy the whole directory again, while Redis does not rewrite it."));
    }

    /** The sum of the sizes of the files, as they are stored. */
    public long storedBytes() throws IOException {
        long bytes = 0;
        for (Path file : files) {
            bytes += Files.size(file);
        }
        return bytes;
    }

    /** Changes when a file does. */
    public String fingerprint() throws IOException {
        StringBuilder state = new StringBuilder();
        for (Path file : files) {
            state.append(file.getFileName() + " " + Files.size(file) + " " + Files.getLastModifiedTime(file) + "\n");
        }
        return state.toString();
    }

    /**
     * Reads all files once.
     *
     * @param read receives how many more of the {@link #storedBytes} were read
     * @param commands receives each command
     * @throws TransferException if a file is damaged or truncated
     */
    public List<Part> check(LongConsumer read, Consumer<byte[][]> commands) throws IOException {
        List<Part> parts = new ArrayList<>();
        for (Path file : files) {
            try (CountedInput in = DumpFile.open(file, read)) {
                if (parts.isEmpty() && (in.peek() == 'R' || in.peek() == 'V')) {
                    DumpFile.readSnapshot(file.toString(), in, new RdbFile.Visitor() {});
                }
                long snapshotBytes = in.count();
                checkCommands(file, in, commands);
                parts.add(new Part(file, snapshotBytes, in.count()));
            } catch (IOException e) {
                throw new TransferException(file + ": " + Wording.failure(e), e);
            }
        }
        return parts;
    }

    private static void checkCommands(Path file, CountedInput in, Consumer<byte[][]> commands) throws IOException {
        long wholeBytes = in.count();
        boolean isInTransaction = false;
        try {
            for (byte[][] command = CommandInput.read(in); command != null; command = CommandInput.read(in)) {
                String name = command.length == 1 ? new String(command[0], ISO_8859_1) : "";
                isInTransaction = name.equalsIgnoreCase("MULTI") || (isInTransaction && !name.equalsIgnoreCase("EXEC"));
                wholeBytes = isInTransaction ? wholeBytes : in.count();
                commands.accept(command);
            }
            if (isInTransaction) {
                throw new EOFException();
            }
        } catch (EOFException e) {
            throw new TransferException(
                    file + " is truncated: it ends within a command or a transaction, behind byte " + wholeBytes
                            + ". Copy it again. If Redis has crashed, cut off that rest with 'redis-check-aof --fix'.",
                    e);
        } catch (CommandInput.MalformedException e) {
            throw new TransferException(
                    file + " cannot be read as AOF, at byte " + in.count() + ": " + e.getMessage() + ". Copy it"
                            + " again, in binary mode. Or give up all from there on with 'redis-check-aof --fix'.",
                    e);
        }
    }
}
