package dev.varve.shardserver.reads;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Rpc;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.WrongShard;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ReadTerms;
import dev.varve.service.RevisionToken;
import dev.varve.service.ServiceException;
import dev.varve.sharding.protocol.TwoRounds.Mark;
import dev.varve.storage.Stored;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/** The messages for reads between nodes, and their common fields: {@code docs/formats/shard-reads.md}. */
final class ReadCodec {

    /** Values up to this size need no reserved memory, on either node. */
    static final int FREE_BYTES = 32 << 10;

    private static final Codec<byte[]> ANSWER = new Codec<>(
            body -> body,
            body -> {
                var _ = answer(body);
                return body;
            },
            failure -> failed(ServiceException.ofRead(failure)));

    /** A longer question might not fit into a message. */
    static final int QUESTION_BYTES_MAX = 4 << 20;

    /** A {@link Question}. It is encoded for each replica again, since it carries the time that is left. */
    static final Rpc<Supplier<byte[]>, byte[]> READ = Rpc.of(
                    MessageIds.SHARD_READ, Codec.<Supplier<byte[]>>of(Supplier::get, body -> () -> body), ANSWER)
            .repeatable()
            .retryingIf(failure -> failure instanceof ServiceException known && known.concernsReplica());

    /** A page of a {@link RemoteSnapshot}. */
    static final Rpc<byte[], byte[]> PAGE =
            Rpc.of(MessageIds.SHARD_PAGE, Codec.BYTES, ANSWER).repeatable();

    /** Renews or ends the lease of a snapshot. Any replica answers that at once, also if it knows no such lease. */
    static final Rpc<byte[], byte[]> LEASE = Rpc.of(MessageIds.SHARD_LEASE, Codec.BYTES, ANSWER);

    // ---- The kinds of questions ----

    static final int VALUE = 1;
    static final int OPERATIONS = 2;
    static final int ITEMS = 3;
    static final int SNAPSHOT = 4;
    static final int RAISE = 5;
    static final int COUNT = 6;
    static final int SPACE = 7;
    static final int ROUND_ONE = 8;
    static final int ROUND_TWO = 9;
    static final int SPREAD = 10;
    static final int COUNTED_SNAPSHOT = 11;
    static final int SNAPSHOT_COUNT = 12;
    static final int UNCHANGED_FROM_NOW = 13;
    static final int ARE_UNCHANGED = 14;
    static final int SNAPSHOT_TIME = 15;

    // ---- The kinds of answers ----

    private static final int DONE = 1;
    private static final int MOVED = 2;
    private static final int MEMORY = 3;
    private static final int FAILED = 4;

    private static final List<Consistency> CONSISTENCIES =
            List.of(Consistency.LINEARIZABLE, Consistency.LEASE, Consistency.STALE);

    /** Added to the consistency if the head ends with a least revision. */
    private static final int HAS_LEAST = 0x80;

    private static final int HEAD_BYTES = 128;

    /** @param grantedBytes the size of the values for which the sender has memory */
    record Head(Sender sender, ReadTerms terms, int grantedBytes) {}

    /**
     * The answer to a read that has succeeded.
     *
     * @param usersRevision the revision of the root whose users count for the result
     * @param revision the revision of the replica
     */
    record Answer(long usersRevision, long revision, BodyReader result) {}

    /** The cause of a failure that says: the values are larger than the sender has allowed. */
    private static final class NotGranted extends RuntimeException {
        private static final long serialVersionUID = 1L;

        private final long bytes;

        NotGranted(long bytes) {
            super(null, null, false, false);
            this.bytes = bytes;
        }
    }

    private ReadCodec() {}

    // ---- Questions ----

    /** Writes the beginning of a question. The kind of the read follows. */
    static BodyWriter head(Sender sender, ReadTerms terms, long nowNanos, int grantedBytes) {
        RevisionToken least = terms.least();
        BodyWriter out = new BodyWriter(HEAD_BYTES)
                .text(sender.user())
                .i64(sender.usersRevision())
                .i64(sender.secretId())
                .i64(sender.tenant().connection())
                .u8(CONSISTENCIES.indexOf(terms.consistency()) | (least == null ? 0 : HAS_LEAST))
                .i64(TimeUnit.NANOSECONDS.toMillis(terms.deadlineNanos() - nowNanos))
                .i32(grantedBytes);
        return least == null ? out : out.i64(least.incarnation()).i64(least.revision());
    }

