package dev.varve.cli;

import java.util.Collection;
import java.util.Comparator;

/** Finds the name that somebody may have meant. */
public final class Spelling {

    private Spelling() {}

    /** Of these names, of which there is one at least, the one that takes the fewest edits; the first of several. */
    public static String nearest(Collection<String> names, String name) {
        return names.stream()
                .min(Comparator.comparingInt(known -> distance(known, name)))
                .orElseThrow();
    }

    /** How many characters must be inserted, removed or replaced to make one of the other (Levenshtein). */
    static int distance(String a, String b) {
        int[] row = new int[b.length() + 1];
        for (int j = 0; j <= b.length(); j++) {
            row[j] = j;
        }
        for (int i = 1; i <= a.length(); i++) {
            int diagonal = row[0];
            row[0] = i;
            for (int j = 1; j <= b.length(); j++) {
                int replaced = diagonal + (a.charAt(i - 1) == b.charAt(j - 1) ? 0 : 1);
                diagonal = row[j];
                row[j] = Math.min(replaced, 1 + Math.min(row[j], row[j - 1]));
            }
        }
        return row[b.length()];
    }
}
