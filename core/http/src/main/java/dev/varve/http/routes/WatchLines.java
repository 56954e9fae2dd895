package dev.varve.http.routes;

import dev.varve.protocol.WatchJson;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.service.watch.ChangeVisitor;
import dev.varve.service.watch.WatchedWrite;
import java.nio.ByteBuffer;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/** Encodes the writes of a watch, one line for each, piece by piece. Used by one thread at a time. */
final class WatchLines {

    /** More than a line has besides its changes, and the room that the encoder leaves. */
    private static final int LINE_BYTES = 128;

    /** The most bytes that one byte of a key or value takes, and more than a change has besides. */
    private static final int ESCAPED_BYTES_MAX = 6;

    private final String incarnation;
    private final boolean withTypes;
    private final WatchJson json;

    private final ChangeVisitor changes = new ChangeVisitor() {
        @Override
        public void put(byte[] key, byte[] value) {
            json.put(key, value);
        }

        @Override
        public void collection(byte[] key, KeyType type, long size) {
            if (withTypes || type == KeyType.STRING) {
                json.collection(key, type.text(), size);
            } else {
                json.delete(key); // A client that has asked only for strings must drop its copy of the key.
            }
        }

        @Override
        public void delete(byte[] key) {
            json.delete(key);
        }

        @Override
        public void expire(byte[] key) {
            json.expire(key);
        }

        @Override
        public void deleteRange(byte[] start, byte @Nullable [] end) {
            json.deleteRange(start, end);
        }
    };

    /** The changes that are being encoded; null between two lines, and between two records of a large write. */
    private @Nullable WatchedWrite write;

    private long heldBytes;
    private int described;
    private boolean inLine;

    WatchLines(long incarnation, boolean withTypes, boolean asEvents) {
        this.json = new WatchJson(asEvents);
        this.withTypes = withTypes;
        this.incarnation = Long.toHexString(incarnation) + "-";
    }

    /** The token of a revision. */
    String token(long revision) {
        return incarnation + revision;
    }

    /** Returns whether a line has begun, but is not encoded completely. */
    boolean isInLine() {
        return inLine;
    }

    /** Returns the memory of the changes that are being encoded. */
    long heldBytes() {
        return write == null ? 0 : heldBytes;
    }

    /** Begins the line of a write, or continues it with the next changes of a large write. */
    void add(WatchedWrite next) {
        if (!inLine) {
            json.beginWrite(token(next.revision()));
        }
        inLine = true;
        write = next;
        heldBytes = next.heapBytes();
        described = 0;
    }

    /** Encodes as much of the line as fits. Returns whether it is complete, or needs the next changes. */
    boolean drain(ByteBuffer out) {
        WatchedWrite current = write;
        while (json.drain(out)) {
            if (current == null) {
                return true;
            } else if (described > current.size() || (described == current.size() && current.continues())) {
                inLine = current.continues();
                write = null;
                return true;
            } else if (described == current.size()) {
                json.endWrite();
            } else {
                current.describe(described, changes);
            }
            described++;
        }
        return false;
    }

    /** Returns the whole line of a write; an empty array if it has more than {@code bytesMax} bytes. */
    static byte[] whole(long incarnation, boolean withTypes, WatchedWrite write, int bytesMax) {
        WatchLines lines = new WatchLines(incarnation, withTypes, false);
        long most = LINE_BYTES + ESCAPED_BYTES_MAX * write.bytes();
        ByteBuffer room = ByteBuffer.allocate((int) Math.min(bytesMax, most));
        lines.add(write);
        return lines.drain(room) ? Arrays.copyOf(room.array(), room.position()) : new byte[0];
    }
}
