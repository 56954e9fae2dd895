package dev.varve.transfer.csv;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.transfer.TransferException;
import dev.varve.transfer.text.SourceText;
import dev.varve.transfer.text.Unpacked;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The first rows of a CSV file, by which its form is detected.
 *
 * @param delimiter stands between columns
 * @param hasDelimiterRow whether the first row of the file, which is not among the rows here, only names the delimiter
 * @param hasBlanks whether somebody typed a blank behind each delimiter, as in {@code a, b}
 * @param rows cells as text; the last row may be cut off if it is the only one
 * @param read the same rows as they were read
 */
record CsvSample(
        char delimiter, boolean hasDelimiterRow, boolean hasBlanks, List<List<String>> rows, List<CsvReader.Row> read) {

    private static final char[] DELIMITERS = {',', ';', '\t'};
    private static final int ROWS_MAX = 100;

    /** The first line of files for Excel, which does not show it. */
    private static final Pattern DELIMITER_ROW =
            Pattern.compile("\"?sep=([^\\r\\n])\"?[\\r\\n]", Pattern.CASE_INSENSITIVE);

    /**
     * Looks at the beginning of the text.
     *
     * @param given what the user said about the delimiter; null to detect it
     * @throws TransferException if it may be one or another
     */
    static CsvSample of(SourceText text, @Nullable Character given) throws IOException {
        byte[] head = text.head();
        Matcher row = DELIMITER_ROW.matcher(new String(head, UTF_8));
        boolean hasRow = row.lookingAt();
        if (given != null) {
            return read(text.name(), head, given, hasRow);
        }
        if (hasRow) {
            return read(text.name(), head, row.group(1).charAt(0), true);
        }
        if (Unpacked.nameOf(text.name()).endsWith(".tsv")) {
            return read(text.name(), head, '\t', false);
        }
        CsvSample best = read(text.name(), head, DELIMITERS[0], false);
        boolean isClear = true;
        for (int i = 1; i < DELIMITERS.length; i++) {
            CsvSample other = read(text.name(), head, DELIMITERS[i], false);
            if (other.score() > best.score()) {
                best = other;
                isClear = true;
            } else if (other.score() == best.score()) {
                isClear = best.score() == 0;
            }
        }
        if (!isClear) {
            throw new TransferException(text.name() + ": a comma, a semicolon or a tab may separate the columns."
                    + " Say which, such as --delimiter ';' or --delimiter tab.");
        }
        return best;
    }

    private static CsvSample read(String name, byte[] head, char delimiter, boolean hasDelimiterRow)
            throws IOException {
        List<CsvReader.Row> rows = new ArrayList<>();
        boolean isCut = !SourceText.isWhole(head);
        byte[] closing = isCut ? new byte[] {'"'} : new byte[0]; // The head may end within quotation marks.
        InputStream in = new SequenceInputStream(new ByteArrayInputStream(head), new ByteArrayInputStream(closing));
        CsvReader reader = new CsvReader(name, in, delimiter, head.length, false);
        try {
            CsvReader.Row row = reader.next();
            for (; row != null && rows.size() < ROWS_MAX; row = reader.next()) {
                rows.add(row);
            }
            isCut &= row == null;
        } catch (TransferException e) { // This is the wrong delimiter, or the reader of the whole text reports it.
            isCut = false;
        }
        if (hasDelimiterRow && !rows.isEmpty()) {
            rows.removeFirst();
        }
        if (isCut && rows.size() > 1) {
            rows.removeLast();
        }
        boolean hasBlanks = hasBlanks(rows);
        return new CsvSample(
                delimiter,
                hasDelimiterRow,
                hasBlanks,
                rows.stream().map(row -> texts(row, hasBlanks)).toList(),
                rows);
    }

    /** Empty and quoted cells mean the same without a blank before them, so they need none. */
    private static boolean hasBlanks(List<CsvReader.Row> rows) {
        List<CsvReader.Cell> cells =
                rows.stream().flatMap(row -> row.cells().stream().skip(1)).toList();
        return cells.stream().anyMatch(CsvReader.Cell::followsBlank)
                && cells.stream().allMatch(cell -> cell.followsBlank() || cell.isQuoted() || cell.length() == 0);
    }

    private static List<String> texts(CsvReader.Row row, boolean hasBlanks) {
        return row.cells().stream()
                .map(cell -> {
                    String text = new String(cell.bytes(), UTF_8);
                    return hasBlanks && !cell.isQuoted() ? text.stripLeading() : text;
                })
                .toList();
    }

    /** How much the rows look like those of a table: they have several columns, and best all the same number. */
    private int score() {
        int wide = (int) rows.stream().filter(row -> row.size() > 1).count();
        boolean isEven = rows.stream().map(List::size).distinct().count() == 1;
        return wide == 0 ? 0 : 2 * wide + (isEven ? 1 : 0);
    }

    /** How many columns the first row has, without those that are empty everywhere; at least 2 if it has as many. */
    int width() {
        int filled = 2;
        for (List<String> row : rows) {
            for (int i = filled; i < row.size(); i++) {
                filled = row.get(i).isEmpty() ? filled : i + 1;
            }
        }
        return rows.isEmpty() ? 0 : Math.min(rows.getFirst().size(), filled);
    }

    /** The cells of a row as names, which differ neither by case nor by blanks around them. */
    static List<String> names(List<String> row) {
        return row.stream().map(cell -> cell.strip().toLowerCase(Locale.ROOT)).toList();
    }
}
