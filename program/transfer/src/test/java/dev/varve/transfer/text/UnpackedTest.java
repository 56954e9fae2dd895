package dev.varve.transfer.text;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class UnpackedTest {

    @ParameterizedTest
    @ValueSource(strings = {"", "BZh", "BZhang,1\n", "x^2,4\n"})
    void textThatBeginsLikeACompressedStreamStaysText(String text) throws IOException {
        assertThat(Unpacked.open("it", new ByteArrayInputStream(text.getBytes(UTF_8))))
                .hasBinaryContent(text.getBytes(UTF_8));
    }
}
