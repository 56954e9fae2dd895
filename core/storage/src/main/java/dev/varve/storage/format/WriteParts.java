package dev.varve.storage.format;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;

/**
 * A client write that is too large for one record of the log. Its frames are cut into <em>parts</em>, each a record of
 * its own, and a <em>commit</em> record follows them.
 *
 * <pre>
 * part   = frame(PART, value = number:u32) frame+      the numbers count from 0; no frame is the first of a write
 * commit = frame(COMMIT, value = parts:u32) frame*     this frame is the first of the write
 * </pre>
 *
 * <p>In a sharded cluster a {@link RevisionFrame} precedes the commit. The commit also repeats the write's
 * {@link CommitRevision}, so that readers know it before they read the parts.
 *
 * <p>So only the commit takes a revision. Only configurations may stand between the records. Parts that no commit
 * follows are void. Immutable.
 */
public final class WriteParts {

    /** The usual size of a part. It fills one message of Raft, and is no large object for the garbage collector. */
    public static final int USUAL_BYTES = 448 << 10;

    /** Stands for the number of a record that is no part, and for the parts of a record that is no commit. */
    public static final int NONE = -1;

    private static final int MARK_BYTES = Frames.HEADER_BYTES + Integer.BYTES;

    /** The place of a part among the frames of the write. */
    private record Cut(int offset, int bytes, int frames) {}

    private final ByteBuffer payload;
    private final List<Cut> cuts = new ArrayList<>();

    /** The commit revision that the write names, or 0. */
    private long commitRevision;

    /**
     * Cuts the frames of one client write, which must not change any more.
     *
     * @param partBytes the largest record with its header, unless a single frame needs more
     */
    WriteParts(FrameEncoder frames, int partBytes) {
        this.payload = frames.payload();
        int room = partBytes - RecordHeader.BYTES - MARK_BYTES;
        for (int first = 0, next = 1; first < frames.frames(); next++) {
            if (next == frames.frames() || end(frames, next) - frames.offset(first) > room) {
                cuts.add(new Cut(frames.offset(first), end(frames, next - 1) - frames.offset(first), next - first));
                first = next;
            }
            int at = frames.offset(next - 1);
            if (payload.get(at + 4) == FrameKind.COMMIT_REVISION) {
                commitRevision = payload.getLong(at + Frames.HEADER_BYTES);
            }
        }
    }

    private static int end(FrameEncoder frames, int frame) {
        return frame + 1 < frames.frames() ? frames.offset(frame + 1) : frames.sizeBytes();
    }

    /** The number of parts. */
    public int count() {
        return cuts.size();
    }

    /** The size of a part's payload. */
    public int sizeBytes(int number) {
        return MARK_BYTES + cuts.get(number).bytes;
    }

    /** The number of frames in a part's payload. */
    public int frames(int number) {
        return 1 + cuts.get(number).frames;
    }

    /** The size of all parts in the log, without the commit. */
    public int logBytes() {
        return Math.toIntExact(payload.limit() + (long) count() * (RecordHeader.BYTES + MARK_BYTES));
    }

    /** Returns a new payload of a part, with plain checksums. */
    public ByteBuffer part(int number) {
        Cut cut = cuts.get(number);
        ByteBuffer part = FrameEncoder.allocate(sizeBytes(number));
        part.put(mark(FrameKind.PART, number).payload())
                .put(payload.slice(cut.offset, cut.bytes))
                .flip();
        if (number == 0) {
            part.put(MARK_BYTES + 5, (byte) (part.get(MARK_BYTES + 5) & ~Frames.FIRST));
            part.putInt(MARK_BYTES, Checksum.of(part, MARK_BYTES + 4, (int) Frames.length(part, MARK_BYTES) - 4));
        }
        return part;
    }

    /** Returns new frames for the commit record. */
    public FrameEncoder commit() {
        FrameEncoder commit = mark(FrameKind.COMMIT, count());
        return commitRevision == 0 ? commit : CommitRevision.add(commit, commitRevision);
    }

    private static FrameEncoder mark(byte kind, int number) {
        byte[] value = ByteBuffer.allocate(Integer.BYTES)
                .order(ByteOrder.LITTLE_ENDIAN)
                .putInt(number)
                .array();
        return new FrameEncoder(MARK_BYTES).add(kind, kind == FrameKind.COMMIT, Frames.SYSTEM, new byte[0], value);
    }

    /** Returns the number of the part that a verified payload is, or {@link #NONE}. */
    public static int numberOf(ByteBuffer payload) {
        return marked(payload, FrameKind.PART);
    }

    /** Returns the number of parts that a verified payload commits, or {@link #NONE}. */
    public static int committedBy(ByteBuffer payload) {
        return marked(payload, FrameKind.COMMIT);
    }

    private static int marked(ByteBuffer payload, byte kind) {
        int at = RevisionFrame.begins(payload) ? (int) Frames.length(littleEndian(payload), 0) : 0;
        if (payload.limit() - at < MARK_BYTES || payload.get(at + 4) != kind) {
            return NONE;
        }
        return littleEndian(payload).getInt(at + Frames.HEADER_BYTES);
    }

    private static ByteBuffer littleEndian(ByteBuffer payload) {
        return payload.duplicate().order(ByteOrder.LITTLE_ENDIAN);
    }
}
