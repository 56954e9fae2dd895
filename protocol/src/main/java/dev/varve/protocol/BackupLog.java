package dev.varve.protocol;

import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/**
 * The answer of {@value Routes#BACKUP_LOG}. Numbers are little-endian, and times are microseconds since 1970.
 *
 * <pre>
 * answer = "VLG1" incarnation:u64 wallTime:u64 clusterTime:u64 index:u64 term:u64 time:u64 entry* end
 * entry  = type:u8 term:u64 time:u64 firstRevision:u64 length:u32 frames
 * end    = 0:u8 complete:u8 crc32c:u32
 * </pre>
 *
 * <p>The checksum covers all bytes before it.
 */
public final class BackupLog {

    public static final String MEDIA_TYPE = "application/octet-stream";

    private static final int MAGIC = 'V' | 'L' << 8 | 'G' << 16 | '1' << 24;
    private static final int HEAD_BYTES = Integer.BYTES + 6 * Long.BYTES;
    private static final int ENTRY_BYTES = 3 * Long.BYTES + Integer.BYTES;

    /** Twice the largest batch that any store accepts. */
    private static final int FRAMES_BYTES_MAX = 128 << 20;

    private BackupLog() {}

    /**
     * The beginning of an answer.
     *
     * @param wallMicros the leader's wall clock before it chose the entries
     * @param clusterMicros its cluster time at the same moment
     * @param index the index of the entry that precedes those of the answer
     * @param term the term of that entry
     * @param timeMicros its cluster time
     */
    public record Head(long incarnation, long wallMicros, long clusterMicros, long index, long term, long timeMicros) {}

    /**
     * An entry of the log. Its index follows that of the entry before it.
     *
     * @param type the code of its record type, from 1 on
     * @param frames its frames with plain checksums
     */
    public record Entry(int type, long term, long timeMicros, long firstRevision, ByteBuffer frames) {}

    private static ByteBuffer allocate(int bytes) {
        return ByteBuffer.allocate(bytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Encodes an answer piece by piece. Not thread-safe. */
    public static final class Writer {

        private final Queue<ByteBuffer> pending = new ArrayDeque<>();
        private final CRC32C checksum = new CRC32C();

        public Writer(Head head) {
            add(allocate(HEAD_BYTES)
                    .putInt(MAGIC)
                    .putLong(head.incarnation)
                    .putLong(head.wallMicros)
                    .putLong(head.clusterMicros)
                    .putLong(head.index)
                    .putLong(head.term)
                    .putLong(head.timeMicros)
                    .flip());
        }

        /** Adds an entry, and keeps its frames until they are drained. */
        public void add(Entry entry) {
            add(allocate(1 + ENTRY_BYTES)
                    .put((byte) entry.type)
                    .putLong(entry.term)
                    .putLong(entry.timeMicros)
                    .putLong(entry.firstRevision)
                    .putInt(entry.frames.remaining())
                    .flip());
            add(entry.frames.duplicate());
        }

        /**
         * Adds the end.
         *
         * @param complete true if the answer has all writes that were acknowledged before the time of its head
         */
        public void end(boolean complete) {
            add(ByteBuffer.wrap(new byte[] {0, (byte) (complete ? 1 : 0)}));
            pending.add(
                    allocate(Integer.BYTES).putInt((int) checksum.getValue()).flip());
        }

        private void add(ByteBuffer bytes) {
            checksum.update(bytes.duplicate());
            pending.add(bytes);
        }

        /** Moves what was added into a buffer. Returns true if nothing is left. */
        public boolean drain(ByteBuffer out) {
            for (ByteBuffer next = pending.peek(); next != null; next = pending.peek()) {
                int length = Math.min(next.remaining(), out.remaining());
                out.put(next.slice(next.position(), length));
                if (next.position(next.position() + length).hasRemaining()) {
                    return false;
                }
                pending.remove();
            }
            return true;
        }
    }

    /** Decodes an answer. Its entries can be trusted only when {@link #next} has returned null. Not thread-safe. */
    public static final class Reader {

        private final InputStream in;
        private final CRC32C checksum = new CRC32C();
        private final Head head;
        private boolean complete;

        /** Reads the head. */
        public Reader(InputStream in) throws IOException {
            this.in = in;
            ByteBuffer bytes = read(HEAD_BYTES);
            if (bytes.getInt() != MAGIC) {
                throw new IOException("the answer is not a part of a log");
            }
            this.head = new Head(
                    bytes.getLong(),
                    bytes.getLong(),
                    bytes.getLong(),
                    bytes.getLong(),
                    bytes.getLong(),
                    bytes.getLong());
        }

        public Head head() {
            return head;
        }

        /** Returns the next entry, or null after the last one. */
        public @Nullable Entry next() throws IOException {
            int type = Byte.toUnsignedInt(read(1).get());
            if (type == 0) {
                complete = read(1).get() != 0;
                int expected = (int) checksum.getValue();
                if (read(Integer.BYTES).getInt() != expected) {
                    throw damaged();
                }
                return null;
            }
            ByteBuffer header = read(ENTRY_BYTES);
            int length = header.getInt(ENTRY_BYTES - Integer.BYTES);
            if (length < 0 || length > FRAMES_BYTES_MAX) {
                throw damaged();
            }
            return new Entry(type, header.getLong(), header.getLong(), header.getLong(), read(length));
        }

        /** See {@link Writer#end}. Known after the last entry. */
        public boolean isComplete() {
            return complete;
        }

        private static IOException damaged() {
            return new IOException("the answer was damaged in transit");
        }

        private ByteBuffer read(int length) throws IOException {
            byte[] bytes = new byte[length];
            if (in.readNBytes(bytes, 0, length) < length) {
                throw new EOFException("the answer ends early");
            }
            checksum.update(bytes);
            return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
        }
    }
}
