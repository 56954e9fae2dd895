package dev.varve.bench.check;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import org.junit.jupiter.api.Test;

class RepliesTest {

    private static InputStream input(String text) {
        return new ByteArrayInputStream(text.getBytes(ISO_8859_1));
    }

    @Test
    void aReplyIsReadToItsEnd() throws IOException {
        InputStream in = input("HTTP/1.1 200 OK\r\ncontent-length: 3\r\n\r\na\nb" + "$3\r\na\nb\r\n" + ":1\r\n" + "!");
        Replies.readHttp(in);
        Replies.readRedis(in);
        Replies.readRedis(in);
        assertThat(in).hasContent("!");
    }

    @Test
    void errorsAndMissingKeysEndTheCheck() {
        assertThatThrownBy(() -> Replies.readHttp(input("HTTP/1.1 404 Not Found\r\n\r\n")))
                .hasMessageContaining("404");
        assertThatThrownBy(() -> Replies.readRedis(input("-OOM no\r\n"))).hasMessageContaining("OOM");
        assertThatThrownBy(() -> Replies.readRedis(input("$-1\r\n"))).hasMessageContaining("$-1");
    }
}
