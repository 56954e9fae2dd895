package dev.varve.replication.raft;

import com.alipay.sofa.jraft.entity.EnumOutter.EntryType;
import com.alipay.sofa.jraft.entity.LogEntry;
import com.alipay.sofa.jraft.entity.LogId;
import java.nio.ByteBuffer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * An entry that is read only when more than its index and term is needed. JRaft learns terms only by asking for
 * entries. It asks for the last one at each heartbeat, and holds its locks meanwhile. If it cannot learn a term, it
 * throws with a lock held, and the node cannot even be stopped. So only the other properties may be slow, or throw.
 *
 * <p>Not for configurations. For one thread.
 */
final class LazyEntry extends LogEntry {

    /** The term of an unreadable entry. No real entry has it, so no follower takes its log for identical. */
    static final long UNKNOWN_TERM = -1;

    private final Supplier<@Nullable LogEntry> reader;
    private @Nullable LogEntry read;

    LazyEntry(long index, long term, Supplier<@Nullable LogEntry> reader) {
        this.reader = reader;
        setId(new LogId(index, term));
    }

    private LogEntry read() {
        if (read == null) {
            read = reader.get();
        }
        if (read == null || !read.getId().equals(getId())) {
            throw new IllegalStateException("entry " + getId().getIndex() + " has left the log");
        }
        return read;
    }

    @Override
    public EntryType getType() {
        return read().getType();
    }

    @Override
    public ByteBuffer getData() {
        return read().getData();
    }
}
