package dev.varve.redis;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.sun.management.ThreadMXBean;
import dev.varve.sequencer.operations.Database;
import dev.varve.sequencer.operations.KeyView;
import java.lang.management.ManagementFactory;
import java.lang.reflect.Proxy;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** No account has memory for the copy of an argument that should be a number. So a long one is refused without it. */
class LongArgumentsTest {

    private static final int LONG_BYTES = 4 << 20;

    private final ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();

    /** It has no keys. */
    private final KeyView view = (KeyView)
            Proxy.newProxyInstance(KeyView.class.getClassLoader(), new Class<?>[] {KeyView.class}, (_, _, _) -> null);

    @ParameterizedTest
    @ValueSource(
            strings = {
                "HSCAN k LONG",
                "HSCAN k -LONG",
                "BITFIELD_RO k GET uLONG 0",
                "BITFIELD_RO k GET u8 #LONG",
                "XRANGE k (LONG +",
                "XADD k LONG-* f v"
            })
    void aLongNumberIsRefusedWithoutACopy(String line) {
        byte[][] all = Stream.of(line.split(" ", -1))
                .map(word -> word.replace("LONG", "0".repeat(LONG_BYTES)).getBytes(US_ASCII))
                .toArray(byte[][]::new);
        RedisCommand command = Objects.requireNonNull(RedisCommands.find(all[0]));
        Call call = new Call(new Arguments(all), Database.FIRST, view);
        var _ = catchThrowable(() -> command.function().run(call, new ReplyBytes(false))); // Loads the classes.
        long before = threads.getCurrentThreadAllocatedBytes();

        Throwable refusal = catchThrowable(() -> command.function().run(call, new ReplyBytes(false)));

        assertThat(threads.getCurrentThreadAllocatedBytes() - before).isLessThan(LONG_BYTES / 4);
        assertThat(refusal).isInstanceOf(CommandException.class);
    }

    @Test
    void aNameThatIsTooLongForAnyKeyIsNotCopiedWhole() {
        assertThat(Database.of(1).key(new byte[LONG_BYTES]).length).isBetween(65_536, 66_000);
        assertThat(Database.of(1).key(new byte[65_000])).hasSize("@redis-db/1/".length() + 65_000);
    }
}
