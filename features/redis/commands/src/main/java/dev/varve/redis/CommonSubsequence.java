package dev.varve.redis;

import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import java.util.BitSet;

/**
 * {@code LCS}: the longest common subsequence of two strings, by dynamic programming (Wagner and Fischer, 1974). Of
 * the table it keeps one row of lengths, and one bit for each cell, which says where the way back leads.
 */
final class CommonSubsequence {

    /** Redis's limit: its table has four bytes for a cell, and at most 512 MiB. */
    private static final long CELLS_MAX = 128L << 20;

    private static final int STEP_CELLS = 64;

    /** A run of equal bytes in both strings. */
    private record Match(int inFirst, int inSecond, int length) {}

    private final byte[] first;
    private final byte[] second;

    /** Has the cells at which a shorter first string leaves a longer subsequence than a shorter second string. */
    private final BitSet shortenFirst;

    private final int length;

    private CommonSubsequence(KeyView view, byte[] first, byte[] second) {
        this.first = first;
        this.second = second;
        shortenFirst = new BitSet(first.length * second.length);
        int[] row = new int[second.length + 1];
        long cells = 0;
        for (int i = 0; i < first.length; i++) {
            cells += second.length + 1;
            if (cells >= STEP_CELLS) {
                view.spend((int) (cells / STEP_CELLS));
                cells = 0;
            }
            int diagonal = 0;
            for (int j = 0; j < second.length; j++) {
                int above = row[j + 1];
                if (first[i] == second[j]) {
                    row[j + 1] = diagonal + 1;
                } else if (above > row[j]) {
                    shortenFirst.set(i * second.length + j);
                } else {
                    row[j + 1] = row[j];
                }
                diagonal = above;
            }
        }
        length = row[second.length];
    }

    static Family family() {
        return new Family("string").read("lcs", -3, Keys.FIRST_TWO, CommonSubsequence::lcs);
    }

    private static void lcs(Call call, ReplyWriter out) {
        for (int index = 1; index <= 2; index++) {
            KeyType type = call.view().type(call.key(index));
            if (type != null && type != KeyType.STRING) {
                throw new CommandException("ERR The specified keys must contain string values");
            }
        }
        boolean indexes = false;
        boolean onlyLength = false;
        boolean matchLengths = false;
        long matchLengthMin = 0;
        for (int i = 3; i < call.size(); i++) {
            if (call.is(i, "IDX")) {
                indexes = true;
            } else if (call.is(i, "LEN")) {
                onlyLength = true;
            } else if (call.is(i, "WITHMATCHLEN")) {
                matchLengths = true;
            } else if (call.is(i, "MINMATCHLEN") && i + 1 < call.size()) {
                matchLengthMin = call.number(++i);
            } else {
                throw CommandException.syntax();
            }
        }
        if (indexes && onlyLength) {
            throw new CommandException("ERR If you want both the length and indexes, please just use IDX.");
        }
        byte[] first = StringValue.read(call, 1).bytes();
        byte[] second = StringValue.read(call, 2).bytes();
        long cells = (first.length + 1L) * (second.length + 1L);
        if (cells > CELLS_MAX) {
            throw new CommandException("ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len");
        }
        long tableBytes = cells / 8 + (long) Integer.BYTES * second.length;
        call.view().hold(tableBytes);
        call.view().spend((int) (tableBytes / StringValue.STEP_BYTES));
        CommonSubsequence table = new CommonSubsequence(call.view(), first, second);
        if (onlyLength) {
            out.integer(table.length);
        } else if (indexes) {
            table.writeMatches(call.view(), out, matchLengthMin, matchLengths);
        } else {
            out.bulk(table.text(call.view()));
        }
        call.view().hold(-tableBytes);
    }

    /** Returns the runs that make up the subsequence, from the last to the first. */
    private Gathered<Match> matches(KeyView view, long lengthMin) {
        Gathered<Match> matches = new Gathered<>(view);
        int i = first.length;
        int j = second.length;
        while (i > 0 && j > 0) {
            int run = 0;
            for (; i > 0 && j > 0 && first[i - 1] == second[j - 1]; i--, j--) {
                run++;
            }
            if (run > 0) {
                if (run >= lengthMin) {
                    matches.add(new Match(i, j, run), 0);
                }
            } else if (shortenFirst.get((i - 1) * second.length + j - 1)) {
                i--;
            } else {
                j--;
            }
        }
        return matches;
    }

    private byte[] text(KeyView view) {
        byte[] text = new byte[length];
        int[] end = {length};
        matches(view, 0).drain(match -> {
            end[0] -= match.length();
            System.arraycopy(first, match.inFirst(), text, end[0], match.length());
        });
        return text;
    }

    private void writeMatches(KeyView view, ReplyWriter out, long lengthMin, boolean withLengths) {
        out.map(2);
        out.bulk("matches");
        matches(view, lengthMin).reply(out, match -> {
            out.array(withLengths ? 3 : 2);
            for (int start : new int[] {match.inFirst(), match.inSecond()}) {
                out.array(2);
                out.integer(start);
                out.integer(start + match.length() - 1L);
            }
            if (withLengths) {
                out.integer(match.length());
            }
        });
        out.bulk("len");
        out.integer(length);
    }
}
