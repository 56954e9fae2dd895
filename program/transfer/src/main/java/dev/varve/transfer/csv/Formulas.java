package dev.varve.transfer.csv;

import java.util.regex.Pattern;

/** Recognizes text that a spreadsheet may compute instead of showing it (CSV injection). */
final class Formulas {

    /** East Asian versions of spreadsheets also take the full-width forms. */
    private static final String SIGNS = "=+-@＝＋－＠";

    /**
     * A spreadsheet that expects semicolons or tabs between columns ignores the quotation marks behind a comma. It then
     * begins a new cell behind each of these.
     */
    private static final String CELL_ENDS = ";\t\r\n";

    private static final Pattern NUMBER = Pattern.compile("[-+][0-9]*+\\.?+[0-9]*+(?<=[0-9])");

    private Formulas() {}

    /** Returns whether the text can begin a formula in a spreadsheet. A plain number such as -5 cannot. */
    static boolean isIn(String text) {
        boolean beginsCell = true;
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            if (beginsCell && SIGNS.indexOf(c) >= 0) {
                return !NUMBER.matcher(text).matches();
            }
            boolean isSkipped = c <= ' ' || c == '"' || c == '\uFEFF' || Character.isSpaceChar(c);
            beginsCell = CELL_ENDS.indexOf(c) >= 0 || (beginsCell && isSkipped);
        }
        return false;
    }
}
