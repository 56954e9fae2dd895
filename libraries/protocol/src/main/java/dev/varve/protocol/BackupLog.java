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
            checksum.update(bytes.mark());
            pending.add(bytes.reset());
        }

        /** Moves what was added into a buffer. Returns true if nothing is left. */
        public boolean drain(ByteBuffer out) {
            for (ByteBuffer next = pending.peek(); next != null; next = pending.peek()) {
                int length = Math.min(next.remaining(), out.remaining());
                out.put(out.position(), next, next.position(), length).position(out.position() + length);
                if (next.position(next.position() + length).hasRemaining()) {
                    return false;
                }
                pending.remove();
            }
            return true;
        }
    }

    /**
     * Decodes an answer. Its entries can be trusted only when {@link #next} has returned null. Their frames are slices
     * of shared arrays, which are never overwritten. Not thread-safe.
     */
    public static final class Reader {

        /** An array of this size takes many entries. A larger entry gets an array of its own. */
        private static final int ARRAY_BYTES = 256 << 10;

        private final InputStream in;
        private final CRC32C checksum = new CRC32C();
        private final Head head;

        private byte[] array = new byte[0];

        /** The bytes of the array that have arrived. The checksum has all earlier arrays up to their positions. */
        private ByteBuffer bytes = ByteBuffer.wrap(array);

        private boolean complete;

        /** Reads the head. The stream needs no buffer. */
        public Reader(InputStream in) throws IOException {
            this.in = in;
            require(HEAD_BYTES);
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
            require(1);
            int type = Byte.toUnsignedInt(bytes.get());
            if (type == 0) {
                readEnd();
                return null;
            }
            require(ENTRY_BYTES);
            long term = bytes.getLong();
            long timeMicros = bytes.getLong();
            long firstRevision = bytes.getLong();
            int length = bytes.getInt();
            if (length < 0 || length > FRAMES_BYTES_MAX) {
                throw damaged();
            }
            require(length);
            ByteBuffer frames = bytes.slice(bytes.position(), length).order(ByteOrder.LITTLE_ENDIAN);
            bytes.position(bytes.position() + length);
            return new Entry(type, term, timeMicros, firstRevision, frames);
        }

        private void readEnd() throws IOException {
            require(1 + Integer.BYTES);
            complete = bytes.get() != 0;
            checksum.update(array, 0, bytes.position());
            if (bytes.getInt() != (int) checksum.getValue()) {
                throw damaged();
            }
        }

        /** See {@link Writer#end}. Known after the last entry. */
        public boolean isComplete() {
            return complete;
        }

        private static IOException damaged() {
            return new IOException("the answer was damaged in transit");
        }

        private void require(int length) throws IOException {
            if (bytes.remaining() < length) {
                receive(length);
            }
        }

        /** Reads until this many bytes follow the position. */
        private void receive(int length) throws IOException {
            if (bytes.capacity() - bytes.position() < length) {
                checksum.update(array, 0, bytes.position());
                ByteBuffer rest = bytes;
                array = new byte[Math.max(ARRAY_BYTES, length)];
                bytes = ByteBuffer.wrap(array).order(ByteOrder.LITTLE_ENDIAN);
                bytes.put(rest).flip();
            }
            while (bytes.remaining() < length) {
                int read = in.read(array, bytes.limit(), bytes.capacity() - bytes.limit());
                if (read < 0) {
                    throw new EOFException("the answer ends early");
                }
                bytes.limit(bytes.limit() + read);
            }
        }
    }
}
