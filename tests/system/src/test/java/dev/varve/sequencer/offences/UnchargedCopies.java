package dev.varve.sequencer.offences;

import io.netty.buffer.ByteBufAllocator;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.function.Supplier;

/** Each method but the last one copies a value without charging it. It is never run. */
public final class UnchargedCopies {
    UnchargedCopies() {}

    Object array(byte[] value) {
        return new byte[value.length];
    }

    Object largeConstant() {
        return new byte[1 << 20];
    }

    Object oneOfTwoSizes(byte[] value, boolean isWhole) {
        return new byte[isWhole ? value.length : 8];
    }

    Object copyOf(byte[] value) {
        return Arrays.copyOf(value, value.length);
    }

    Object copyOfRange(byte[] value) {
        return Arrays.copyOfRange(value, 1, value.length);
    }

    Object cloned(byte[] value) {
        return value.clone();
    }

    Object heapBuffer(byte[] value) {
        return ByteBuffer.allocate(value.length);
    }

    Object directBuffer(byte[] value) {
        return ByteBuffer.allocateDirect(value.length);
    }

    Object netty(byte[] value) {
        return ByteBufAllocator.DEFAULT.buffer(value.length);
    }

    Object arena(byte[] value) {
        return Arena.ofAuto().allocate(value.length);
    }

    Object growingStream() {
        return new ByteArrayOutputStream();
    }

    Object wholeStream(InputStream value) throws IOException {
        return value.readAllBytes();
    }

    static Supplier<byte[]> nested(byte[] value) {
        class Copier implements Supplier<byte[]> {
            @Override
            public byte[] get() {
                return value.clone();
            }
        }
        return new Copier();
    }

    Object small() {
        return ByteBuffer.allocate(16).put(new byte[8]);
    }
}
