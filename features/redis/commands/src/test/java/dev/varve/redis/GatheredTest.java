package dev.varve.redis;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.KeyView;
import java.lang.reflect.Proxy;
import org.junit.jupiter.api.Test;

class GatheredTest {

    private long heldBytes;
    private long peakBytes;

    @Test
    void theLargestElementCountsOnceWhileItMovesIntoTheReply() {
        KeyView view = (KeyView) Proxy.newProxyInstance(
                KeyView.class.getClassLoader(), new Class<?>[] {KeyView.class}, (_, method, arguments) -> {
                    heldBytes += method.getName().equals("hold") ? (long) arguments[0] : 0;
                    peakBytes = Math.max(peakBytes, heldBytes);
                    return null;
                });
        Gathered<Integer> sizes = new Gathered<>(view);
        for (int size : new int[] {10, 24 << 20, 20}) {
            sizes.add(size, size);
        }

        sizes.drain(size -> view.hold(size));

        assertThat(heldBytes).isEqualTo((24 << 20) + 30);
        assertThat(peakBytes).isLessThan(25 << 20);
    }
}
