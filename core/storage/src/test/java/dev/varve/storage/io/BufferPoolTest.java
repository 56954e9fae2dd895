package dev.varve.storage.io;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

@NeedsLinuxCalls
class BufferPoolTest {

    private static final int BYTES = 256 << 10;

    private final BufferPool pool = new BufferPool(BYTES, 2L * BYTES);

    /** Lends a buffer whose last byte is 1, until the system gets its pages back. */
    private ByteBuffer marked(int bytes) {
        ByteBuffer buffer = pool.take(bytes);
        return buffer.put(buffer.capacity() - 1, (byte) 1).position(7).limit(9);
    }

    private static boolean hasPages(ByteBuffer buffer) {
        return buffer.clear().get(buffer.capacity() - 1) == 1;
    }

    @Test
    void beyondItsLimitThePoolFreesTheLeastRecentlyUsedBuffersAtOnce() {
        List<ByteBuffer> lent = Stream.generate(() -> marked(1)).limit(4).toList();

        lent.forEach(pool::giveBack);

        assertThat(lent).map(BufferPoolTest::hasPages).containsExactly(false, false, true, true);
        assertThat(pool.take(1)).isSameAs(lent.get(3));
        assertThat(pool.take(1)).isSameAs(lent.get(2));
    }

    @Test
    void aVeryLargeBufferIsFreedAtOnceAndDisplacesNoOther() {
        ByteBuffer small = marked(1);
        ByteBuffer large = marked((5 << 20) + 1);

        pool.giveBack(small);
        pool.giveBack(large);

        assertThat(hasPages(large)).isFalse();
        assertThat(hasPages(small)).isTrue();
    }
}
