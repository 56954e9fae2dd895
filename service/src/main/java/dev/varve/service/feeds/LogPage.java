package dev.varve.service.feeds;

import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.sharing.FairBudget;
import dev.varve.commands.sharing.Tenant;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.storage.KeyRange;
import dev.varve.storage.WriteVisitor;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Records of a shard's log, as another node sends them: {@code docs/formats/raft-messages.md}. That node keeps no state
 * for a reader, so the next page may come from any replica. The page stays encoded until it is read. Not thread-safe.
 */
final class LogPage implements LogReader {

    /** A page ends after this time, so that readers of rare changes share the threads fairly. */
    private static final long READ_NANOS_MAX = 20_000_000;

    /** A larger record needs reserved memory. So it can only be the first one of a page. */
    private static final int FREE_BYTES = 1 << 20;

    private static final int RECORD_BYTES = 40;
    private static final byte[] NOTHING = {};

    private static final int END = 0;
    private static final int PUT = 1;
    private static final int HEAD = 2;
    private static final int DELETE = 3;
    private static final int EXPIRE = 4;
    private static final int DELETE_RANGE = 5;
    private static final int MESSAGE = 6;
    private static final int SHARD_MESSAGE = 7;
    private static final int EVENT = 8;

    private final BodyReader in;
    private long position;
    private long part;
    private long commitRevision;
    private long settled;
    private long end = -1;
    private int neededBytes;
    private @Nullable Lineage moved;
    private boolean over;

    LogPage(byte[] bytes) {
        this.in = new BodyReader(bytes);
    }

    /**
     * Passes the next page of a log on. May wait for the disk.
     *
     * @return false, with nothing read, if the tenant lacks the memory for the first record
     */
    static boolean send(
            ShardLogs logs, Tenant tenant, LocalLog log, Interest interest, int bytesMax, Consumer<byte[]> out) {
        FairBudget memory = logs.largeRecords;
        long taken = Math.min(largeBytesAhead(log), memory.capacity());
        if (taken > 0 && !memory.tryTake(tenant, taken)) {
            return false;
        }
        try {
            out.accept(encode(log, interest, bytesMax, logs::nanos));
            return true;
        } finally {
            if (taken > 0) {
                memory.release(tenant, taken);
            }
        }
    }

    /** Returns the size of the next record if it needs reserved memory, and otherwise 0. */
    private static int largeBytesAhead(LocalLog log) {
        int bytes = log.hasMore() ? log.bytesAhead() : 0;
        return bytes > FREE_BYTES ? bytes : 0;
    }

    static byte[] encode(LocalLog log, Interest interest, int bytesMax, LongSupplier ticker) {
        BodyWriter out = new BodyWriter(256);
        Encoder encoder = new Encoder(interest);
        long begin = ticker.getAsLong();
        long bytes = 0;
        int neededBytes = 0;
        long position;
        long part;
        long settled;
        for (boolean first = true; ; first = false) {
            position = log.position();
            part = log.part();
            settled = log.settled();
            boolean ends = !first && (ticker.getAsLong() - begin > READ_NANOS_MAX || largeBytesAhead(log) > 0);
            if (ends || !log.next(encoder)) {
                break;
            }
            byte[] changes = encoder.take();
            if (changes.length == 0 && (part == 0 || log.part() != 0)) { // A reader needs the end of a large write.
                continue;
            } else if (bytes + RECORD_BYTES + changes.length > bytesMax) {
                neededBytes = RECORD_BYTES + changes.length;
                break;
            }
            bytes += RECORD_BYTES + changes.length;
            out.u8(1).i64(log.position()).i64(log.part()).i64(log.settled());
            out.i64(log.commitRevision()).longBytes(changes);
        }
        Lineage moved = neededBytes == 0 ? log.moved() : null;
        out.u8(0).i64(position).i64(part).i64(settled);
        out.i64(log.end()).i32(neededBytes).u8(moved == null ? 0 : 1);
        if (moved != null) {
            moved.write(out);
        }
        return out.bytes();
    }

