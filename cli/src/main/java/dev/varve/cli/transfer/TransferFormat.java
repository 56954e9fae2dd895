package dev.varve.cli.transfer;

import dev.varve.cli.Usage;
import dev.varve.transfer.text.Unpacked;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The forms in which entries are kept outside a store. */
enum TransferFormat {
    /** One JSON object a line. */
    NDJSON,
    /** A file for each entry, its path the key. */
    DIR,
    /** The same inside a zip file. */
    ZIP,
    /** A table with a row for each entry. */
    CSV;

    private static final List<String> TABLES = List.of(".xlsx", ".xlsm", ".ods", ".csv", ".tsv");

    private static final Set<Integer> ZIP_SIGNATURES = Set.of(0x504B0304, 0x504B0506);

    /** The form of what is there: a directory, a zip file, CSV by its name, or else JSON. */
    static TransferFormat ofContent(Path source) throws IOException {
        if (Files.isDirectory(source)) {
            return DIR;
        }
        try (InputStream in = Files.newInputStream(source)) {
            byte[] head = in.readNBytes(Integer.BYTES);
            boolean isZip = head.length == Integer.BYTES
                    && ZIP_SIGNATURES.contains(ByteBuffer.wrap(head).getInt());
            String name = Unpacked.nameOf(source.toString());
            return isZip || isNamedZip(source.toString().toLowerCase(Locale.ROOT))
                    ? ZIP
                    : name.endsWith(".csv") || name.endsWith(".tsv") ? CSV : NDJSON;
        }
    }

    /** Whether a file bears the name of a spreadsheet or table. Those of office programs are zip files. */
    static boolean isNamedTable(String file) {
        return TABLES.stream().anyMatch(Unpacked.nameOf(file)::endsWith);
    }

    private static boolean isNamedZip(String name) {
        return name.endsWith(".zip") || name.endsWith(".jar");
    }

    /**
     * The form that the name of a target suggests.
     *
     * @param place a path, or - for a standard stream
     * @param isDirectory whether there is a directory of this name
     * @param chosen what the user said; null to derive it
     */
    static TransferFormat of(String place, boolean isDirectory, @Nullable TransferFormat chosen) {
        if (chosen != null) {
            return chosen;
        }
        String name = place.toLowerCase(Locale.ROOT);
        if (isDirectory || name.endsWith("/")) {
            return DIR;
        }
        if (isNamedZip(name)) {
            return ZIP;
        }
        if (name.endsWith(".csv")) {
            return CSV;
        }
        if (name.equals("-") || name.endsWith(".ndjson") || name.endsWith(".jsonl") || name.endsWith(".json")) {
            return NDJSON;
        }
        throw new Usage("The name " + place + " does not indicate a format. Add --format ndjson, csv, dir or zip.");
    }
}
