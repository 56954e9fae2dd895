package dev.varve.replication.raft;

import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.LogId;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.RaftConfiguration;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.RevisionFrame;
import dev.varve.storage.format.UnsupportedVersionException;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.memory.Allocator;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Converts entries between JRaft and our log.
 *
 * <p>The data of a JRaft entry is the cluster time in microseconds (u64, little-endian), followed by our frames with
 * unsalted checksums. JRaft creates the other kinds of entries itself, without a time. They get the time of the entry
 * before them, which is the same on every node.
 */
public final class RaftEntries {

    /** Size of the time before the frames. */
    public static final int TIME_BYTES = 8;

    private static final ByteBuffer NOTHING = ByteBuffer.allocate(0).order(ByteOrder.LITTLE_ENDIAN);

    private RaftEntries() {}

    /**
     * Returns the data of an entry with client writes.
     *
     * @param writes the frames of each write, from 0 to the limit
     * @param more further frames, which belong to the last write unless they begin another one
     */
    public static ByteBuffer data(long timeMicros, List<ByteBuffer> writes, ByteBuffer more) {
        return data(timeMicros, null, writes, more);
    }

    /** Like the other method, for an entry that begins with a revision frame unless that is null. */
    static ByteBuffer data(long timeMicros, @Nullable RevisionFrame stamp, List<ByteBuffer> writes, ByteBuffer more) {
        ByteBuffer first = stamp == null ? NOTHING : stamp.encode().payload();
        int bytes = first.limit() + writes.stream().mapToInt(ByteBuffer::limit).sum() + more.limit();
        ByteBuffer data = ByteBuffer.allocate(TIME_BYTES + bytes).order(ByteOrder.LITTLE_ENDIAN);
        data.putLong(timeMicros);
        if (stamp != null) {
            data.put(first);
        }
        writes.forEach(frames -> data.put(frames.duplicate().position(0)));
        return data.put(more.duplicate().position(0)).flip();
    }

    /**
     * Like {@link #data}, but takes over the array of a lone large write if that has room. The frames are then moved
     * within it, so the caller must have no other use for any part of the array.
     */
    static ByteBuffer takeOver(
            long timeMicros, @Nullable RevisionFrame stamp, List<ByteBuffer> writes, ByteBuffer more) {
        if (writes.size() != 1
                || writes.getFirst().limit() < Allocator.LARGE_BYTES
                || !writes.getFirst().hasArray()) {
            return data(timeMicros, stamp, writes, more);
        }
        ByteBuffer frames = writes.getFirst();
        ByteBuffer head = data(timeMicros, stamp, List.of(), NOTHING);
        int end = head.limit() + frames.limit();
        if (end + more.limit() > frames.array().length) {
            return data(timeMicros, stamp, writes, more);
        }
        System.arraycopy(frames.array(), frames.arrayOffset(), frames.array(), head.limit(), frames.limit());
        ByteBuffer data = ByteBuffer.wrap(frames.array()).order(ByteOrder.LITTLE_ENDIAN);
        return data.put(head).position(end).put(more.duplicate().position(0)).flip();
    }

    /** Returns the data of a JRaft entry for client writes that were read from the log. See {@link #takeOver}. */
    static ByteBuffer takeOver(LogEntry read) {
        return takeOver(read.timeMicros(), null, List.of(read.payload()), NOTHING);
    }

    /** Returns the data of an entry with these client writes alone. */
    public static ByteBuffer data(long timeMicros, List<ByteBuffer> writes) {
        return data(timeMicros, writes, NOTHING);
    }

    /** Returns an entry with client writes from the data of a JRaft entry. */
    static LogEntry writes(long index, long term, long firstRevision, ByteBuffer data) {
        ByteBuffer bytes = data.slice().order(ByteOrder.LITTLE_ENDIAN);
        if (bytes.limit() < TIME_BYTES) {
            throw new IllegalArgumentException(
                    "entry " + index + " is too short to contain its time: " + bytes.limit() + " bytes");
        }
        ByteBuffer frames = bytes.slice(TIME_BYTES, bytes.limit() - TIME_BYTES).order(ByteOrder.LITTLE_ENDIAN);
        return new LogEntry(RecordType.WRITES, index, term, bytes.getLong(0), firstRevision, frames);
    }

    /**
     * Converts a JRaft entry to ours. The log assigns its revision later.
     *
     * @param previousMicros time of the entry before it
     */
    static LogEntry toLog(com.alipay.sofa.jraft.entity.LogEntry entry, long previousMicros) {
        long index = entry.getId().getIndex();
        long term = entry.getId().getTerm();
        return switch (entry.getType()) {
            case ENTRY_TYPE_DATA -> writes(index, term, 0, entry.getData());
            case ENTRY_TYPE_NO_OP -> new LogEntry(RecordType.NO_OP, index, term, previousMicros, 0, NOTHING);
            case ENTRY_TYPE_CONFIGURATION ->
                new LogEntry(
                        RecordType.CONFIGURATION,
                        index,
                        term,
                        previousMicros,
                        0,
                        Configurations.of(entry).toFrame().payload());
            case ENTRY_TYPE_UNKNOWN -> throw new IllegalArgumentException("entry " + index + " has an unknown type");
        };
    }

    /** Returns the size of the data of a JRaft entry for a record of client writes. */
    static int dataBytes(RecordHeader record) {
        return TIME_BYTES + record.length() - RecordHeader.BYTES;
    }

    /** Returns a JRaft entry with a {@link StandIn} for a record of client writes. */
    static com.alipay.sofa.jraft.entity.LogEntry standIn(RecordHeader record) {
        var raft = new com.alipay.sofa.jraft.entity.LogEntry(EntryType.ENTRY_TYPE_DATA);
        raft.setId(new LogId(record.index(), record.term()));
        raft.setData(new StandIn(0, dataBytes(record)).encode());
        return raft;
    }

    /** Converts our entry to a JRaft entry. */
    static com.alipay.sofa.jraft.entity.LogEntry toRaft(LogEntry entry)
            throws CorruptionException, UnsupportedVersionException {
        com.alipay.sofa.jraft.entity.LogEntry raft = new com.alipay.sofa.jraft.entity.LogEntry();
        raft.setId(new LogId(entry.index(), entry.term()));
        switch (entry.type()) {
            case WRITES -> {
                raft.setType(EntryType.ENTRY_TYPE_DATA);
                raft.setData(data(entry.timeMicros(), List.of(entry.payload())));
            }
            case NO_OP -> raft.setType(EntryType.ENTRY_TYPE_NO_OP);
            case CONFIGURATION -> {
                raft.setType(EntryType.ENTRY_TYPE_CONFIGURATION);
                Configurations.set(raft, RaftConfiguration.fromFrame(entry.payload()));
            }
            case TRUNCATION, RESET, SEAL, DURABLE ->
                throw new CorruptionException("the log", 0, "a record of type " + entry.type() + " has no index");
        }
        return raft;
    }
}
