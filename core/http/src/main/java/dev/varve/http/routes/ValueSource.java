package dev.varve.http.routes;

import dev.varve.protocol.EntriesJson;
import java.nio.ByteBuffer;

/** Produces a large value that is already in memory, as raw bytes or as JSON. */
public final class ValueSource implements BodySource {

    private final ByteBuffer value;
    private final long revision;

    private ValueSource(ByteBuffer value, long revision) {
        this.value = value;
        this.revision = revision;
    }

    public static BodySource raw(byte[] value, long revision) {
        return raw(value, 0, value.length, revision);
    }

    public static BodySource raw(byte[] value, int from, int length, long revision) {
        return new ValueSource(ByteBuffer.wrap(value, from, length), revision);
    }

    static BodySource json(byte[] value, long revision) {
        EntriesJson json = new EntriesJson();
        json.value(value);
        return new BodySource() {
            @Override
            public boolean fill(ByteBuffer out) {
                return json.drain(out);
            }

            @Override
            public long revision() {
                return revision;
            }

            @Override
            public void close() {}
        };
    }

    @Override
    public boolean fill(ByteBuffer out) {
        return drain(value, out);
    }

    /** Copies as much as fits, and returns whether that was all. */
    static boolean drain(ByteBuffer value, ByteBuffer out) {
        int length = Math.min(value.remaining(), out.remaining());
        out.put(value.slice(value.position(), length));
        value.position(value.position() + length);
        return !value.hasRemaining();
    }

    @Override
    public long revision() {
        return revision;
    }

    @Override
    public void close() {}
}
