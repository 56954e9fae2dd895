package dev.varve.protocol;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Which UTF-8 the encoders of answers write as text. */
class JsonTextTest {

    @ParameterizedTest
    @ValueSource(strings = {"{\"k\":\"v\"}", "[\"u\",\"1\"]", "\"\"\"", "\\\\\\", "a\tb\r\n\n\n"})
    void textWithManyEscapesStaysText(String text) {
        assertThat(everywhere(text)).doesNotContain("64");
    }

    @Test
    void manyControlCharactersChooseBase64() {
        assertThat(everywhere("\0\1\2"))
                .contains("key64", "value64", "prefix64", "base64", "next64", "start64", "end64")
                .doesNotContain("\\u");
    }

    /** Returns the JSON of a listing, a watch and a report that have the text in each place. */
    private static String everywhere(String text) {
        byte[] bytes = text.getBytes(UTF_8);
        ByteBuffer out = ByteBuffer.allocate(4096);
        KeysJson keys = new KeysJson(true);
        WatchJson watch = new WatchJson();
        List<Runnable> steps = List.of(
                () -> keys.entry(bytes, bytes, -1, out),
                () -> keys.folder(bytes),
                () -> keys.part(bytes, "set", 0, List.of(List.of(bytes)), -1),
                () -> keys.end(bytes, "1-1"),
                () -> watch.put(bytes, bytes),
                () -> watch.deleteRange(bytes, bytes));
        for (Runnable step : steps) {
            step.run();
            assertThat(keys.drain(out) && watch.drain(out)).isTrue();
        }
        return new String(out.array(), 0, out.position(), UTF_8)
                + JsonWriter.object(json -> ShownKey.of(bytes).write("key", json));
    }
}
