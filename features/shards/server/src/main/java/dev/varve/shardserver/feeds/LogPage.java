package dev.varve.shardserver.feeds;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.service.feeds.FeedRpc;
import dev.varve.service.feeds.Interest;
import dev.varve.storage.KeyRange;
import dev.varve.storage.WriteVisitor;
import dev.varve.storage.format.ScopedChannel;
import dev.varve.storage.memory.LazyBytes;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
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

    /** Larger changes of a record become pieces of the page without a copy. */
    private static final int COPIED_BYTES_MAX = 64 << 10;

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
    private static final int SCOPED_MESSAGE = 9;

    private final BodyReader in;
    private long position;
    private long part;
    private long commitRevision;
    private long settled;
    private long end = -1;
    private int neededBytes;
    private @Nullable Lineage moved;
    private boolean over;

    /** The changes of the present record, until a visitor has seen all of them. */
    private @Nullable ByteBuffer unshown;

    /** A value in a page. */
    private record Value(ByteBuffer bytes) implements LazyBytes {

        @Override
        public int length() {
            return bytes.remaining();
        }

        @Override
        public byte[] get() {
            byte[] copy = new byte[length()];
            bytes.get(0, copy);
            return copy;
        }
    }

    /** @param pieces only a page from this node has more than one */
    LogPage(List<ByteBuffer> pieces) {
        ByteBuffer bytes = pieces.size() == 1 ? pieces.getFirst() : ByteBuffer.wrap(FeedRpc.join(NOTHING, pieces));
        this.in = new BodyReader(bytes);
    }

    /** Returns the next page of a log. It loads no value that does not fit. May wait for the disk. */
    static List<ByteBuffer> encode(LocalLog log, Interest interest, int bytesMax, LongSupplier ticker) {
        List<ByteBuffer> pieces = new ArrayList<>();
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
            encoder.beginRecord(bytesMax - bytes - RECORD_BYTES);
            if ((!first && ticker.getAsLong() - begin > READ_NANOS_MAX) || !log.next(encoder)) {
                break;
            }
            int length = encoder.sizeBytes;
            if (length == 0 && (part == 0 || log.part() != 0)) { // A reader needs the end of a large write.
                continue;
            } else if (bytes + RECORD_BYTES + length > bytesMax) {
                neededBytes = RECORD_BYTES + length;
                break;
            }
            bytes += RECORD_BYTES + length;
            out.u8(1).i64(log.position()).i64(log.part()).i64(log.settled());
            out.i64(log.commitRevision());
            BodyWriter changes = encoder.out;
            if (changes != null && length > COPIED_BYTES_MAX) {
                pieces.addAll(out.i32(length).pieces());
                pieces.addAll(changes.pieces());
                out = new BodyWriter(256);
            } else {
                out.longBytes(changes == null ? NOTHING : changes.bytes());
            }
        }
        Lineage moved = neededBytes == 0 ? log.moved() : null;
        out.u8(0).i64(position).i64(part).i64(settled);
        out.i64(log.end()).i32(neededBytes).u8(moved == null ? 0 : 1);
        if (moved != null) {
            moved.write(out);
        }
        pieces.addAll(out.pieces());
        return pieces;
    }

    /** The end of the page counts as a record without changes. If the visitor throws, its record comes again. */
    @Override
    public boolean next(WriteVisitor visitor) {
        if (over) {
            return false;
        } else if (unshown == null) {
            readRecord();
        }
        if (unshown != null) {
            show(unshown, visitor);
            unshown = null;
        }
        return true;
    }

    private void readRecord() {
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
            unshown = in.longSlice();
        }
    }

    private static void show(ByteBuffer encoded, WriteVisitor visitor) {
        BodyReader changes = new BodyReader(encoded);
        for (int kind = changes.u8Or(END); kind != END; kind = changes.u8Or(END)) {
            byte[] key = changes.longBytes();
            Value value = new Value(changes.longSlice());
            switch (kind) {
                case PUT, HEAD -> visitor.put(key, kind == HEAD, value);
                case DELETE, EXPIRE -> visitor.delete(key, kind == EXPIRE);
                case DELETE_RANGE -> visitor.deleteRange(range(key, value.get()));
                case MESSAGE, SHARD_MESSAGE ->
                    visitor.message(key, kind == SHARD_MESSAGE, ScopedChannel.UNSCOPED, value);
                case SCOPED_MESSAGE ->
                    visitor.message(
                            ScopedChannel.channel(key), ScopedChannel.isSharded(key), ScopedChannel.scope(key), value);
                case EVENT -> visitor.event(key, value);
                default -> throw new IllegalArgumentException("a page of a log has a change of the kind " + kind);
            }
        }
    }

    private static KeyRange range(byte[] start, byte[] end) {
        return new KeyRange(start.length == 0 ? null : start, end.length == 0 ? null : end);
    }

    /** Writes a range that is not empty. */
    static void write(BodyWriter out, KeyRange range) {
        out.longBytes(Descriptor.start(range)).longBytes(endOf(range));
    }

    private static byte[] endOf(KeyRange range) {
        return range.end() == null ? NOTHING : range.end();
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

    /** Encodes the changes of one record that are of interest. Beyond its room, it only adds up their size. */
    private static final class Encoder implements WriteVisitor {

        private static final int CHANGE_BYTES = 1 + 2 * Integer.BYTES;

        private final Interest interest;
        private final boolean wantsMessages;
        private @Nullable BodyWriter out;
        private long roomBytes;
        private int sizeBytes;

        Encoder(Interest interest) {
            this.interest = interest;
            this.wantsMessages = interest.kind() == Interest.Kind.MESSAGES;
        }

        void beginRecord(long room) {
            out = null;
            roomBytes = room;
            sizeBytes = 0;
        }

        private void add(int kind, byte[] key, Supplier<byte[]> value) {
            sizeBytes += CHANGE_BYTES + key.length + LazyBytes.lengthOf(value);
            if (sizeBytes <= roomBytes) {
                out = out == null ? new BodyWriter(256) : out;
                out.u8(kind).longBytes(key).longBytes(value.get());
            }
        }

        @Override
        public void put(byte[] key, boolean isHead, Supplier<byte[]> value) {
            if (!wantsMessages && interest.has(key)) {
                add(isHead ? HEAD : PUT, key, interest.kind() == Interest.Kind.CHANGES ? value : () -> NOTHING);
            }
        }

        @Override
        public void delete(byte[] key, boolean expired) {
            if (interest.has(key)) {
                add(expired ? EXPIRE : DELETE, key, () -> NOTHING);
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
                add(EVENT, key, event);
            }
        }

        @Override
        public void deleteRange(KeyRange range) {
            if (!wantsMessages) {
                add(DELETE_RANGE, Descriptor.start(range), () -> endOf(range));
            }
        }

        @Override
        public void message(byte[] channel, boolean sharded, int scope, Supplier<byte[]> message) {
            if (!wantsMessages || !interest.has(channel)) {
                return;
            } else if (scope == ScopedChannel.UNSCOPED) {
                add(sharded ? SHARD_MESSAGE : MESSAGE, channel, message);
            } else {
                add(SCOPED_MESSAGE, ScopedChannel.key(channel, sharded, scope), message);
            }
        }
    }
}
