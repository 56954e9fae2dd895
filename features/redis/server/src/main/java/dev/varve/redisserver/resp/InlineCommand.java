package dev.varve.redisserver.resp;

import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;

/** Splits a command that a person has typed, such as {@code SET city "New York"}, as Redis does. */
final class InlineCommand {

    /** A web page can make a browser send such a line with any method, such as {@code DEL /key HTTP/1.1}. */
    private static final Pattern HTTP_REQUEST = Pattern.compile("[^ ]+ /[^ ]* HTTP/1\\.[01]");

    private static final int HTTP_BYTES = "HTTP/1.1".length();

    private final byte[] line;
    private int at;

    private InlineCommand(byte[] line) {
        this.line = line;
    }

    /**
     * Returns the words of a line. Quotes keep words together. Within double quotes, a backslash begins an escape.
     *
     * @throws ProtocolException if a quote has no end, or the line begins an HTTP request
     */
    static List<byte[]> split(byte[] line) throws ProtocolException {
        if (line.length > HTTP_BYTES
                && line[line.length - HTTP_BYTES] == 'H'
                && HTTP_REQUEST
                        .matcher(new String(line, StandardCharsets.ISO_8859_1))
                        .matches()) {
            throw new ProtocolException("this port is for Redis clients. Send HTTP requests to the port of --http");
        }
        return new InlineCommand(line).words();
    }

    /** Returns how many words a line has if it has no quotes. */
    static int wordsMax(byte[] line) {
        int words = 0;
        for (int i = 0; i < line.length; i++) {
            words += !isSpace(line[i]) && (i == 0 || isSpace(line[i - 1])) ? 1 : 0;
        }
        return words;
    }

    private List<byte[]> words() throws ProtocolException {
        List<byte[]> words = new ArrayList<>();
        while (true) {
            while (at < line.length && isSpace(line[at])) {
                at++;
            }
            if (at == line.length) {
                return words;
            }
            words.add(word());
        }
    }

    private byte[] word() throws ProtocolException {
        ByteArrayOutputStream word = new ByteArrayOutputStream();
        while (at < line.length && !isSpace(line[at])) {
            byte next = line[at++];
            if (next == '"' || next == '\'') {
                quoted(next, word);
            } else {
                word.write(next);
            }
        }
        return word.toByteArray();
    }

    private void quoted(byte quote, ByteArrayOutputStream word) throws ProtocolException {
        while (at < line.length) {
            byte next = line[at++];
            if (next == quote) {
                if (at < line.length && !isSpace(line[at])) {
                    break;
                }
                return;
            }
            if (next == '\\' && at < line.length) {
                escaped(quote, word);
            } else {
                word.write(next);
            }
        }
        throw new ProtocolException("unbalanced quotes in request");
    }

    private void escaped(byte quote, ByteArrayOutputStream word) {
        byte next = line[at];
        if (quote == '\'') {
            if (next == '\'') {
                at++;
                word.write('\'');
            } else {
                word.write('\\');
            }
            return;
        }
        at++;
        if (next == 'x' && at + 2 <= line.length && digit(line[at]) >= 0 && digit(line[at + 1]) >= 0) {
            word.write(16 * digit(line[at]) + digit(line[at + 1]));
            at += 2;
            return;
        }
        word.write(
                switch (next) {
                    case 'n' -> '\n';
                    case 'r' -> '\r';
                    case 't' -> '\t';
                    case 'b' -> '\b';
                    case 'a' -> 7;
                    default -> next;
                });
    }

    private static int digit(byte character) {
        return Character.digit(character, 16);
    }

    private static boolean isSpace(byte character) {
        return character == ' ' || (character >= '\t' && character <= '\r') || character == 0;
    }
}
