package dev.varve.transfer.csv;

import static dev.varve.transfer.csv.CsvLayout.KEY;
import static dev.varve.transfer.csv.CsvLayout.KEY64;
import static dev.varve.transfer.csv.CsvLayout.VALUE;
import static dev.varve.transfer.csv.CsvLayout.VALUE64;
import static dev.varve.transfer.csv.CsvLayout.show;

import dev.varve.transfer.TransferException;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Finds the header of a table. Only names that are known prove a header, and a title above it. Without such names the
 * user must say whether the first line is a header, since a guess would store a header as a key, or lose an entry.
 */
final class CsvHeader {

    /** The place of a header that the table does not have. */
    static final int NONE = -1;

    /** An empty line that follows at most this many rows may set off a title. */
    private static final int TITLE_ROWS_MAX = 2;

    private final String name;
    private final CsvSample sample;
    private final List<List<String>> rows;

    /** @param sample has at least one row */
    CsvHeader(String name, CsvSample sample) {
        this.name = name;
        this.sample = sample;
        this.rows = sample.rows();
    }

    /** Returns the row that names a key and a value, or {@link #NONE}. */
    int withUsualNames() {
        return find(names ->
                (names.contains(KEY) || names.contains(KEY64)) && (names.contains(VALUE) || names.contains(VALUE64)));
    }

    /** Returns the row that has all these names. */
    int with(List<String> columns) {
        int found = find(names -> names.containsAll(CsvSample.names(columns)));
        if (found != NONE) {
            return found;
        }
        List<String> first = rows.get(narrowRows() == rows.size() ? 0 : narrowRows());
        String missing = columns.stream()
                .filter(column -> !CsvSample.names(first).containsAll(CsvSample.names(List.of(column))))
                .findFirst()
                .orElseThrow();
        throw new TransferException(
                name + " has no column '" + missing + "'. Its first line has: " + show(first) + ".");
    }

    /** Rows with several cells above the header may be entries, as in a file that was sorted with its header. */
    private int find(Predicate<List<String>> isHeader) {
        int found = IntStream.range(0, rows.size())
                .filter(row -> isHeader.test(CsvSample.names(rows.get(row))))
                .findFirst()
                .orElse(NONE);
        if (found > narrowRows()) {
            throw new TransferException("The header of " + name + " seems to be in line "
                    + sample.read().get(found).line() + ", below a title or entries: " + show(rows.get(narrowRows()))
                    + ". Remove the title, so that the header comes first. If all lines are entries, add --no-header.");
        }
        return found;
    }

    /** Returns how many rows at the beginning have only one cell with text. */
    private int narrowRows() {
        return (int) rows.stream()
                .takeWhile(row -> row.stream().filter(cell -> !cell.isBlank()).count() < 2)
                .count();
    }

    /**
     * Refuses a table without known names whose first line may be a title.
     *
     * @param hasHeader what the user says; null for nothing
     */
    void refuseTitle(@Nullable Boolean hasHeader) {
        int narrow = narrowRows();
        if (narrow == rows.size()) {
            return;
        }
        List<Integer> gaps = IntStream.range(1, rows.size())
                .filter(row -> sample.read().get(row).followsEmpty())
                .boxed()
                .toList();
        boolean mayBeTitle = Boolean.FALSE.equals(hasHeader) // An entry may have an empty value.
                ? rows.getFirst().size() == 1 || (gaps.size() == 1 && gaps.getFirst() == narrow)
                : (narrow > 0 && !rows.getFirst().getFirst().isBlank())
                        || (gaps.size() == 1 && gaps.getFirst() <= Math.min(TITLE_ROWS_MAX, rows.size() - 2));
        if (mayBeTitle) {
            throw new TransferException(name + " may begin with a title, since "
                    + (narrow > 0 ? "its first line has one cell: " : "an empty line follows its beginning: ")
                    + show(rows.getFirst())
                    + ". Remove the title and any empty line, or name the columns of the header, such as"
                    + " --columns id,name." + (hasHeader == null ? " " + question() : ""));
        }
    }

    /**
     * Returns the place of the header of a table without known names: 0 or {@link #NONE}.
     *
     * @param hasHeader what the user says; null for nothing
     */
    int asTold(@Nullable Boolean hasHeader) {
        if (hasHeader == null) {
            throw new TransferException("The first line of " + name + " does not name the columns key and value: "
                    + show(rows.getFirst()) + ". " + question());
        }
        return hasHeader ? 0 : NONE;
    }

    private static String question() {
        return "Add --header if the table begins with a header, or --no-header if it begins with an entry.";
    }
}
