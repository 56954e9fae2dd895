package dev.varve.server.http;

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
 * @param recordBytes the memory that the next piece needs for a large record of the log; 0 if it needs none
 * @param inLine true if the piece ends within a line
 * @param failure why the watch cannot go on, such as a log that was compacted; null if it can
 */
record WatchPiece(
        ByteBuf bytes,
        int recordBytes,
        boolean inLine,
        @Nullable Throwable failure) {

    /** The largest piece, and so the most bytes that wait for a socket. */
    static final int BYTES_MAX = 16 << 10;

    /**
     * Reads and encodes the next piece. May wait for the disk.
     *
     * @param lines continues the line that the piece before has begun
     * @param granted the memory that there is for a large record
     */
    static WatchPiece next(Watch watch, WatchLines lines, int granted, ByteBufAllocator allocator) {
        ByteBuf bytes;
        try {
            bytes = AnswerStream.buffer(allocator, BYTES_MAX);
        } catch (RuntimeException | Error e) {
            return new WatchPiece(Unpooled.EMPTY_BUFFER, 0, lines.isInLine(), e);
        }
        ByteBuffer room = bytes.nioBuffer(bytes.readerIndex(), BYTES_MAX);
        int needed = 0;
        Throwable failure = null;
        try {
            needed = fill(watch, lines, room, granted);
        } catch (RuntimeException | Error e) {
            failure = e; // The client still gets what was encoded before.
        }
        bytes.writerIndex(bytes.readerIndex() + room.position());
        return new WatchPiece(bytes, needed, lines.isInLine(), failure);
    }

    /** Encodes writes until the buffer is full, or nothing more can be read. Returns the memory for the next record. */
    private static int fill(Watch watch, WatchLines lines, ByteBuffer room, int granted) {
        int memory = granted;
        int needed = 0;
        while (!lines.isInLine() || lines.drain(room)) {
            if (lines.isInLine()) { // The line keeps the memory of its first record.
                WatchedWrite more = watch.next();
                if (more == null) {
                    break;
                }
                lines.add(more);
                continue;
            }
            needed = watch.bytesAhead();
            if (needed > BYTES_MAX && needed > memory) {
                break;
            }
            needed = 0;
            memory = 0;
            WatchedWrite next = room.remaining() < WatchJson.ROOM_BYTES_MIN ? null : watch.next();
            if (next == null) {
                break;
            }
            lines.add(next);
        }
        watch.pause();
        return needed;
    }
}
