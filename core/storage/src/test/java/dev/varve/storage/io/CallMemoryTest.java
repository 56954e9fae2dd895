package dev.varve.storage.io;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;

@NeedsLinuxCalls
class CallMemoryTest {

    private final BufferPool pool = CallMemory.newPool();
    private final ByteBuffer value = ByteBuffer.allocate(1 << 20);

    @Test
    void callsShareTheMemoryForLargePiecesUnlessTheyRunAtOnce() {
        CallMemory first = new CallMemory(pool);
        long address = first.pieceOf(value).address();
        assertThat(new CallMemory(pool).pieceOf(value).address()).isNotEqualTo(address);

        first.endCall();

        assertThat(new CallMemory(pool).pieceOf(value).address()).isEqualTo(address);
    }
}
