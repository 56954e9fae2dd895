package dev.varve.redisserver.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class InlineCommandTest {

    private static List<String> words(String line) throws ProtocolException {
        return InlineCommand.split(line.getBytes(ISO_8859_1)).stream()
                .map(word -> new String(word, ISO_8859_1))
                .toList();
    }

    @Test
    void quotesAndEscapesAreThoseOfRedis() throws Exception {
        assertThat(words("  set  k v ")).containsExactly("set", "k", "v");
        assertThat(words("set \"a b\" ''")).containsExactly("set", "a b", "");
        assertThat(words("set \"\\x41\\n\\\"\\q\" 'it\\'s \\n'")).containsExactly("set", "A\n\"q", "it's \\n");
        assertThat(words("\t")).isEmpty();
    }
}
