package dev.varve.embedded;

import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.collections.KeyRows;
import dev.varve.sequencer.operations.ChunkedString;
import dev.varve.storage.ChunkedStrings;
import dev.varve.storage.StoredKeys;

/** Reads the strings that a server has stored in chunks. */
final class ChunkReader implements ChunkedStrings {

    @Override
    public int length(byte[] head) {
        Head decoded = Head.decode(head);
        return decoded.isChunked() ? ChunkedString.length(decoded.fields()) : -1;
    }

    @Override
    public byte[] read(StoredKeys snapshot, byte[] key, byte[] head) {
        ChunkedString string = new ChunkedString(KeyRows.reading(snapshot, key, Head.decode(head)));
        return string.read(0, string.length());
    }
}
