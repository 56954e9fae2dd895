package dev.varve.cli.insight;

import java.util.ArrayList;
import java.util.List;

/** Aligns rows below their titles. The last column is not padded, so it suits keys of any length. */
public final class Table {

    private static final int GAP = 2;

    private final List<String> titles = new ArrayList<>();
    private final List<Boolean> numbers = new ArrayList<>();
    private final List<List<String>> rows = new ArrayList<>();

    /** Adds columns that are aligned left. */
    public Table texts(String... names) {
        return columns(false, names);
    }

    /** Adds columns that are aligned right. */
    public Table numbers(String... names) {
        return columns(true, names);
    }

    private Table columns(boolean number, String... names) {
        for (String name : names) {
            titles.add(name);
            numbers.add(number);
        }
        return this;
    }

    /** Adds a row. It has a cell for each column, without control characters. */
    public void add(String... cells) {
        rows.add(List.of(cells));
    }

    /** Returns the titles and the rows. */
    public List<String> lines() {
        return lines(Integer.MAX_VALUE);
    }

    /** Returns the titles and the rows, with as many of the first columns as fit. */
    List<String> lines(int width) {
        List<Integer> widths = new ArrayList<>();
        long used = -GAP;
        for (int column = 0; column < titles.size(); column++) {
            int widest = Widths.of(titles.get(column));
            for (List<String> row : rows) {
                widest = Math.max(widest, Widths.of(row.get(column)));
            }
            used += GAP + widest;
            if (used > width && column > 0) {
                break;
            }
            widths.add(widest);
        }
        List<String> lines = new ArrayList<>(List.of(line(titles, widths)));
        rows.forEach(row -> lines.add(line(row, widths)));
        return lines;
    }

    private String line(List<String> cells, List<Integer> widths) {
        StringBuilder line = new StringBuilder();
        for (int column = 0; column < widths.size(); column++) {
            String cell = cells.get(column);
            int padding = widths.get(column) - Widths.of(cell);
            line.repeat(' ', (column == 0 ? 0 : GAP) + (numbers.get(column) ? padding : 0))
                    .append(cell)
                    .repeat(' ', numbers.get(column) || column == widths.size() - 1 ? 0 : padding);
        }
        return line.toString().stripTrailing();
    }
}
