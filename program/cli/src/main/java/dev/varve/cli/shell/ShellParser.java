package dev.varve.cli.shell;

import java.util.ArrayList;
import java.util.List;
import org.jline.reader.CompletingParsedLine;
import org.jline.reader.EOFError;
import org.jline.reader.ParsedLine;
import org.jline.reader.Parser;

/**
 * Splits text into commands and words by the rules of {@code sh}, so that a line means the same in both: apostrophes
 * take everything as it is, quotation marks allow {@code \"} and {@code \\}, and {@code #} begins a comment. Nothing is
 * expanded. Each line is a command.
 */
final class ShellParser implements Parser {

    /** Characters that a word may have without quotation marks. */
    private static final String PLAIN_MARKS = "_-./:,=@%+";

    /**
     * A word of a command.
     *
     * @param text without its quotation marks
     * @param start where it begins in the line
     * @param quoted whether some of it was quoted
     */
    record Word(String text, int start, boolean quoted) {}

    /** The commands of a text, without empty ones. */
    static List<List<Word>> commands(String text) {
        Scan scan = new Scan(text);
        scan.run();
        scan.commands.removeIf(List::isEmpty);
        return scan.commands;
    }

    @Override
    public ParsedLine parse(String line, int cursor, ParseContext context) {
        Scan scan = new Scan(context == ParseContext.COMPLETE ? line.substring(0, cursor) : line);
        scan.run();
        if (scan.isOpen() && context == ParseContext.ACCEPT_LINE) {
            throw new EOFError(-1, -1, "The quotation mark is not closed", "quote");
        }
        List<Word> words = scan.commands.getLast();
        if (!scan.inWord) {
            words.add(new Word("", scan.text.length(), false));
        }
        return new Line(line, words, cursor);
    }

    /** A word as it must be typed. */
    static String quote(String word, boolean complete) {
        boolean plain = !word.isEmpty()
                && word.codePoints().allMatch(c -> Character.isLetterOrDigit(c) || PLAIN_MARKS.indexOf(c) >= 0);
        return plain ? word : '\'' + word.replace("'", "'\\''") + (complete ? "'" : "");
    }

    /** One pass over a text. */
    private static final class Scan {

        private final String text;
        private final List<List<Word>> commands = new ArrayList<>(List.of(new ArrayList<>()));
        private final StringBuilder word = new StringBuilder();
        private boolean inWord;
        private boolean quoted;
        private int start;
        private char quote;
        private boolean escaped;

        Scan(String text) {
            this.text = text;
        }

        /** Whether the text ends within quotation marks, or with a backslash. */
        boolean isOpen() {
            return quote != 0 || escaped;
        }

        void run() {
            boolean comment = false;
            for (int i = 0; i < text.length(); i++) {
                char c = text.charAt(i);
                if (comment && c != '\n') {
                    continue;
                }
                comment = !isOpen() && !inWord && c == '#';
                if (!comment) {
                    take(c, i);
                }
            }
            if (inWord) {
                commands.getLast().add(new Word(word.toString(), start, quoted));
            }
        }

        private void take(char c, int at) {
            if (escaped) {
                escaped = false;
                if (quote == '"' && "\"\\$`\n".indexOf(c) < 0) {
                    word.append('\\');
                }
                if (c != '\n') { // Otherwise the line goes on.
                    append(c, at - 1);
                    quoted = true;
                }
            } else if (c == '\\' && quote != '\'') {
                escaped = true;
            } else if (quote != 0) {
                if (c == quote) {
                    quote = 0;
                } else {
                    word.append(c);
                }
            } else if (c == '\'' || c == '"') {
                begin(at);
                quote = c;
                quoted = true;
            } else if (Character.isWhitespace(c)) {
                end();
                if (c == '\n') {
                    commands.add(new ArrayList<>());
                }
            } else {
                append(c, at);
            }
        }

        private void begin(int at) {
            if (!inWord) {
                inWord = true;
                start = at;
            }
        }

        private void append(char c, int at) {
            begin(at);
            word.append(c);
        }

        private void end() {
            if (inWord) {
                commands.getLast().add(new Word(word.toString(), start, quoted));
                word.setLength(0);
                inWord = false;
                quoted = false;
            }
        }
    }

    /**
     * The command at the cursor.
     *
     * @param entries its words; the last one is at the cursor
     */
    private record Line(String line, List<Word> entries, int cursor) implements CompletingParsedLine {

        @Override
        public String word() {
            return entries.getLast().text();
        }

        @Override
        public int wordCursor() {
            return word().length();
        }

        @Override
        public int wordIndex() {
            return entries.size() - 1;
        }

        @Override
        public List<String> words() {
            return entries.stream().map(Word::text).toList();
        }

        @Override
        public CharSequence escape(CharSequence candidate, boolean complete) {
            return quote(candidate.toString(), complete);
        }

        @Override
        public int rawWordCursor() {
            return cursor - entries.getLast().start();
        }

        @Override
        public int rawWordLength() {
            return rawWordCursor();
        }
    }
}
