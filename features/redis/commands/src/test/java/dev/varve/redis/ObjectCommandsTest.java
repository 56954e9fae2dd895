package dev.varve.redis;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.Database;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.StoredValue;
import java.lang.reflect.Proxy;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ObjectCommandsTest {

    private int readBytes;

    @ParameterizedTest
    @CsvSource({"0, embstr, 0", "44, embstr, 44", "45, raw, 0", "1000000, raw, 0"})
    void theEncodingOfALongStringIsKnownWithoutItsValue(int length, String encoding, int read) {
        assertThat(replyTo("OBJECT ENCODING key", length)).endsWith("\r\n" + encoding + "\r\n");
        assertThat(readBytes).isEqualTo(read);
    }

    @ParameterizedTest
    @CsvSource({"STRLEN key", "MEMORY USAGE key"})
    void aSizeIsKnownWithoutTheValue(String command) {
        long empty = Long.parseLong(replyTo(command, 0).substring(1).strip());

        assertThat(replyTo(command, 1000)).isEqualTo(":" + (empty + 1000) + "\r\n");
        assertThat(readBytes).isZero();
    }

    private String replyTo(String command, int length) {
        byte[][] words = Stream.of(command.split(" "))
                .map(word -> word.getBytes(ISO_8859_1))
                .toArray(byte[][]::new);
        Call call = new Call(new Arguments(words), Database.of(0, 1), viewOf(length));
        ReplyBytes reply = new ReplyBytes(false);
        Objects.requireNonNull(RedisCommands.find(words[0])).function().run(call, reply);
        return new String(reply.bytes(), ISO_8859_1);
    }

    private KeyView viewOf(int length) {
        return (KeyView) Proxy.newProxyInstance(
                KeyView.class.getClassLoader(), new Class<?>[] {KeyView.class}, (_, method, arguments) -> {
                    assertThat(method.getName()).isEqualTo("get");
                    if (length > (Integer) arguments[1]) {
                        return StoredValue.withoutBytes(length, 0);
                    }
                    readBytes += length;
                    return new StoredValue(new byte[length], 0);
                });
    }
}
