package dev.varve.transfer.csv;

import static dev.varve.transfer.csv.CsvLayout.EXPIRES;
import static dev.varve.transfer.csv.CsvLayout.KEY;
import static dev.varve.transfer.csv.CsvLayout.KEY64;
import static dev.varve.transfer.csv.CsvLayout.TTL;
import static dev.varve.transfer.csv.CsvLayout.VALUE;
import static dev.varve.transfer.csv.CsvLayout.VALUE64;
import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.client.Keys;
import dev.varve.protocol.ParameterText;
import dev.varve.storage.StoreOptions;
import dev.varve.transfer.Expires;
import dev.varve.transfer.Prefix;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.compare.RepeatedKeys;
import dev.varve.transfer.importer.FileDeadlines;
import dev.varve.transfer.importer.Item;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.importer.Source;
import dev.varve.transfer.text.SourceText;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** The rows of a CSV file. A row that is no entry can be passed over; one with wrong quotation marks cannot. */
public final class CsvSource implements Source {

    /** In base64, the longest value takes a third more. */
    static final int CELL_BYTES_MAX = StoreOptions.VALUE_BYTES_BOUND / 3 * 4 + 4;

    private static final CsvReader.Cell NO_CELL = new CsvReader.Cell(new byte[0], 0, false, false);

    private static final byte[] MARK = "\uFEFF".getBytes(UTF_8);

    private final SourceText text;
    private final byte[] prefix;
    private final CsvLayout layout;
    private final CsvReader reader;
    private final CsvReader.@Nullable Row header;
    private final boolean areColumnsChosen;
    private final FileDeadlines deadlines = new FileDeadlines();
    private final RepeatedKeys repeats = new RepeatedKeys("line");

    /** The names of the columns that are not imported, by their places. */
    private final Map<Integer, String> others;

    private long next;
    private long rowsWithBlanks;
    private long firstLineWithBlanks;

    public CsvSource(SourceText text, byte[] prefix, CsvHints options) throws IOException {
        this.text = text;
        this.prefix = prefix;
        this.layout = CsvLayout.of(text, options);
        this.others = new TreeMap<>(layout.others());
        this.areColumnsChosen = options.columns() != null;
        this.reader = new CsvReader(text.name(), text.text(), layout.delimiter(), CELL_BYTES_MAX, layout.hasBlanks());
        CsvReader.Row last = null;
        for (int i = 0; i < layout.rowsBefore(); i++) {
            last = reader.next();
        }
        this.header = layout.hasHeader() ? last : null;
    }

    @Override
    public String fingerprint() {
        return text.fingerprint("CSV");
    }

    @Override
    public long steps() {
        return text.size();
    }

    @Override
    public List<String> remarks() {
        return List.of(layout.remark());
    }

    @Override
    public List<Loss> losses() {
        List<Loss> losses = new ArrayList<>(repeats.losses());
        if (!areColumnsChosen && !others.isEmpty()) {
            String names = CsvLayout.show(List.copyOf(others.values()));
            losses.add(new Loss(Loss.Kind.COLUMNS, "These columns were left out: " + names + "."));
        }
        return losses;
    }

    @Override
    public List<String> findings() {
        List<String> findings = new ArrayList<>(deadlines.findings());
        if (rowsWithBlanks > 0) {
            findings.add("In " + rowsWithBlanks + " rows, the key or value begins or ends with a blank, first in line "
                    + firstLineWithBlanks + ". These blanks were stored.");
        }
        return findings;
    }

    @Override
    public void close() throws IOException {
        try (repeats) {
            text.close();
        }
    }

    @Override
    public @Nullable Item next() throws IOException {
        CsvReader.Row row = reader.next();
        if (row == null) {
            return null;
        }
        long ordinal = next++;
        long steps = text.advance();
        Item item;
        try {
            item = item(row, ordinal, steps);
        } catch (TransferException e) {
            String why = text.name() + ", line " + row.line() + ": " + e.getMessage();
            return Item.unreadable(ordinal, steps, why);
        }
        repeats.add(item, row.line());
        noteOthers(row);
        return item;
    }

    /** A column without a name is lost only if it has something. */
    private void noteOthers(CsvReader.Row row) {
        for (int i = 0; i < row.cells().size(); i++) {
            if (!row.cells().get(i).isBlank() && !layout.columns().containsValue(i)) {
                others.computeIfAbsent(i, place -> Integer.toString(place + 1));
            }
        }
    }

