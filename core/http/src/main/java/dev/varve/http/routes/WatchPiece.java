package dev.varve.http.routes;

import dev.varve.protocol.WatchJson;
import dev.varve.service.watch.Watch;
import dev.varve.service.watch.WatchedWrite;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * The next lines of a watch that is behind.
 *
 * @param bytes the lines, with space for the framing of a chunk
 * @param neededBytes the memory that the next piece must wait for, to read a large write; 0 if it needs none
 * @param heldBytes the memory of the changes that stay until the next piece
 * @param inLine true if the piece ends within a line
 * @param failure why the watch cannot go on, such as a log that was compacted; null if it can
 */
record WatchPiece(
        ByteBuf bytes,
        long neededBytes,
        long heldBytes,
        boolean inLine,
        @Nullable Throwable failure) {

    /** The largest piece, and so the most bytes that wait for a socket. */
    static final int BYTES_MAX = 16 << 10;

    /**
     * Reads and encodes the next piece. May wait for the disk.
     *
     * @param lines continues the line that the piece before has begun
     * @param granted the memory that there is for a large write
     */
    static WatchPiece next(Watch watch, WatchLines lines, long granted, ByteBufAllocator allocator) {
        ByteBuf bytes;
        try {
            bytes = AnswerStream.buffer(allocator, BYTES_MAX);
        } catch (RuntimeException | Error e) {
            return new WatchPiece(Unpooled.EMPTY_BUFFER, 0, 0, lines.isInLine(), e);
        }
        ByteBuffer room = bytes.nioBuffer(bytes.readerIndex(), BYTES_MAX);
        long needed = 0;
        Throwable failure = null;
        try {
            needed = fill(watch, lines, room, granted);
        } catch (RuntimeException | Error e) {
            failure = e; // The client still gets what was encoded before.
        }
        bytes.writerIndex(bytes.readerIndex() + room.position());
        long held = Math.max(lines.heldBytes(), watch.heldBytes());
        return new WatchPiece(bytes, needed, held, lines.isInLine(), failure);
    }

    /** Encodes writes until the buffer is full, or nothing more can be read. Returns the memory to wait for. */
    private static long fill(Watch watch, WatchLines lines, ByteBuffer room, long granted) {
        long memory = granted;
        long needed = 0;
        while (true) {
            if (lines.isInLine()) {
                if (!lines.drain(room)) {
                    break;
                }
                memory = lines.isInLine() ? memory : 0; // The next large write waits for its own turn.
            }
            long ahead = watch.bytesAhead();
            if (ahead > memory) {
                needed = ahead;
                break;
            }
            WatchedWrite next = !lines.isInLine() && room.remaining() < WatchJson.ROOM_BYTES_MIN ? null : watch.next();
            if (next == null) {
                break;
            }
            lines.add(next);
        }
        watch.pause();
        return needed;
    }
}
