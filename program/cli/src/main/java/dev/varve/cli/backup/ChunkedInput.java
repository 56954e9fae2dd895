package dev.varve.cli.backup;

import dev.varve.sequencer.operations.ChunkedString;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;

/** The bytes of a restored string, of which one piece at a time is in memory. */
final class ChunkedInput extends InputStream {

    private static final int PIECE_BYTES = 256 << 10;

    private final ChunkedString string;
    private InputStream piece = nullInputStream();
    private int nextOffset;

    ChunkedInput(ChunkedString string) {
        this.string = string;
    }

    @Override
    public int read() throws IOException {
        return piece().read();
    }

    @Override
    public int read(byte[] bytes, int offset, int length) throws IOException {
        return piece().read(bytes, offset, length);
    }

    private InputStream piece() throws IOException {
        if (piece.available() == 0) {
            int count = Math.min(PIECE_BYTES, string.length() - nextOffset);
            piece = new ByteArrayInputStream(string.read(nextOffset, count));
            nextOffset += count;
        }
        return piece;
    }
}