    /** Returns whether a row begins another file. An export writes a key with a byte order mark as it is. */
    private boolean beginsAnotherFile(CsvReader.Row row) {
        CsvReader.Cell first = row.cells().getFirst();
        int length = Math.min(MARK.length, first.bytes().length);
        if (!first.isQuoted() && Arrays.equals(first.bytes(), 0, length, MARK, 0, MARK.length)) {
            return !layout.columns().containsKey(KEY64);
        } else if (header == null || header.width() != row.width()) {
            return false;
        }
        for (int i = 0; i < header.width(); i++) {
            CsvReader.Cell cell = row.cells().get(i);
            CsvReader.Cell name = header.cells().get(i);
            if (cell.isQuoted() != name.isQuoted() || !Arrays.equals(cell.bytes(), name.bytes())) {
                return false;
            }
        }
        return true;
    }

    private Item item(CsvReader.Row row, long ordinal, long steps) {
        if (beginsAnotherFile(row)) {
            throw new TransferException("The header or a byte order mark comes again, as in joined files. Import each"
                    + " file by itself. If this is an entry, quote its key otherwise than the header does.");
        }
        if (!row.hasLineEnd()
                && row.cells().size() < layout.width()
                && layout.columns().containsKey(VALUE64)) {
            throw new TransferException("The file is cut off within this row. Export or copy it again.");
        }
        if (row.width() > layout.width()) {
            throw new TransferException("There are " + row.width() + " columns instead of " + layout.width()
                    + ". Put a value that contains '" + layout.delimiter() + "' in quotation marks.");
        }
        if (row.cells().size() <= layout.columns().getOrDefault(VALUE, -1)) {
            throw new TransferException("The value is missing.");
        }
        CsvReader.Cell key = cell(row, KEY);
        CsvReader.Cell value = cell(row, VALUE);
        CsvReader.Cell value64 = cell(row, VALUE64);
        requireOneOf(row, KEY, KEY64);
        requireOneOf(row, VALUE, VALUE64);
        requireOneOf(row, TTL, EXPIRES);
        if ((key.hasBareBlank() || value.hasBareBlank()) && rowsWithBlanks++ == 0) {
            firstLineWithBlanks = row.line();
        }
        byte[] keyBytes = key.length() > 0 ? key.bytes() : decode(KEY64, cell(row, KEY64));
        if (keyBytes.length == 0) {
            throw new TransferException(key.isTooLong() ? "The key is too long." : "The key is empty.");
        }
        if (value.isTooLong() || value64.isTooLong()) { // Import names the limit, and does not read the value.
            long bytes = value.isTooLong() ? value.length() : value64.length() / 4 * 3;
            return new Item(ordinal, Prefix.add(prefix, keyBytes), bytes, steps, (int) bytes, value::bytes);
        }
        Item item = Item.of(
                ordinal,
                Prefix.add(prefix, keyBytes),
                value64.length() > 0 ? decode(VALUE64, value64) : value.bytes(),
                ttl(cell(row, TTL)),
                steps);
        return deadlines.apply(item, expires(cell(row, EXPIRES)));
    }

    private void requireOneOf(CsvReader.Row row, String one, String other) {
        if (cell(row, one).length() > 0 && cell(row, other).length() > 0) {
            throw new TransferException("Both " + one + " and " + other + " are filled. Empty one of them.");
        }
    }

    private static byte[] withoutMark(CsvReader.Cell cell) {
        byte[] bytes = cell.bytes();
        return bytes.length > 0 && bytes[0] == CsvLayout.TEXT_MARK ? Arrays.copyOfRange(bytes, 1, bytes.length) : bytes;
    }

    private static @Nullable Instant expires(CsvReader.Cell cell) {
        String text = new String(withoutMark(cell), UTF_8).strip();
        try {
            return text.isEmpty() ? null : Expires.parse(text);
        } catch (IllegalArgumentException e) {
            throw new TransferException(e.getMessage() + ".", e);
        }
    }

    private static byte[] decode(String column, CsvReader.Cell cell) {
        try {
            return Base64.getDecoder().decode(withoutMark(cell));
        } catch (IllegalArgumentException e) {
            throw new TransferException("The column " + column + " is not valid base64: " + e.getMessage() + ".", e);
        }
    }

    private static @Nullable Duration ttl(CsvReader.Cell cell) {
        String text = new String(cell.bytes(), UTF_8).strip();
        Duration ttl = text.isEmpty() ? null : ParameterText.timeToLive(text);
        if (ttl == null && !text.isEmpty()) {
            throw new TransferException(
                    "The ttl " + Keys.show(cell.bytes()) + " is invalid. " + ParameterText.TIME_TO_LIVE_REMEDY);
        }
        return ttl;
    }

    /** The cell in the column with this meaning. Some programs leave out empty cells at the end of a row. */
    private CsvReader.Cell cell(CsvReader.Row row, String meaning) {
        Integer place = layout.columns().get(meaning);
        return place == null || place >= row.cells().size()
                ? NO_CELL
                : row.cells().get(place);
    }
}
