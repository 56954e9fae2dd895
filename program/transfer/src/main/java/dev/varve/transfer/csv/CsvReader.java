package dev.varve.transfer.csv;

import dev.varve.storage.io.ByteSizes;
import dev.varve.transfer.TransferException;
import java.io.IOException;
import java.io.InputStream;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Reads rows of CSV (RFC 4180) as bytes of UTF-8. Lines end in LF, CR or CRLF. Blanks around quotation marks are no
 * part of a cell. Of a cell that is longer than any value can be, only the length is kept. Not thread-safe.
 *
 * <p>Commons CSV does not tell whether a cell was quoted. That decides whether a blank belongs to the delimiter, and
 * whether a row repeats the header. It also cannot read on behind a cell that is too long.
 */
final class CsvReader {

    private static final int BUFFER_BYTES = 64 << 10;
    private static final int CELL_BYTES_MIN = 256;
    private static final int CELLS_MAX = 100_000;

    private final String name;
    private final InputStream in;
    private final int delimiter;
    private final int cellBytesMax;
    private final boolean skipsBlanks;
    /** Which bytes may end a cell or a line, or are quotation marks. */
    private final boolean[] isSpecial = new boolean[256];

    private final byte[] buffer = new byte[BUFFER_BYTES];
    private int position;
    private int limit;
    /** The number of the line in which the next byte stands. */
    private long line = 1;

    private int last;

    private byte[] cell = new byte[CELL_BYTES_MIN];
    private long cellLength;
    private final byte[] one = new byte[1];

    /**
     * What stands between two delimiters.
     *
     * @param bytes the content; nothing if it is too long
     * @param length its length, also if it is too long
     * @param isQuoted whether it stands in quotation marks
     * @param followsBlank whether a blank follows the delimiter before it
     */
    record Cell(byte[] bytes, long length, boolean isQuoted, boolean followsBlank) {
        /** Whether the content begins or ends with a blank that no quotation marks declare as intended. */
        boolean hasBareBlank() {
            return !isQuoted && bytes.length > 0 && (bytes[0] == ' ' || bytes[bytes.length - 1] == ' ');
        }

        boolean isTooLong() {
            return length > bytes.length;
        }

        boolean isBlank() {
            for (byte b : bytes) {
                if (b != ' ') {
                    return false;
                }
            }
            return !isTooLong();
        }
    }

    /**
     * A line, or several if there are line breaks in quotation marks.
     *
     * @param line the number of the first one, from 1
     * @param followsEmpty whether a row without content stands before it
     * @param hasLineEnd false if the text ends without one
     */
    record Row(long line, List<Cell> cells, boolean followsEmpty, boolean hasLineEnd) {
        /** Whether this is more than a line of blanks. */
        private boolean hasContent() {
            return width() > 0 && !(cells.size() == 1 && cells.getFirst().isBlank());
        }

        /** How many cells there are up to the last one that is not empty. */
        int width() {
            int width = cells.size();
            while (width > 0 && cells.get(width - 1).length() == 0) {
                width--;
            }
            return width;
        }
    }

    /**
     * Reads from here on.
     *
     * @param name names the text in messages
     * @param cellBytesMax of longer cells, only the length is kept
     * @param skipsBlanks whether blanks behind a delimiter belong to it
     */
    CsvReader(String name, InputStream in, char delimiter, int cellBytesMax, boolean skipsBlanks) {
        this.name = name;
        this.in = in;
        this.delimiter = delimiter;
        this.cellBytesMax = cellBytesMax;
        this.skipsBlanks = skipsBlanks;
        for (char special : new char[] {delimiter, '"', '\r', '\n'}) {
            isSpecial[special] = true;
        }
    }

