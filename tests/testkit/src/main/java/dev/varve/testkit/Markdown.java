package dev.varve.testkit;

import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Writes the Markdown of the generated pages of the manual. */
public final class Markdown {

    private static final int COLUMNS_MAX = 120;

    /** Code in backticks, a command in quotes, an option, or a character that Markdown would interpret. */
    private static final Pattern SPECIAL = Pattern.compile("`[^`]+`|(?<!\\w)'((?:varve |[a-z ]+ --)[^']+)'"
            + "|(?<![\\w-])(--[a-z][a-z0-9-]*(?:=\\w+)?|-o (?:json|raw|table))|[\\\\*<\\[~]|\\b_|_\\b");

    private Markdown() {}

    /** Returns plain text as Markdown. Options and commands of the program become code. */
    public static String escape(String text) {
        return SPECIAL.matcher(text).replaceAll(match -> {
            String code = match.group(1) == null ? match.group(2) : match.group(1);
            String others = match.group().startsWith("`") ? match.group() : "\\" + match.group();
            return Matcher.quoteReplacement(code == null ? others : "`" + code + "`");
        });
    }

    /** Returns a row of a table. */
    public static String row(String... cells) {
        StringBuilder row = new StringBuilder("|");
        for (String cell : cells) {
            row.append(cell.isEmpty() ? "" : " ")
                    .append(cell.replace("|", "\\|"))
                    .append(" |");
        }
        return row.append('\n').toString();
    }

    /** Returns an empty line, and then the text in lines of at most 120 columns. */
    public static String paragraph(String text) {
        StringBuilder lines = new StringBuilder();
        int column = COLUMNS_MAX;
        for (String word : text.strip().split(" +", -1)) {
            boolean fits = column + 1 + word.length() <= COLUMNS_MAX;
            lines.append(fits ? ' ' : '\n').append(word);
            column = (fits ? column + 1 : 0) + word.length();
        }
        return lines.append('\n').toString();
    }

    /** Returns the anchor that GitHub and mdBook give to a heading. */
    public static String anchor(String heading) {
        return heading.strip()
                .toLowerCase(Locale.ROOT)
                .replaceAll("[^\\p{L}\\p{N} _-]", "")
                .replace(' ', '-');
    }
}