    /** The end of the page counts as a record without changes. */
    @Override
    public boolean next(WriteVisitor visitor) {
        if (over) {
            return false;
        }
        over = in.u8() == 0;
        position = in.i64();
        part = in.i64();
        settled = in.i64();
        if (over) {
            end = in.i64();
            neededBytes = in.i32();
            moved = in.u8() == 0 ? null : Lineage.read(in);
        } else {
            commitRevision = in.i64();
            show(in.longBytes(), visitor);
        }
        return true;
    }

    private static void show(byte[] encoded, WriteVisitor visitor) {
        BodyReader changes = new BodyReader(encoded);
        for (int kind = changes.u8Or(END); kind != END; kind = changes.u8Or(END)) {
            byte[] key = changes.longBytes();
            byte[] value = changes.longBytes();
            switch (kind) {
                case PUT, HEAD -> visitor.put(key, kind == HEAD, () -> value);
                case DELETE, EXPIRE -> visitor.delete(key, kind == EXPIRE);
                case DELETE_RANGE -> visitor.deleteRange(range(key, value));
                case MESSAGE, SHARD_MESSAGE -> visitor.message(key, kind == SHARD_MESSAGE, () -> value);
                case EVENT -> visitor.event(key, () -> value);
                default -> throw new IllegalArgumentException("a page of a log has a change of the kind " + kind);
            }
        }
    }

    private static KeyRange range(byte[] start, byte[] end) {
        return new KeyRange(start.length == 0 ? null : start, end.length == 0 ? null : end);
    }

    /** Writes a range that is not empty. */
    static void write(BodyWriter out, KeyRange range) {
        out.longBytes(Descriptor.start(range)).longBytes(range.end() == null ? NOTHING : range.end());
    }

    static KeyRange readRange(BodyReader in) {
        return range(in.longBytes(), in.longBytes());
    }

    boolean isOver() {
        return over;
    }

    /** The size of the record that did not fit into the page, or 0. Known when the page is over. */
    int neededBytes() {
        return neededBytes;
    }

    @Override
    public long position() {
        return position;
    }

    @Override
    public long part() {
        return part;
    }

    @Override
    public long commitRevision() {
        return commitRevision;
    }

    @Override
    public long settled() {
        return settled;
    }

    @Override
    public long end() {
        return end;
    }

    @Override
    public @Nullable Lineage moved() {
        return moved;
    }

    /** Encodes the changes of one record that are of interest. */
    private static final class Encoder implements WriteVisitor {

        private final Interest interest;
        private final boolean wantsMessages;
        private @Nullable BodyWriter out;

        Encoder(Interest interest) {
            this.interest = interest;
            this.wantsMessages = interest.kind() == Interest.Kind.MESSAGES;
        }

        private BodyWriter begin(int kind) {
            out = out == null ? new BodyWriter(256) : out;
            return out.u8(kind);
        }

        byte[] take() {
            byte[] taken = out == null ? NOTHING : out.bytes();
            out = null;
            return taken;
        }

        @Override
        public void put(byte[] key, boolean isHead, Supplier<byte[]> value) {
            if (!wantsMessages && interest.has(key)) {
                byte[] sent = interest.kind() == Interest.Kind.CHANGES ? value.get() : NOTHING;
                begin(isHead ? HEAD : PUT).longBytes(key).longBytes(sent);
            }
        }

        @Override
        public void delete(byte[] key, boolean expired) {
            if (interest.has(key)) {
                begin(expired ? EXPIRE : DELETE).longBytes(key).longBytes(NOTHING);
            }
        }

        @Override
        public void listedDelete(byte[] key, boolean expired) {
            if (!wantsMessages) {
                delete(key, expired);
            }
        }

        @Override
        public void event(byte[] key, Supplier<byte[]> event) {
            if (wantsMessages && interest.has(key)) {
                begin(EVENT).longBytes(key).longBytes(event.get());
            }
        }

        @Override
        public void deleteRange(KeyRange range) {
            if (!wantsMessages) {
                write(begin(DELETE_RANGE), range);
            }
        }

        @Override
        public void message(byte[] channel, boolean sharded, Supplier<byte[]> message) {
            if (wantsMessages && interest.has(channel)) {
                begin(sharded ? SHARD_MESSAGE : MESSAGE).longBytes(channel).longBytes(message.get());
            }
        }
    }
}
