package dev.varve.sequencer;

import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.users.User;
import dev.varve.storage.KeyRange;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The row that remembers an answered request. It is in the system keyspace, and the same client write contains the row
 * and the effects of the request, so both exist or neither. The row's revision is that of the write.
 * {@code docs/formats/requests.md} describes the format.
 *
 * <p>Rows belong to generations of {@value #GENERATION_MICROS} microseconds of log time each. A lookup searches the
 * current generation and the one before, so a request is remembered for one to two generations. The first write of a
 * generation also deletes all rows that lookups no longer search, with a single range tombstone.
 *
 * @param generation the generation of the row
 * @param key the key of the row
 * @param value the value of the row
 * @param forgets the write deletes all rows of generations before this one; -1 to delete none
 * @param slot the client slot of the request, or null
 * @param former the key of the slot's previous row, which the write deletes, or null
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public record RequestRecord(
        long generation,
        byte[] key,
        byte[] value,
        long forgets,
        @Nullable ClientSlot slot,
        byte @Nullable [] former) implements SystemRows {

    /** Length of a generation: one hour. */
    public static final long GENERATION_MICROS = 3_600_000_000L;

    private static final byte TABLE = 1;
    /** The name follows the table, the generation and the origin. */
    private static final int NAME_OFFSET = 1 + Integer.BYTES + 1;

    private static final byte[] NOTHING = {};
    private static final byte COMMITTED = 1;
    private static final byte REFUSED = 2;
    private static final byte COUNTED = 3;
    private static final byte REPLIED = 4;

    /** A row remembers results up to this size. */
    static final int RESULT_BYTES_MAX = 1 << 20;

    /** The same while the disk is full, when rows use the reserve for deletes. */
    static final int RESULT_BYTES_WITHOUT_SPACE_MAX = 256;

    private static final int RESULT_HEAD_BYTES = 1 + Long.BYTES + Integer.BYTES;

    /** A row has no room for more counters. */
    static final int COUNTERS_MAX = 255;

    /**
     * The remembered outcome of a request.
     *
     * @param mark the mark of the request
     * @param failedCondition the index of the condition that did not hold, or -1 if the write was committed
     * @param currentRevision the revision that the answer gave for the key of that condition
     * @param counters the counters of the answer; none if there were more than {@value #COUNTERS_MAX}
     * @param results the results of encoded operations; none if they were too large
     */
    record Earlier(byte[] mark, int failedCondition, long currentRevision, long[] counters, List<Result> results) {}

    /** Returns the generation of a point in log time. */
    public static long generation(long timeMicros) {
        return timeMicros / GENERATION_MICROS;
    }

    /** Returns the key of a request's row. */
    static byte[] key(RequestId id, long generation) {
        return key(id.origin(), id.name(), generation);
    }

    /**
     * Returns the key of the row for a request name. For a prefix of names, returns the common prefix of their keys.
     */
    static byte[] key(RequestId.Origin origin, byte[] name, long generation) {
        return ByteBuffer.allocate(NAME_OFFSET + name.length)
                .put(TABLE)
                .putInt((int) generation)
                .put((byte) origin.number())
                .put(name)
                .array();
    }

    /** Returns whether a key of the system keyspace is that of such a row. */
    public static boolean isRow(byte[] key) {
        return key.length >= NAME_OFFSET && key[0] == TABLE;
    }

    /** Returns the keys of the generations that lookups search at a time, and of all later ones. */
    public static KeyRange liveRows(long timeMicros) {
        return new KeyRange(bound(Math.max(0, generation(timeMicros) - 1), 0), new byte[] {TABLE + 1});
    }

    /** Returns the key that a row would have in another generation. */
    public static byte[] movedTo(byte[] key, long generation) {
        return ByteBuffer.wrap(key.clone()).putInt(1, (int) generation).array();
    }

    /** Returns who has chosen the name in the key of a row. */
    static RequestId.@Nullable Origin origin(byte[] key) {
        return RequestId.Origin.of(key[NAME_OFFSET - 1]);
    }

    /** Returns whether a value replaces another one of the same row. Only a node's higher number does. */
    public static boolean replaces(byte[] key, byte[] value, byte[] existing) {
        return origin(key) == RequestId.Origin.NODE
                && Arrays.compareUnsigned(decode(value).mark, decode(existing).mark) > 0;
    }

    /** Returns the request name in the key of a row. */
    static byte[] name(byte[] key) {
        return Arrays.copyOfRange(key, NAME_OFFSET, key.length);
    }

    /** Returns the user in the key of a client's row; see {@link RequestId#ofClient}. */
    static String user(byte[] key) {
        for (int i = NAME_OFFSET; i < key.length; i++) {
            if (key[i] == RequestId.USER_END) {
                return new String(key, NAME_OFFSET, i - NAME_OFFSET, StandardCharsets.US_ASCII);
            }
        }
        return User.ANONYMOUS;
    }

    /** Returns whether the slot's previous row belongs to another generation. */
    boolean movesUp() {
        return former != null && !Arrays.equals(former, 0, NAME_OFFSET, key, 0, NAME_OFFSET);
    }

    /** Returns the lower bound of the rows of a generation and origin. */
    static byte[] bound(long generation, int origin) {
        return ByteBuffer.allocate(1 + Integer.BYTES + 1)
                .put(TABLE)
                .putInt((int) generation)
                .put((byte) origin)
                .array();
    }

    /** Creates the row of a request whose write is committed. */
    static RequestRecord committed(RequestId id, long generation, long forgets) {
        byte[] value = ByteBuffer.allocate(1 + id.mark().length)
                .put(COMMITTED)
                .put(id.mark())
                .array();
        return new RequestRecord(generation, key(id, generation), value, forgets, ClientSlot.of(id), null);
    }

    /** Returns the row for the case that a condition of the request did not hold. */
    RequestRecord refused(RequestId id, int failedCondition, long currentRevision) {
        byte[] refusal = ByteBuffer.allocate(1 + Short.BYTES + Long.BYTES + id.mark().length)
                .put(REFUSED)
                .putShort((short) failedCondition)
                .putLong(currentRevision)
                .put(id.mark())
                .array();
        return new RequestRecord(generation, key, refusal, forgets, slot, former);
    }

    /** Returns the row for an answer with counters. If there are too many for a row, it remembers none. */
    RequestRecord counting(RequestId id, long[] counters) {
        if (counters.length == 0 || counters.length > COUNTERS_MAX) {
            return this;
        }
        ByteBuffer counted = ByteBuffer.allocate(2 + counters.length * Long.BYTES + id.mark().length)
                .put(COUNTED)
                .put((byte) counters.length);
        for (long counter : counters) {
            counted.putLong(counter);
        }
        return new RequestRecord(generation, key, counted.put(id.mark()).array(), forgets, slot, former);
    }

    /** Returns the row for an answer with results. If their values have more than so many bytes, it remembers none. */
    RequestRecord replying(RequestId id, List<Result> results, int bytesMax) {
        long bytes = 0;
        for (Result result : results) {
            bytes += result.value() == null ? 0 : result.value().length;
        }
        if (Math.max(bytes, results.size()) > bytesMax) {
            return this;
        }
        ByteBuffer row = ByteBuffer.allocate(
                        1 + Integer.BYTES + RESULT_HEAD_BYTES * results.size() + (int) bytes + id.mark().length)
                .put(REPLIED)
                .putInt(results.size());
        for (Result result : results) {
            Result.Failure failure = result.failure();
            byte[] reply = result.value();
            row.put((byte) (failure == null ? 0 : failure.number()))
                    .putLong(result.number())
                    .putInt(reply == null ? -1 : reply.length)
                    .put(reply == null ? NOTHING : reply);
        }
        return new RequestRecord(generation, key, row.put(id.mark()).array(), forgets, slot, former);
    }

    /** Returns this row, replacing the given row of the slot. */
    RequestRecord replacing(byte @Nullable [] row) {
        return new RequestRecord(generation, key, value, forgets, slot, row);
    }

    @Override
    @SuppressWarnings("exports") // FrameEncoder is exported only to some modules.
    public FrameEncoder addTo(FrameEncoder frames) {
        if (forgets >= 0) {
            frames.add(FrameKind.RANGE_DELETE, frames.frames() == 0, Frames.SYSTEM, bound(0, 0), bound(forgets, 0));
        }
        if (former != null) {
            frames.add(FrameKind.DELETE, frames.frames() == 0, Frames.SYSTEM, former, NOTHING);
        }
        return frames.add(FrameKind.PUT, frames.frames() == 0, Frames.SYSTEM, key, value);
    }

    /**
     * Decodes the value of a row.
     *
     * @throws IllegalStateException if the value is not that of a row
     */
    static Earlier decode(byte[] value) {
        try {
            ByteBuffer in = ByteBuffer.wrap(value);
            byte form = in.get();
            int failed = form == REFUSED ? Short.toUnsignedInt(in.getShort()) : -1;
            long revision = form == REFUSED ? in.getLong() : 0;
            long[] counters = new long[form == COUNTED ? Byte.toUnsignedInt(in.get()) : 0];
            for (int i = 0; i < counters.length; i++) {
                counters[i] = in.getLong();
            }
            List<Result> results = form == REPLIED ? results(in) : List.of();
            if (form >= COMMITTED && form <= REPLIED) {
                byte[] mark = Arrays.copyOfRange(value, in.position(), value.length);
                return new Earlier(mark, failed, revision, counters, results);
            }
        } catch (BufferUnderflowException e) {
            throw unreadable(e);
        }
        throw unreadable(null);
    }

    private static List<Result> results(ByteBuffer in) {
        List<Result> results = new ArrayList<>();
        for (int left = in.getInt(); left > 0; left--) {
            Result.Failure failure = Result.Failure.of(in.get());
            long number = in.getLong();
            int length = in.getInt();
            byte[] reply = length < 0 ? null : new byte[length];
            in.get(reply == null ? NOTHING : reply);
            results.add(new Result(failure, number, reply));
        }
        return results;
    }

    private static IllegalStateException unreadable(@Nullable Throwable cause) {
        return new IllegalStateException("cannot decode the row of a remembered request", cause);
    }
}
