package dev.varve.transfer.csv;

import dev.varve.transfer.Expires;
import dev.varve.transfer.InvalidOptionException;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.text.SourceText;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * What the columns of a CSV file mean, as its first rows and the user tell. Where these do not tell, the user is asked:
 * a {@link TransferException} names the options.
 *
 * @param delimiter stands between columns
 * @param hasBlanks whether blanks follow each delimiter
 * @param rowsBefore how many rows stand before the first entry
 * @param width how many columns there are
 * @param columns the places of columns, from 0, by what they mean, such as {@link #KEY}
 * @param others the names of the columns that are not imported; empty if there are none
 * @param remark says how the file is read
 */
record CsvLayout(
        char delimiter,
        boolean hasBlanks,
        int rowsBefore,
        int width,
        Map<String, Integer> columns,
        String others,
        String remark) {

    static final String KEY = "key";
    static final String VALUE = "value";
    static final String TTL = "ttl";
    static final String EXPIRES = Expires.NAME;
    /** The same in base64; a row fills only one of the two. */
    static final String KEY64 = "key64";

    static final String VALUE64 = "value64";

    /** Stands before base64 or a year that begins with a plus sign, which a spreadsheet takes for a formula. */
    static final char TEXT_MARK = '\'';

    /** The header of an export. */
    static final List<String> EXPORTED = List.of(KEY, VALUE, EXPIRES, KEY64, VALUE64);

    /** The first three are also what {@code --columns} chooses. */
    private static final List<String> NAMES = List.of(KEY, VALUE, TTL, EXPIRES, KEY64, VALUE64);

    private static final int SHOWN_CHARS_MAX = 20;
    private static final int SHOWN_CELLS_MAX = 8;

    private static final Pattern NUMBER = Pattern.compile("\\s*[-+]?[0-9]+([.,][0-9]+)*\\s*");
    private static final Pattern COLUMN_NUMBER = Pattern.compile("[1-9][0-9]{0,4}");

    /** Finds the layout by the beginning of the text. */
    static CsvLayout of(SourceText text, CsvHints options) throws IOException {
        CsvSample sample = CsvSample.of(text, options.delimiter());
        if (sample.rows().isEmpty()) {
            return new CsvLayout(sample.delimiter(), false, 0, 0, Map.of(), "", "The file has no rows.");
        }
        List<String> chosen = options.columns();
        boolean hasHeader = !Boolean.FALSE.equals(options.header());
        if (chosen != null) {
            return chosen(text.name(), sample, options, chosen);
        }
        int headerAt = hasHeader ? headerAt(sample) : -1;
        if (headerAt >= 0) {
            Map<String, Integer> columns = new LinkedHashMap<>();
            List<String> names = CsvSample.names(sample.rows().get(headerAt));
            NAMES.stream().filter(names::contains).forEach(name -> columns.put(name, names.indexOf(name)));
            return of(sample, headerAt, columns);
        }
        if (sample.width() == 2) {
            return of(sample, headerAt(text.name(), sample, options), Map.of(KEY, 0, VALUE, 1));
        }
        throw new TransferException(
                sample.width() < 2
                        ? text.name() + " has one column, but import needs a key and a value. If another character"
                                + " than a comma, a semicolon or a tab separates them, add --delimiter."
                        : text.name() + " has " + sample.width() + " columns: "
                                + show(sample.rows().getFirst())
                                + ". Say which are key and value, such as --columns 1,2, or by their names.");
    }

    /** The row that names a key and a value, if nothing but a title stands above it; else -1. */
    private static int headerAt(CsvSample sample) {
        for (int i = 0; i < sample.rows().size(); i++) {
            List<String> names = CsvSample.names(sample.rows().get(i));
            if ((names.contains(KEY) || names.contains(KEY64)) && (names.contains(VALUE) || names.contains(VALUE64))) {
                return i;
            }
            if (names.stream().filter(name -> !name.isEmpty()).count() > 1) {
                return -1;
            }
        }
        return -1;
    }

    /** 0 if the first row is a header without the usual names, -1 if it is an entry. */
    private static int headerAt(String name, CsvSample sample, CsvHints options) {
        if (options.header() == null && looksLikeHeader(sample)) {
            throw new TransferException("The first line of " + name + " looks like a header: "
                    + show(sample.rows().getFirst()) + ". Add --header if it is one, or --no-header to import it.");
        }
        return Boolean.TRUE.equals(options.header()) ? 0 : -1;
    }

    /** Whether the first row has one of the usual names, or text where all others have numbers. */
    private static boolean looksLikeHeader(CsvSample sample) {
        if (CsvSample.names(sample.rows().getFirst()).stream().anyMatch(NAMES::contains)) {
            return true;
        }
        List<List<String>> others = sample.rows().subList(1, sample.rows().size());
        List<String> first = sample.rows().getFirst();
        for (int i = 0; i < sample.width() && !others.isEmpty(); i++) {
            int column = i;
            if (!first.get(i).isBlank()
                    && !isNumber(first, i)
                    && others.stream().allMatch(row -> isNumber(row, column))) {
                return true;
            }
        }
        return false;
    }

    private static boolean isNumber(List<String> row, int column) {
        return column < row.size() && NUMBER.matcher(row.get(column)).matches();
    }

    /** The columns that the user names, or counts. */
    private static CsvLayout chosen(String name, CsvSample sample, CsvHints options, List<String> chosen) {
        List<String> first = sample.rows().getFirst();
        boolean areNumbers =
                chosen.stream().allMatch(column -> COLUMN_NUMBER.matcher(column).matches());
        if (!areNumbers && Boolean.FALSE.equals(options.header())) {
            throw new InvalidOptionException(
                    "Without a header, columns have no names. Give their numbers, such as --columns 1,2.");
        }
        Map<String, Integer> columns = new LinkedHashMap<>();
        for (String column : chosen) {
            int place = areNumbers
                    ? Integer.parseInt(column) - 1
                    : CsvSample.names(first)
                            .indexOf(CsvSample.names(List.of(column)).getFirst());
            if (place < 0 || place >= first.size()) {
                throw new TransferException(
                        name + " has no column '" + column + "'. Its first line has: " + show(first) + ".");
            }
            String meaning = NAMES.get(columns.size());
            boolean isDeadline =
                    meaning.equals(TTL) && CsvSample.names(first).get(place).equals(EXPIRES);
            columns.put(isDeadline ? EXPIRES : meaning, place);
        }
        return of(sample, areNumbers ? headerAt(name, sample, options) : 0, columns);
    }

    private static CsvLayout of(CsvSample sample, int headerAt, Map<String, Integer> columns) {
        List<String> first = sample.rows().get(Math.max(0, headerAt));
        List<String> meanings = new ArrayList<>();
        for (String meaning : NAMES) {
            Integer place = columns.get(meaning);
            if (place != null) {
                String name = headerAt < 0 ? "" + (place + 1) : first.get(place).strip();
                meanings.add(name.equalsIgnoreCase(meaning) ? meaning : meaning + " = " + name);
            }
        }
        List<String> others = new ArrayList<>();
        for (int i = 0; i < first.size(); i++) {
            if (!columns.containsValue(i) && !first.get(i).isBlank()) {
                others.add(headerAt < 0 ? "" + (i + 1) : first.get(i));
            }
        }
        String delimiter = sample.delimiter() == '\t' ? "tabs" : "'" + sample.delimiter() + "'";
        String remark = "Columns, separated by " + delimiter
                + ": " + String.join(", ", meanings) + "."
                + (sample.hasBlanks() ? " Blanks after " + delimiter + " are dropped." : "")
                + (others.isEmpty() ? "" : " Not imported: " + show(others) + ".")
                + (headerAt < 0 ? " The first line is an entry: " + show(first) + ". --header leaves it out." : "");
        int width = headerAt < 0 ? sample.width() : first.size();
        return new CsvLayout(
                sample.delimiter(),
                sample.hasBlanks(),
                headerAt + 1 + (sample.hasDelimiterRow() ? 1 : 0),
                width,
                columns,
                others.isEmpty() ? "" : show(others),
                remark);
    }

    private static String show(List<String> cells) {
        String shown = cells.stream()
                .limit(SHOWN_CELLS_MAX)
                .map(cell -> cell.length() <= SHOWN_CHARS_MAX ? cell : cell.substring(0, SHOWN_CHARS_MAX) + "..")
                .map(cell -> cell.replaceAll("\\p{Cntrl}", " "))
                .collect(Collectors.joining(", "));
        return cells.size() <= SHOWN_CELLS_MAX ? shown : shown + ", ..";
    }
}
