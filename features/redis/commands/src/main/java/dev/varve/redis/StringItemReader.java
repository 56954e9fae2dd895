package dev.varve.redis;

import dev.varve.sequencer.operations.ChunkedString;
import dev.varve.sequencer.operations.PartReader;
import java.util.List;

/** Cuts a chunked string into parts of one {@link StringItem}. A gap of any length costs one seek. */
final class StringItemReader implements PartReader {

    private final ChunkedString string;
    private int position;
    private boolean hasNext = true;

    StringItemReader(ChunkedString string) {
        this.string = string;
    }

    @Override
    public boolean hasNext() {
        return hasNext;
    }

    @Override
    public List<List<byte[]>> next() {
        int length = string.length();
        int firstByte = Math.min(string.nextStored(position), Math.max(0, length - 1));
        int offset = firstByte - firstByte % StringItem.BYTES;
        StringItem item = new StringItem(offset, string.read(offset, StringItem.sizeAt(offset, length)), length);
        position = (int) item.end();
        hasNext = !item.isLast();
        return item.asPart();
    }
}
