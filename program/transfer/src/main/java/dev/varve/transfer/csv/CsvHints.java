package dev.varve.transfer.csv;

import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What the user says about a CSV file. What is null is detected.
 *
 * @param columns the names or numbers of the columns of key, value and maybe ttl
 * @param header whether the first line has the names of the columns
 */
public record CsvHints(
        @Nullable List<String> columns,
        @Nullable Boolean header,
        @Nullable Character delimiter) {

    public static final CsvHints NONE = new CsvHints(null, null, null);
}