    /**
     * The next row that has any content; null behind the last.
     *
     * @throws TransferException if the quotation marks are wrong, or the row is too long
     */
    @Nullable
    Row next() throws IOException {
        for (boolean followsEmpty = false; peek() >= 0; followsEmpty = true) {
            long first = line;
            List<Cell> cells = new ArrayList<>();
            long keptBytes = 0;
            int end;
            do {
                cells.add(readCell());
                keptBytes += cells.getLast().bytes().length;
                if (cells.size() > CELLS_MAX || keptBytes > 2L * cellBytesMax) {
                    throw new TransferException(
                            name + ", line " + first + ": the row is too long. It may have " + CELLS_MAX
                                    + " cells, and " + ByteSizes.show(2L * cellBytesMax) + ". Are line ends missing?");
                }
                end = take();
            } while (end == delimiter);
            if (end == '\r' && peek() == '\n') {
                take();
            }
            Row row = new Row(first, cells, followsEmpty, end >= 0);
            if (row.hasContent()) {
                return row;
            }
        }
        return null;
    }

    private Cell readCell() throws IOException {
        cellLength = 0;
        while (peek() == ' ') {
            add(take());
        }
        boolean followsBlank = cellLength > 0;
        boolean isQuoted = peek() == '"';
        cellLength = skipsBlanks ? 0 : cellLength;
        if (isQuoted) {
            cellLength = 0;
            readQuoted();
        } else {
            for (addPlain(); !isAtEndOfCell(); addPlain()) {
                add(take());
            }
        }
        byte[] bytes = cellLength > cellBytesMax ? new byte[0] : Arrays.copyOf(cell, (int) cellLength);
        if (cell.length > BUFFER_BYTES) {
            cell = new byte[CELL_BYTES_MIN]; // Large ones are rare, and take memory that their values need.
        }
        return new Cell(bytes, cellLength, isQuoted, followsBlank);
    }

    private void readQuoted() throws IOException {
        long opened = line;
        take();
        while (true) {
            addPlain();
            int b = take();
            if (b < 0) {
                throw new TransferException(
                        name + ", line " + opened + ": the quotation mark that opens here is never closed.");
            }
            if (b == '"') {
                if (peek() != '"') {
                    break;
                }
                take();
            }
            add(b);
        }
        while (peek() == ' ') {
            take();
        }
        if (!isAtEndOfCell()) {
            throw new TransferException(name + ", line " + line + ": text follows a closing quotation mark."
                    + " Write a quotation mark inside a quoted cell twice.");
        }
    }

    private boolean isAtEndOfCell() throws IOException {
        int b = peek();
        return b == delimiter || b == '\n' || b == '\r' || b < 0;
    }

    private void add(int b) {
        one[0] = (byte) b;
        add(one, 0, 1);
    }

    private void add(byte[] bytes, int from, int count) {
        int kept = Math.clamp(cellBytesMax - cellLength, 0, count);
        if (kept > 0) {
            int length = (int) cellLength;
            if (length + kept > cell.length) {
                cell = Arrays.copyOf(cell, (int) Math.max(length + kept, Math.min(2L * cell.length, cellBytesMax)));
            }
            System.arraycopy(bytes, from, cell, length, kept);
        }
        cellLength += count;
    }

    /** Adds what can only be part of the cell, as far as it is in the buffer. */
    private void addPlain() throws IOException {
        if (peek() < 0) {
            return;
        }
        int from = position;
        while (position < limit && !isSpecial[buffer[position] & 0xFF]) {
            position++;
        }
        if (position > from) {
            add(buffer, from, position - from);
            last = buffer[position - 1];
        }
    }

    /** The next byte, which stays; -1 at the end. */
    private int peek() throws IOException {
        if (position == limit) {
            position = 0;
            limit = Math.max(0, in.read(buffer));
            if (limit == 0) {
                return -1;
            }
        }
        return buffer[position] & 0xFF;
    }

    private int take() throws IOException {
        int b = peek();
        if (b >= 0) {
            position++;
            if (b == '\r' || (b == '\n' && last != '\r')) {
                line++;
            }
            last = b;
        }
        return b;
    }
}
