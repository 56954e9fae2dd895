package dev.varve.cli.transfer;

import dev.varve.cli.Usage;
import dev.varve.transfer.csv.CsvHints;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** What the user says about a CSV file. */
final class CsvOptions {

    @Option(
            names = "--columns",
            paramLabel = "KEY,VALUE[,TTL]",
            description = "CSV: the columns to import, by their names in the header or by their numbers, from 1."
                    + " Default: those named key, value, and ttl or expires, or else the only two.")
    private @Nullable String columns;

    @Option(
            names = "--header",
            negatable = true,
            description = "CSV: whether the first line has the names of the columns. Needed unless they are key and"
                    + " value, or --columns has them.")
    private @Nullable Boolean header;

    @Option(
            names = "--delimiter",
            paramLabel = "CHAR",
            description = "CSV: the character between columns, such as '|', or tab. Default: detected, if it is a"
                    + " comma, a semicolon or a tab.")
    private @Nullable String delimiter;

    /** Whether any option was given. */
    boolean isGiven() {
        return columns != null || header != null || delimiter != null;
    }

    CsvHints hints() {
        return new CsvHints(columns(), header, delimiter());
    }

    /** The columns of key, value and maybe ttl; null if they are to be found. */
    private @Nullable List<String> columns() {
        if (columns == null) {
            return null;
        }
        List<String> parts = List.of(columns.split(",", -1));
        if (parts.size() < 2 || parts.size() > 3 || parts.stream().anyMatch(String::isBlank)) {
            throw new Usage("--columns takes two or three columns, such as --columns id,name or --columns 1,3,4.");
        }
        return parts.stream().map(String::strip).toList();
    }

    /** Null if it is to be found. */
    private @Nullable Character delimiter() {
        if (delimiter == null) {
            return null;
        }
        char found = delimiter.equalsIgnoreCase("tab") || delimiter.equals("\\t")
                ? '\t'
                : delimiter.length() == 1 ? delimiter.charAt(0) : ' ';
        if (found != '\t' && (found <= ' ' || found > '~' || found == '"' || Character.isLetterOrDigit(found))) {
            throw new Usage("--delimiter takes one character, such as ';' or '|', or the word tab.");
        }
        return found;
    }
}
