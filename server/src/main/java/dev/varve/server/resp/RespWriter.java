package dev.varve.server.resp;

import dev.varve.redis.RespEncoder;
import io.netty.buffer.ByteBuf;
import java.nio.charset.StandardCharsets;
import org.jspecify.annotations.Nullable;

/** Encodes replies into the output of a connection. Not thread-safe. */
final class RespWriter extends RespEncoder {

    private static final int ERROR_BYTES_MAX = 32;

    private final ByteBuf out;
    private final int start;

    /** @param version3 whether the client has asked for RESP3 */
    RespWriter(ByteBuf out, boolean version3) {
        super(version3);
        this.out = out;
        this.start = out.writerIndex();
    }

    /** The index of the reply in the output. */
    int start() {
        return start;
    }

    int writtenBytes() {
        return out.writerIndex() - start;
    }

    /** Returns the beginning of what was written if that is an error; otherwise null. */
    @Nullable
    String writtenError() {
        int length = writtenBytes();
        return length == 0 || out.getByte(start) != '-'
                ? null
                : out.toString(start + 1, Math.min(length - 1, ERROR_BYTES_MAX), StandardCharsets.ISO_8859_1);
    }

    @Override
    public void encoded(byte[] bytes) {
        out.writeBytes(bytes);
    }

    @Override
    protected void put(char character) {
        out.writeByte(character);
    }
}
