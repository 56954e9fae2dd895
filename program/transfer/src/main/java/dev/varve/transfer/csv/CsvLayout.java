package dev.varve.transfer.csv;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.transfer.Expires;
import dev.varve.transfer.InvalidOptionException;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.text.EmptyInput;
import dev.varve.transfer.text.SourceText;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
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
 * @param hasHeader whether the last of the rows before the entries is a header
 * @param others the names of the columns that are not imported, by their places, as far as the first row fills them
 * @param remark says how the file is read
 */
record CsvLayout(
        char delimiter,
        boolean hasBlanks,
        int rowsBefore,
        int width,
        Map<String, Integer> columns,
        boolean hasHeader,
        Map<Integer, String> others,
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

    private static final Pattern COLUMN_NUMBER = Pattern.compile("[1-9][0-9]{0,4}");

    /** Finds the layout by the beginning of the text. */
    static CsvLayout of(SourceText text, CsvHints options) throws IOException {
        CsvSample sample = CsvSample.of(text, options.delimiter());
        if (sample.rows().isEmpty() || new String(text.head(), UTF_8).isBlank()) {
            throw whyNoRows(text, sample);
        }
        String name = text.name();
        CsvHeader header = new CsvHeader(name, sample);
        List<String> chosen = options.columns();
        boolean mayHaveHeader = !Boolean.FALSE.equals(options.header());
        if (chosen != null && !chosen.stream().allMatch(COLUMN_NUMBER.asMatchPredicate())) {
            if (!mayHaveHeader) {
                throw new InvalidOptionException(
                        "Without a header, columns have no names. Give their numbers, such as --columns 1,2.");
            }
            int headerAt = header.with(chosen);
            List<String> names = CsvSample.names(sample.rows().get(headerAt));
            return chosen(
                    sample,
                    headerAt,
                    CsvSample.names(chosen).stream().map(names::indexOf).toList());
        }
        int headerAt = mayHaveHeader ? header.withUsualNames() : CsvHeader.NONE;
        if (headerAt != CsvHeader.NONE && chosen != null) {
            return chosen(sample, headerAt, places(name, chosen, sample.rows().get(headerAt)));
        } else if (headerAt != CsvHeader.NONE) {
            Map<String, Integer> columns = new LinkedHashMap<>();
            List<String> names = CsvSample.names(sample.rows().get(headerAt));
            NAMES.stream().filter(names::contains).forEach(known -> columns.put(known, names.indexOf(known)));
            return of(sample, headerAt, columns);
        }
        header.refuseTitle(options.header());
        List<Integer> places = chosen == null
                ? onlyTwo(name, sample)
                : places(name, chosen, sample.rows().getFirst());
        return chosen(sample, header.asTold(options.header()), places);
    }

    private static TransferException whyNoRows(SourceText text, CsvSample sample) throws IOException {
        CsvReader reader = new CsvReader(text.name(), text.text(), sample.delimiter(), CsvSource.CELL_BYTES_MAX, false);
        if (sample.hasDelimiterRow()) {
            reader.next();
        }
        CsvReader.Row row = reader.next(); // Throws if its quotation marks are wrong.
        return row == null || !sample.rows().isEmpty()
                ? EmptyInput.refusal(text.name())
                : new TransferException(text.name() + " is empty up to line " + row.line() + ". Remove those lines.");
    }

    private static List<Integer> onlyTwo(String name, CsvSample sample) {
        if (sample.width() == 2) {
            return List.of(0, 1);
        }
        throw new TransferException(
                sample.width() < 2
                        ? name + " has one column, but import needs a key and a value. If another character than "
                                + (sample.delimiter() == '\t' ? "a tab" : "'" + sample.delimiter() + "'")
                                + " separates them, add --delimiter."
                        : name + " has " + sample.width() + " columns: "
                                + show(sample.rows().getFirst())
                                + ". Say which are key and value, such as --columns 1,2, or by their names.");
    }

    /** Returns the places of the columns whose numbers the user gives. */
    private static List<Integer> places(String name, List<String> numbers, List<String> first) {
        List<Integer> places = new ArrayList<>();
        for (String number : numbers) {
            places.add(Integer.parseInt(number) - 1);
            if (places.getLast() >= first.size()) {
                throw new TransferException(
                        name + " has no column '" + number + "'. Its first line has: " + show(first) + ".");
            }
        }
        return places;
    }

    /** @param places those of key, value and maybe the deadline, which is a time to live unless it is named so */
    private static CsvLayout chosen(CsvSample sample, int headerAt, List<Integer> places) {
        Map<String, Integer> columns = new LinkedHashMap<>();
        for (int place : places) {
            String meaning = NAMES.get(columns.size());
            String named = headerAt < 0
                    ? ""
                    : CsvSample.names(sample.rows().get(headerAt)).get(place);
            columns.put(meaning.equals(TTL) && named.equals(EXPIRES) ? EXPIRES : meaning, place);
        }
        return of(sample, headerAt, columns);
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
        Map<Integer, String> others = new TreeMap<>();
        for (int i = 0; i < first.size(); i++) {
            if (!columns.containsValue(i) && !first.get(i).isBlank()) {
                others.put(i, headerAt < 0 ? "" + (i + 1) : first.get(i));
            }
        }
        String delimiter = sample.delimiter() == '\t' ? "tabs" : "'" + sample.delimiter() + "'";
        String remark = "Columns, separated by " + delimiter
                + ": " + String.join(", ", meanings) + "."
                + (sample.hasBlanks() ? " Blanks after " + delimiter + " are dropped." : "")
                + (others.isEmpty() ? "" : " Not imported: " + show(List.copyOf(others.values())) + ".")
                + (headerAt > 0 ? " Skipping the title: " + show(sample.rows().getFirst()) + "." : "");
        int width = headerAt < 0 ? sample.width() : first.size();
        return new CsvLayout(
                sample.delimiter(),
                sample.hasBlanks(),
                headerAt + 1 + (sample.hasDelimiterRow() ? 1 : 0),
                width,
                columns,
                headerAt >= 0,
                others,
                remark);
    }

    static String show(List<String> cells) {
        String shown = cells.stream()
                .limit(SHOWN_CELLS_MAX)
                .map(cell -> cell.length() <= SHOWN_CHARS_MAX ? cell : cell.substring(0, SHOWN_CHARS_MAX) + "..")
                .map(cell -> cell.replaceAll("\\p{Cntrl}", " "))
                .collect(Collectors.joining(", "));
        return cells.size() <= SHOWN_CELLS_MAX ? shown : shown + ", ..";
    }
}
