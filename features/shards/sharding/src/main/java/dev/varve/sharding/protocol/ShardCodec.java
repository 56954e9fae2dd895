package dev.varve.sharding.protocol;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.CommandCodec;
import dev.varve.replication.messages.MessageIds;
import dev.varve.sequencer.operations.UnchangedSince;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.Slice;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Encodes and decodes the message {@link MessageIds#SHARD_CALL}: {@code docs/formats/raft-messages.md}. */
public final class ShardCodec {

    private static final int LOCK = 1;
    private static final int EXTEND = 2;
    private static final int GET = 3;
    private static final int WALK = 4;
    private static final int SCAN = 5;
    private static final int RENEW = 6;
    private static final int CONFIRM = 7;
    private static final int UNLOCK = 8;
    private static final int PREPARE = 9;
    private static final int FINISH = 10;
    private static final int ASK = 11;
    private static final int RAISE = 12;
    private static final int PIECE = 13;
    private static final int CHECK = 14;

    private static final int LOCKED = 1;
    private static final int WAITING = 2;
    private static final int ENTRIES = 3;
    private static final int DONE = 4;
    private static final int BUSY = 5;
    private static final int LOST = 6;
    private static final int MOVED = 7;
    private static final int UNAVAILABLE = 8;
    private static final int FAILED = 9;

    private static final int ABSENT = 0;
    private static final int COLD = 1;
    private static final int PRESENT = 2;

    private static final int SMALL_BYTES = 64;

    // The fixed sizes of the messages that can have large values. A body of the right size is not copied.
    private static final int PREPARE_BYTES = 42;
    private static final int PIECE_BYTES = 49;
    private static final int ENTRIES_BYTES = 6;
    private static final int ITEM_BYTES = 31;

    private ShardCodec() {}

    // ---- Requests ----

    public static byte[] encode(ShardRequest request) {
        BodyWriter out = new BodyWriter(sizeOf(request));
        switch (request) {
            case ShardRequest.Lock lock -> {
                tenant(attempt(out.u8(LOCK), lock.attempt()), lock.tenant());
                out.list(lock.keys(), out::longBytes);
                out.list(lock.ranges(), out::range);
                out.flag(lock.waits());
                if (lock.throttleMillis() != 0) {
                    out.i32(lock.throttleMillis());
                }
            }
            case ShardRequest.Extend extend -> {
                lock(attempt(out.u8(EXTEND), extend.attempt()), extend.lock()).list(extend.keys(), out::longBytes);
                if (extend.micros() != 0) {
                    out.i64(extend.micros());
                }
            }
            case ShardRequest.Get get ->
                lock(attempt(out.u8(GET), get.attempt()), get.lock())
                        .flag(get.isRow())
                        .longBytes(get.key())
                        .i32(get.lengthMax());
            case ShardRequest.Walk walk -> {
                lock(attempt(out.u8(WALK), walk.attempt()), walk.lock());
                out.longBytes(walk.from())
                        .longBytes(walk.to())
                        .flag(walk.descending())
                        .i32(walk.itemsMax());
            }
            case ShardRequest.Scan scan -> {
                tenant(out.u8(SCAN), scan.tenant()).range(scan.range());
                out.flag(scan.descending()).i32(scan.itemsMax());
            }
            case ShardRequest.Check check ->
                lock(attempt(out.u8(CHECK), check.attempt()), check.lock())
                        .list(
                                check.questions(),
                                each -> out.range(each.range())
                                        .i64(each.revision())
                                        .flag(each.isAbsent()));
            case ShardRequest.Renew renew ->
                attempt(out.u8(RENEW), renew.attempt()).i32(renew.idleMillis());
            case ShardRequest.Confirm confirm -> {
                lock(attempt(out.u8(CONFIRM), confirm.attempt()), confirm.lock());
                if (confirm.liveMicros() != Long.MAX_VALUE) {
                    out.i64(confirm.liveMicros());
                }
            }
            case ShardRequest.Unlock unlock -> {
                LockId lock = unlock.lock();
                attempt(out.u8(UNLOCK), unlock.attempt()).flag(lock != null);
                if (lock != null) {
                    lock(out, lock);
                }
            }
            case ShardRequest.Prepare prepare -> {
                lock(attempt(out.u8(PREPARE), prepare.attempt()), prepare.lock());
                out.flag(prepare.slice().shrinks()).longBytes(prepare.slice().frames());
                boolean hasFields = prepare.liveMicros() != Long.MAX_VALUE;
                if (prepare.level() != 0 || hasFields) {
                    out.i32(prepare.level());
                }
                if (prepare.retired() != null) {
                    out.flag(true).longBytes(prepare.retired().encode());
                } else if (hasFields) {
                    out.flag(false).i64(prepare.liveMicros());
                }
            }
            case ShardRequest.Piece piece ->
                lock(attempt(out.u8(PIECE), piece.attempt()), piece.lock())
                        .i64(piece.number())
                        .longBytes(piece.rows().frames());
            case ShardRequest.Finish finish ->
                attempt(out.u8(FINISH), finish.attempt()).i64(finish.revision());
            case ShardRequest.Ask ask -> attempt(out.u8(ASK), ask.attempt());
            case ShardRequest.Raise raise -> out.u8(RAISE).i64(raise.floor());
        }
        return out.bytes();
    }

    private static int sizeOf(ShardRequest request) {
        return switch (request) {
            case ShardRequest.Prepare prepare ->
                PREPARE_BYTES
                        + prepare.slice().frames().length
                        + (prepare.liveMicros() != Long.MAX_VALUE
                                ? Integer.BYTES + 1 + Long.BYTES
                                : prepare.level() == 0 ? 0 : Integer.BYTES);
            case ShardRequest.Piece piece -> PIECE_BYTES + piece.rows().frames().length;
            default -> SMALL_BYTES;
        };
    }

    /** Decodes a request. Throws an {@link IllegalArgumentException} if the bytes are none. */
    public static ShardRequest decodeRequest(byte[] body) {
        BodyReader in = new BodyReader(body);
        int kind = in.u8();
        return switch (kind) {
            case LOCK ->
                new ShardRequest.Lock(
                        attempt(in), tenant(in), in.list(in::longBytes), in.list(in::range), in.flag(), in.i32Or(0));
            case EXTEND -> new ShardRequest.Extend(attempt(in), lock(in), in.list(in::longBytes), in.i64Or(0));
            case GET -> new ShardRequest.Get(attempt(in), lock(in), in.flag(), in.longBytes(), in.i32());
            case WALK ->
                new ShardRequest.Walk(attempt(in), lock(in), in.longBytes(), in.longBytes(), in.flag(), count(in));
            case SCAN -> new ShardRequest.Scan(tenant(in), in.range(), in.flag(), count(in));
            case CHECK ->
                new ShardRequest.Check(
                        attempt(in), lock(in), in.list(() -> new UnchangedSince(in.range(), in.i64(), in.flag())));
            case RENEW -> new ShardRequest.Renew(attempt(in), in.i32());
            case CONFIRM -> new ShardRequest.Confirm(attempt(in), lock(in), in.i64Or(Long.MAX_VALUE));
            case UNLOCK -> new ShardRequest.Unlock(attempt(in), in.flag() ? lock(in) : null);
            case PREPARE ->
                new ShardRequest.Prepare(
                        attempt(in),
                        lock(in),
                        slice(in.flag(), in),
                        in.i32Or(0),
                        in.u8Or(0) == 0 ? null : CommandCodec.descriptor(in),
                        in.i64Or(Long.MAX_VALUE));
            case PIECE -> new ShardRequest.Piece(attempt(in), lock(in), in.i64(), slice(false, in));
            case FINISH -> new ShardRequest.Finish(attempt(in), CommandCodec.revision(in));
            case ASK -> new ShardRequest.Ask(attempt(in));
            case RAISE -> new ShardRequest.Raise(CommandCodec.revision(in));
            default -> throw new IllegalArgumentException("unknown kind of request to a shard: " + kind);
        };
    }

    /** Encodes the request of {@link MessageIds#SHARD_SCAN}. */
    public static byte[] encode(CheckedScan request) {
        return attempt(new BodyWriter(2 * SMALL_BYTES), request.attempt())
                .i64(request.usersRevision())
                .longBytes(encode(request.scan()))
                .bytes();
    }

    /** Decodes such a request. Throws an {@link IllegalArgumentException} if the bytes are none. */
    public static CheckedScan decodeScan(byte[] body) {
        BodyReader in = new BodyReader(body);
        AttemptId attempt = attempt(in);
        long usersRevision = in.i64();
        if (decodeRequest(in.longBytes()) instanceof ShardRequest.Scan scan) {
            return new CheckedScan(attempt, usersRevision, scan);
        }
        throw new IllegalArgumentException("the request to a shard is no scan");
    }

    /** A prepared row whose frames are damaged could never be finished. */
    private static Slice slice(boolean shrinks, BodyReader in) {
        byte[] frames = in.longBytes();
        try {
            Slice.forEach(ByteBuffer.wrap(frames), _ -> {});
        } catch (StoreException e) {
            throw new IllegalArgumentException(e.getMessage(), e);
        }
        return new Slice(frames, shrinks);
    }

    // ---- Replies ----

    public static byte[] encode(ShardReply reply) {
        return write(reply).bytes();
    }

    /** Like {@link #encode(ShardReply)}, without a copy of large values. */
    public static BodyWriter write(ShardReply reply) {
        BodyWriter out = new BodyWriter(reply instanceof ShardReply.Entries entries ? sizeOf(entries) : SMALL_BYTES);
        switch (reply) {
            case ShardReply.Locked locked -> {
                lock(out.u8(LOCKED), locked.lock())
                        .longBytes(locked.descriptor().encode())
                        .i64(locked.revision())
                        .i32(locked.keys().size());
                for (Stored key : locked.keys()) {
                    stored(out, key);
                }
                out.longBytes(locked.indexed().toByteArray());
                if (locked.dueMicros() != Long.MAX_VALUE) {
                    out.i64(locked.timeMicros()).i64(locked.lostEnd()).i64(locked.dueMicros());
                } else if (locked.lostEnd() != 0) {
                    out.i64(locked.timeMicros()).i64(locked.lostEnd());
                } else if (locked.timeMicros() != 0) {
                    out.i64(locked.timeMicros());
                }
            }
            case ShardReply.Waiting waiting -> out.u8(WAITING).i32(waiting.idleMillis());
            case ShardReply.Entries entries -> {
                out.u8(ENTRIES).list(entries.items(), item -> stored(out.longBytes(item.key()), item.stored()));
                out.flag(entries.more());
            }
            case ShardReply.Done done -> out.u8(DONE).i64(done.revision());
            case ShardReply.Busy _ -> out.u8(BUSY);
            case ShardReply.Lost _ -> out.u8(LOST);
            case ShardReply.Moved moved ->
                out.u8(MOVED).longBytes(moved.descriptor().encode());
            case ShardReply.Unavailable unavailable -> out.u8(UNAVAILABLE).text(String.valueOf(unavailable.reason()));
            case ShardReply.Failed failed -> CommandCodec.failure(out.u8(FAILED), failed.failure());
        }
        return out;
    }

    private static int sizeOf(ShardReply.Entries entries) {
        int bytes = ENTRIES_BYTES;
        for (ShardReply.Item item : entries.items()) {
            byte[] value = item.stored().value();
            bytes += ITEM_BYTES + item.key().length + (value == null ? -Integer.BYTES : value.length);
        }
        return bytes;
    }

    /** Decodes the reply to a request. Throws an {@link IllegalArgumentException} if the bytes are none. */
    public static ShardReply decodeReply(byte[] body, ShardRequest request) {
        BodyReader in = new BodyReader(body);
        int kind = in.u8();
        return switch (kind) {
            case LOCKED ->
                new ShardReply.Locked(
                        lock(in),
                        CommandCodec.descriptor(in),
                        CommandCodec.revision(in),
                        lockedKeys(in, request),
                        BitSet.valueOf(in.longBytes()),
                        in.i64Or(0),
                        in.i64Or(0),
                        in.i64Or(Long.MAX_VALUE));
            case WAITING -> new ShardReply.Waiting(in.i32());
            case ENTRIES -> new ShardReply.Entries(in.list(() -> item(in)), in.flag());
            case DONE -> new ShardReply.Done(CommandCodec.revision(in));
            case BUSY -> new ShardReply.Busy();
            case LOST -> new ShardReply.Lost();
            case MOVED -> new ShardReply.Moved(CommandCodec.descriptor(in));
            case UNAVAILABLE -> new ShardReply.Unavailable(in.text());
            case FAILED -> new ShardReply.Failed(CommandCodec.failure(in));
            default -> throw new IllegalArgumentException("unknown kind of reply of a shard: " + kind);
        };
    }

    private static List<@Nullable Stored> lockedKeys(BodyReader in, ShardRequest request) {
        int asked = switch (request) {
            case ShardRequest.Lock lock -> lock.keys().size();
            case ShardRequest.Extend extend -> extend.keys().size();
            default -> throw new IllegalArgumentException("a reply has a lock that was not asked for");
        };
        if (count(in) != asked) {
            throw new IllegalArgumentException("a reply does not have the " + asked + " keys of its request");
        }
        List<@Nullable Stored> keys = new ArrayList<>(asked);
        while (keys.size() < asked) {
            keys.add(stored(in));
        }
        return keys;
    }

    private static ShardReply.Item item(BodyReader in) {
        byte[] key = in.longBytes();
        Stored stored = stored(in);
        if (stored == null) {
            throw new IllegalArgumentException("a reply lists an absent key");
        }
        return new ShardReply.Item(key, stored);
    }

    private static void stored(BodyWriter out, @Nullable Stored stored) {
        if (stored == null || stored.isCold()) {
            out.u8(stored == null ? ABSENT : COLD);
            return;
        }
        out.u8(PRESENT).i64(stored.revision()).i64(stored.deadlineMicros()).flag(stored.isHead());
        out.i32(stored.length()).optionalBytes(stored.value());
    }

    private static @Nullable Stored stored(BodyReader in) {
        int kind = in.u8();
        return switch (kind) {
            case ABSENT -> null;
            case COLD -> Stored.COLD;
            case PRESENT -> new Stored(CommandCodec.revision(in), in.i64(), in.flag(), count(in), in.optionalBytes());
            default -> throw new IllegalArgumentException("unknown state of a key: " + kind);
        };
    }

    // ---- Fields ----

    private static BodyWriter attempt(BodyWriter out, AttemptId attempt) {
        return out.i32(attempt.home()).i64(attempt.term()).i64(attempt.number());
    }

    private static AttemptId attempt(BodyReader in) {
        return new AttemptId(in.i32(), in.i64(), in.i64());
    }

    private static BodyWriter lock(BodyWriter out, LockId lock) {
        return out.i64(lock.term()).i64(lock.number());
    }

    private static LockId lock(BodyReader in) {
        return new LockId(in.i64(), in.i64());
    }

    private static BodyWriter tenant(BodyWriter out, Tenant tenant) {
        return out.text(tenant.user()).i64(tenant.connection());
    }

    private static Tenant tenant(BodyReader in) {
        return new Tenant(in.text(), in.i64());
    }

    private static int count(BodyReader in) {
        int count = in.i32();
        if (count < 0) {
            throw new IllegalArgumentException("a count in a message is " + count);
        }
        return count;
    }
}
