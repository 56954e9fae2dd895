package dev.varve.cli.shell;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.cli.shell.ShellParser.Word;
import java.util.List;
import org.jline.reader.EOFError;
import org.jline.reader.Parser.ParseContext;
import org.junit.jupiter.api.Test;

class ShellParserTest {

    private static List<List<String>> split(String text) {
        return ShellParser.commands(text).stream()
                .map(words -> words.stream().map(Word::text).toList())
                .toList();
    }

    @Test
    void wordsAreQuotedAsInSh() {
        assertThat(split("put  'a key' \"say \\\"hi\\\" \\n\" b\\ c 'it'\\''s' '{\"a\":\"x\\ny\\\\\"}' ''"))
                .containsExactly(List.of("put", "a key", "say \"hi\" \\n", "b c", "it's", "{\"a\":\"x\\ny\\\\\"}", ""));
        assertThat(split("put 'C:\\' $HOME !! a#b")).containsExactly(List.of("put", "C:\\", "$HOME", "!!", "a#b"));
    }

    @Test
    void eachLineIsACommandAndCommentsAreNone() {
        assertThat(split("get a # the 'first'\r\n\n  # nothing\nput b \\\n  'two\nlines'\n"))
                .containsExactly(List.of("get", "a"), List.of("put", "b", "two\nlines"));
    }

    @Test
    void aLineWithAnOpenQuotationMarkGoesOn() {
        ShellParser parser = new ShellParser();
        for (String open : List.of("put 'a", "put \"a\\\"", "put a \\")) {
            assertThatThrownBy(() -> parser.parse(open, open.length(), ParseContext.ACCEPT_LINE))
                    .isInstanceOf(EOFError.class);
        }
        assertThat(parser.parse("put 'a\\'", 8, ParseContext.ACCEPT_LINE).words())
                .containsExactly("put", "a\\");
    }

    @Test
    void aQuotedWordIsTheSameWord() {
        for (String word : List.of("plain/key-1", "a key", "it's", "\"", "a\\b", "", "#", "é|ü", "a\nb")) {
            assertThat(split("get " + ShellParser.quote(word, true))).containsExactly(List.of("get", word));
        }
        assertThat(ShellParser.quote("plain/key-1", true)).isEqualTo("plain/key-1");
    }
}
