package dev.varve.http.routes;

import dev.varve.protocol.EntriesJson;
import dev.varve.protocol.LongValue;
import dev.varve.service.ReadPool;
import dev.varve.service.keys.Download;
import java.nio.ByteBuffer;
import java.util.function.Predicate;

/** Produces a chunked string, as raw bytes or as JSON. It reads the chunks while the client receives them. */
record DownloadSource(Download download, long revision, Predicate<ByteBuffer> body) implements BodySource {

    static BodySource raw(Download download, LongValue value, int from, int length, long revision) {
        return new DownloadSource(download, revision, new Predicate<>() {
            private ByteBuffer piece = ByteBuffer.allocate(0);
            private int offset = from;

            @Override
            public boolean test(ByteBuffer out) {
                if (!piece.hasRemaining()) {
                    piece = ByteBuffer.wrap(value.piece(offset, from + length));
                    offset += piece.remaining();
                }
                return ValueSource.drain(piece, out) && offset == from + length;
            }
        });
    }

    static BodySource json(Download download, LongValue value, long revision) {
        EntriesJson json = new EntriesJson();
        json.longValue(value);
        return new DownloadSource(download, revision, json::drain);
    }

    @Override
    public boolean fill(ByteBuffer out) {
        return body.test(out);
    }

    @Override
    public ReadPool pool() {
        return download.pool();
    }

    @Override
    public void close() {
        download.close();
    }
}
