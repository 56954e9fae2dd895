package dev.varve.protocol;

import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.charset.Charset;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Bodies as editors and shells save them. */
class JsonBodyTest {

    private static final String USER = "{\"rights\":[{\"read\":\"ü😀\"}]}";

    private static List<String> batchPut(byte[] body) {
        List<String> members = new ArrayList<>();
        BatchPutJson.parse(
                body, body.length, (key, value) -> members.add(new String(key, UTF_8) + new String(value, UTF_8)));
        return members;
    }

    @ParameterizedTest
    @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE"})
    void aByteOrderMarkNamesTheEncodingAndIsNotPartOfTheText(String name) {
        Charset charset = Charset.forName(name);
        assertThat(batchPut("\uFEFF{\"ü\":\"\uFEFF😀\"}\r\n".getBytes(charset))).containsExactly("ü\uFEFF😀");
        assertThat(UserJson.parse(("\uFEFF" + USER).getBytes(charset), "ann", Set.of())
                        .rights())
                .containsExactly(new UserRight("read", "ü😀"));
    }

    @Test
    void utf16WithoutAMarkIsNotGuessed() {
        assertThatThrownBy(() -> UserJson.parse(USER.getBytes(UTF_16LE), "ann", Set.of()))
                .isInstanceOf(ProblemException.class);
    }

    @Test
    void damagedUtf16IsRefused() {
        byte[] whole = "\uFEFF{\"a\":\"😀\"} ".getBytes(UTF_16LE);
        byte[] halfAPair = whole.clone();
        halfAPair[17] = 0;
        for (byte[] body : List.of(Arrays.copyOf(whole, whole.length - 1), halfAPair)) {
            assertThatThrownBy(() -> batchPut(body))
                    .isInstanceOfSatisfying(
                            ProblemException.class,
                            e -> assertThat(e.problem().detail()).isEqualTo("The body is not UTF-16LE."));
        }
    }
}
