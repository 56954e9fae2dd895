package dev.varve.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class JsonWriterTest {

    @Test
    void surrogatesAreEscapedWhetherOrNotTheyArePaired() {
        assertThat(JsonWriter.object(json -> json.text("a", "é😀\ud83d\u001b")))
                .isEqualTo("{\"a\":\"é\\ud83d\\ude00\\ud83d\\u001b\"}");
    }
}
