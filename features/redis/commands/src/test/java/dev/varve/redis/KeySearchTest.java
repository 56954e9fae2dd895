package dev.varve.redis;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.Database;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import java.lang.reflect.Proxy;
import java.util.Objects;
import org.junit.jupiter.api.Test;

class KeySearchTest {

    private long steps;

    /** The view reads its clock only after some steps, so matching that it does not see would escape the time limit. */
    @Test
    void matchingCountsAsWork() {
        byte[][] words = {"KEYS".getBytes(ISO_8859_1), ("*" + "a".repeat(4000)).getBytes(ISO_8859_1)};
        Call call = new Call(new Arguments(words), Database.of(0, 1), viewOf(new byte[60_000]));

        Objects.requireNonNull(RedisCommands.find(words[0])).function().run(call, new ReplyBytes(false));

        assertThat(steps).isGreaterThan(100_000);
    }

    private KeyView viewOf(byte[] key) {
        return (KeyView) Proxy.newProxyInstance(
                KeyView.class.getClassLoader(), new Class<?>[] {KeyView.class}, (_, method, arguments) -> {
                    switch (method.getName()) {
                        case "spend" -> steps += (Integer) arguments[0];
                        case "scanKeys" -> ((KeyView.KeyVisitor) arguments[1]).visit(key, () -> KeyType.STRING);
                        default -> throw new UnsupportedOperationException(method.getName());
                    }
                    return null;
                });
    }
}
