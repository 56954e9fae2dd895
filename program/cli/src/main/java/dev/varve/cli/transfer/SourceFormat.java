package dev.varve.cli.transfer;

import dev.varve.transfer.dump.DumpFile;
import dev.varve.transfer.files.ZipSource;
import dev.varve.transfer.text.Unpacked;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** The forms that import reads: those of {@link TransferFormat}, and the files of Redis. */
enum SourceFormat {
    NDJSON(DumpFile.Kind.OTHER),
    DIR(DumpFile.Kind.OTHER),
    ZIP(DumpFile.Kind.OTHER),
    CSV(DumpFile.Kind.OTHER),
    RDB(DumpFile.Kind.RDB),
    AOF(DumpFile.Kind.AOF);

    private static final List<String> TABLES = List.of(".xlsx", ".xlsm", ".ods", ".csv", ".tsv");

    final DumpFile.Kind kind;

    SourceFormat(DumpFile.Kind kind) {
        this.kind = kind;
    }

    /** The form of a source without files of Redis: a directory, a zip file, CSV by its name, or else JSON. */
    static SourceFormat ofContent(Path source) throws IOException {
        if (Files.isDirectory(source)) {
            return DIR;
        }
        String name = Unpacked.nameOf(source.toString());
        return ZipSource.isZip(source) ? ZIP : name.endsWith(".csv") || name.endsWith(".tsv") ? CSV : NDJSON;
    }

    /** Whether a file bears the name of a spreadsheet or table. Those of office programs are zip files. */
    static boolean isNamedTable(String file) {
        return TABLES.stream().anyMatch(Unpacked.nameOf(file)::endsWith);
    }
}
