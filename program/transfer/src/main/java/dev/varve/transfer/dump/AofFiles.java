package dev.varve.transfer.dump;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.redis.rdb.RdbFile;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.files.StoredFile;
import dev.varve.transfer.text.CountedInput;
import dev.varve.transfer.text.TextInput;
import dev.varve.transfer.text.Unpacked;
import java.io.EOFException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The files of an append-only log, in their order. Before Redis 7 that is one file. Since then a manifest lists a base
 * and its increments. The first file may begin with a snapshot.
 */
public final class AofFiles {

    private static final int MANIFEST_BYTES_MAX = 1 << 20;

    /** The type is that of the base, of an increment, or of a file that is history. */
    private static final Pattern LINE =
            Pattern.compile("file (?:\"([^/]+)\"|([^\\s/]+)) seq [0-9]+ type ([bih])(?: .*)?");

    private static final Pattern ESCAPE = Pattern.compile("\\\\(?:x([0-9a-f]{2})|(.))");

    /**
     * A file that was checked.
     *
     * @param snapshotBytes the length of the snapshot at its beginning; 0 without one
     * @param sizeBytes the length of its content. What Redis appends later is not read
     */
    public record Part(StoredFile file, long snapshotBytes, long sizeBytes) {}

    private final List<StoredFile> files;

    /** Whether the only file is the base of a longer log, unless it has commands. */
    private final boolean needsCommands;

    private AofFiles(List<StoredFile> files, boolean needsCommands) {
        this.files = files;
        this.needsCommands = needsCommands;
    }

    /** @param isWhole whether the user has said that this file is the whole log */
    static AofFiles of(StoredFile file, boolean isWhole) {
        return new AofFiles(List.of(file), !isWhole && Role.isMarkedAsBase(file.head()));
    }

    /**
     * Reads a manifest.
     *
     * @param beside the files of its directory
     */
    static AofFiles listedBy(StoredFile manifest, List<StoredFile> beside) throws IOException {
        List<StoredFile> files = new ArrayList<>();
        List<String> lines = lines(manifest);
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
                String name = line.group(1) != null ? unquoted(line.group(1)) : line.group(2);
                files.add(line.group(3).equals("b") ? 0 : files.size(), listed(manifest, name, beside));
            }
        }
        if (files.isEmpty()) {
            throw new TransferException(manifest + " lists no files. Copy the directory again.");
        }
        return new AofFiles(files, false);
    }

    private static List<String> lines(StoredFile manifest) throws IOException {
        try (TextInput text = new TextInput(manifest.path(), DumpFile.open(manifest, _ -> {}))) {
            return text.readAll(MANIFEST_BYTES_MAX).lines().toList();
        }
    }

    /** Redis writes each byte beyond ASCII as {@code \xHH}. */
    private static String unquoted(String name) {
        String bytes = ESCAPE.matcher(new String(name.getBytes(UTF_8), ISO_8859_1))
                .replaceAll(escape -> Matcher.quoteReplacement(
                        escape.group(1) == null
                                ? escape.group(2)
                                : Character.toString(Integer.parseInt(escape.group(1), 16))));
        return new String(bytes.getBytes(ISO_8859_1), UTF_8);
    }

    /** Prefers the file itself to a compressed copy. */
    private static StoredFile listed(StoredFile manifest, String name, List<StoredFile> beside) {
        return beside.stream()
                .filter(file -> Unpacked.withoutSuffix(file.name()).equals(name))
                .min(Comparator.comparing(StoredFile::name))
                .orElseThrow(() -> new TransferException(manifest + " lists the file "
                        + name.replaceAll("\\p{Cc}", "?") + ", which is missing. Copy the whole directory again,"
                        + " while Redis does not rewrite it."));
    }

    /** @param format the value of {@code --format} that takes the file as it is */
    static TransferException onlyBase(String name, String format) {
        return new TransferException(name + " is only the base of a log. It lacks all writes since the last rewrite of"
                + " that log. Import the directory with the manifest. To import the old state, add --format " + format
                + ".");
    }

    List<StoredFile> files() {
        return files;
    }

    /** The sum of the sizes of the files, as they are stored. */
    public long storedBytes() {
        return files.stream().mapToLong(StoredFile::sizeBytes).sum();
    }

    /** Changes when a file does. Unfinished imports of earlier versions have stored a digest of this text. */
    public String fingerprint() {
        StringBuilder state = new StringBuilder();
        for (StoredFile file : files) {
            state.append(file.name() + " " + file.sizeBytes() + " " + file.modified() + "\n");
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
        for (StoredFile file : files) {
            try (CountedInput in = DumpFile.open(file, read)) {
                if (parts.isEmpty() && (in.peek() == 'R' || in.peek() == 'V')) {
                    DumpFile.readSnapshot(file.path(), in, new RdbFile.Visitor() {});
                }
                long snapshotBytes = in.count();
                checkCommands(file, in, commands);
                if (needsCommands && in.count() == snapshotBytes) {
                    throw onlyBase(file.path(), "rdb");
                }
                parts.add(new Part(file, snapshotBytes, in.count()));
            } catch (IOException e) {
                throw new TransferException(file + ": " + Wording.failure(e), e);
            }
        }
        return parts;
    }

    private static void checkCommands(StoredFile file, CountedInput in, Consumer<byte[][]> commands)
            throws IOException {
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