    static Head head(BodyReader in, long nowNanos) {
        String user = in.text();
        long usersRevision = in.i64();
        long secretId = in.i64();
        long connection = in.i64();
        Sender sender = new Sender(
                user, usersRevision, secretId, connection == 0 ? Tenant.user(user) : Tenant.connection(connection));
        int demands = in.u8();
        Consistency consistency = CONSISTENCIES.get(demands & ~HAS_LEAST);
        long deadlineNanos = nowNanos + TimeUnit.MILLISECONDS.toNanos(in.i64());
        int grantedBytes = in.i32();
        RevisionToken least = (demands & HAS_LEAST) == 0 ? null : new RevisionToken(in.i64(), in.i64());
        return new Head(sender, new ReadTerms(consistency, least, null, deadlineNanos), grantedBytes);
    }

    // ---- Answers ----

    /** Writes the beginning of an answer. The result follows. */
    static BodyWriter done(long usersRevision, long revision, long resultBytes) {
        return new BodyWriter(Math.toIntExact(HEAD_BYTES + resultBytes))
                .u8(DONE)
                .i64(usersRevision)
                .i64(revision);
    }

    static byte[] failed(ServiceException failure) {
        BodyWriter out = new BodyWriter(HEAD_BYTES);
        Descriptor moved = failure.moved();
        if (moved != null) {
            out.u8(MOVED).longBytes(moved.encode());
        } else if (neededBytes(failure) > 0) {
            out.u8(MEMORY).i64(neededBytes(failure));
        } else {
            out.u8(FAILED).text(failure.kind().name());
            out.longBytes(String.valueOf(failure.getMessage()).getBytes(UTF_8));
        }
        return out.bytes();
    }

    /** @throws ServiceException if the read has failed */
    static Answer answer(byte[] body) {
        BodyReader in = new BodyReader(body);
        return switch (in.u8()) {
            case DONE -> new Answer(in.i64(), in.i64(), in);
            case MOVED -> throw ServiceException.of(WrongShard.failure(Descriptor.decode(in.longBytes())));
            case MEMORY -> throw notGranted(in.i64());
            case FAILED -> throw new ServiceException(kind(in.text()), new String(in.longBytes(), UTF_8));
            default -> throw new IllegalArgumentException("unknown kind of answer to a read");
        };
    }

    private static ServiceException.Kind kind(String name) {
        return Arrays.stream(ServiceException.Kind.values())
                .filter(kind -> kind.name().equals(name))
                .findAny()
                .orElse(ServiceException.Kind.READ_FAILED);
    }

    /** Returns the failure by which a node asks the sender of a read for more memory. */
    static ServiceException notGranted(long bytes) {
        return new ServiceException(
                ServiceException.Kind.TOO_LARGE, "the answer needs " + bytes + " bytes", new NotGranted(bytes));
    }

    /** Returns the size in such a failure, or 0 for any other failure. */
    static long neededBytes(ServiceException failure) {
        return failure.getCause() instanceof NotGranted needed ? needed.bytes : 0;
    }

    // ---- Fields ----

    static BodyWriter stored(BodyWriter out, Stored stored) {
        out.i64(stored.revision()).i64(stored.deadlineMicros()).flag(stored.isHead());
        return out.i32(stored.length()).optionalBytes(stored.value());
    }

    static Stored stored(BodyReader in) {
        return new Stored(in.i64(), in.i64(), in.flag(), in.i32(), in.optionalBytes());
    }

    static BodyWriter mark(BodyWriter out, Mark mark) {
        return out.i64(mark.replica()).i64(mark.revision()).i64(mark.earliestMicros());
    }

    static Mark mark(BodyReader in) {
        return new Mark(in.i64(), in.i64(), in.i64());
    }

    static KeyType type(BodyReader in) {
        KeyType type = KeyType.of(in.u8());
        if (type == null) {
            throw new IllegalArgumentException("unknown type of a key");
        }
        return type;
    }
}
