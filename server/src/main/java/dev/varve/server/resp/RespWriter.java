package dev.varve.server.resp;

import dev.varve.redis.RespEncoder;
import io.netty.buffer.ByteBuf;

/** Encodes replies into the output of a connection. Not thread-safe. */
final class RespWriter extends RespEncoder {

    private final ByteBuf out;

    /** @param version3 whether the client has asked for RESP3 */
    RespWriter(ByteBuf out, boolean version3) {
        super(version3);
        this.out = out;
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
