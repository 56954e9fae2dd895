package dev.varve.shardserver.reads;

import dev.varve.protocol.ShownKey;
import dev.varve.protocol.SpaceUsage;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.rpc.Empty;
import dev.varve.sequencer.Condition.Unchanged;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ReadTerms;
import dev.varve.service.counts.KeyCount;
import dev.varve.service.counts.KeySpread;
import dev.varve.service.keys.SpaceQuery;
import dev.varve.service.keys.UnchangedKeys;
import dev.varve.sharding.protocol.TwoRounds;
import dev.varve.sharding.protocol.TwoRounds.Mark;
import dev.varve.sharding.protocol.TwoRounds.Shown;
import dev.varve.sharding.protocol.TwoRounds.Wanted;
import dev.varve.shardserver.reads.ShardSnapshot.Use;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Stored;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * What a range, a scan, a count or a round asks of one shard. Each factory declares one kind: its arguments, its
 * {@linkplain ShardHandlers handler}, and the bytes of its result. This node's replica answers without bytes.
 *
 * @param hull the shard must have this range
 * @param <A> the result
 */
record ShardQuestion<A>(
        KeyRange hull,
        Consumer<BodyWriter> arguments,
        BiConsumer<RoutedReading, Consumer<A>> handler,
        BiConsumer<A, BodyWriter> writer,
        BiFunction<BodyReader, ShardQuestion.Origin, A> reader)
        implements Question {

    /** Stands for the revision of a lock if the read has none. */
    static final long UNLOCKED = -1;

    /** The replica that has answered. */
    record Origin(int shard, String node) {}

    /**
     * Opens a snapshot, which the receiver must close.
     *
     * @param locked the revision that the lock of the ranges has shown, or {@link #UNLOCKED}
     * @param floor the shard is raised to this revision first
     * @param passedMicros the time up to which deadlines have passed, which the lock has logged; 0 for the present one
     */
    static ShardQuestion<ShardSnapshot> snapshot(
            ShardReads reads,
            Tenant tenant,
            List<KeyRange> ranges,
            Use use,
            long locked,
            long floor,
            long passedMicros) {
        return new ShardQuestion<>(
                ShardReads.hull(ranges),
                out -> writeTime(
                        (use == Use.COUNT
                                        ? write(out, ReadCodec.COUNTED_SNAPSHOT, ranges)
                                        : write(out, ReadCodec.SNAPSHOT, ranges).flag(use == Use.SCAN))
                                .i64(locked)
                                .i64(floor),
                        passedMicros),
                (reading, done) -> ShardHandlers.snapshot(reading, ranges, use, locked, floor, passedMicros, done),
                (snapshot, out) -> snapshot.write(out, reads.others().lend(snapshot, tenant), reads.nanos()),
                (in, from) -> ShardSnapshot.read(
                        in, ranges, RemoteSnapshot.kept(reads, tenant, from, in.i64()), reads.nanos()));
    }

    /** Makes all later writes of some ranges exceed a revision. */
    static ShardQuestion<Empty> raise(List<KeyRange> ranges, long floor) {
        return new ShardQuestion<>(
                ShardReads.hull(ranges),
                out -> write(out, ReadCodec.RAISE, ranges).i64(floor),
                (reading, done) -> ShardHandlers.raise(reading, ranges, floor, done),
                (_, _) -> {},
                (_, _) -> Empty.EMPTY);
    }

    /** Counts the keys of some ranges, or estimates them if they are more than a few. */
    static ShardQuestion<KeyCount> estimate(List<KeyRange> ranges) {
        return counting(
                ShardReads.hull(ranges),
                out -> write(out, ReadCodec.COUNT, ranges),
                (reading, done) -> ShardHandlers.estimate(reading, ranges, done));
    }

    /** Waits for the count of a snapshot. Only the node that has lent the snapshot can answer. */
    static ShardQuestion<KeyCount> countOf(long lease) {
        return counting(
                KeyRange.all(),
                out -> out.u8(ReadCodec.SNAPSHOT_COUNT).i64(lease),
                (reading, done) -> reading.when(reading.reads.others().countOf(lease, reading.replica), done));
    }

    /** Asks the node that has lent a snapshot for {@link ShardSnapshot.Local#passedMicros}. */
    static ShardQuestion<Long> timeOf(long lease) {
        return new ShardQuestion<>(
                KeyRange.all(),
                out -> out.u8(ReadCodec.SNAPSHOT_TIME).i64(lease),
                (reading, done) -> reading.pool.run(reading.caller.tenant(), reading, () -> {
                    long micros = reading.reads.others().timeOf(lease, reading.replica);
                    return () -> done.accept(micros);
                }),
                (micros, out) -> out.i64(micros),
                (in, _) -> in.i64());
    }

    private static ShardQuestion<KeyCount> counting(
            KeyRange hull, Consumer<BodyWriter> arguments, BiConsumer<RoutedReading, Consumer<KeyCount>> handler) {
        return new ShardQuestion<>(
                hull,
                arguments,
                handler,
                (count, out) -> out.i64(count.keys()).i64(count.expires()),
                (in, _) -> new KeyCount(in.i64(), in.i64()));
    }

    static ShardQuestion<KeySpread> spread(List<KeyRange> ranges) {
        return new ShardQuestion<>(
                ShardReads.hull(ranges),
                out -> write(out, ReadCodec.SPREAD, ranges),
                (reading, done) -> ShardHandlers.spread(reading, ranges, done),
                (spread, out) -> out.list(
                        spread.stretches(), each -> out.longBytes(each.start()).i64(each.keys())),
                (in, _) -> new KeySpread(in.list(() -> new KeySpread.Stretch(in.longBytes(), in.i64()))));
    }

    static ShardQuestion<SpaceUsage> space(KeyRange range, SpaceQuery query) {
        return new ShardQuestion<>(
                range,
                out -> write(out, ReadCodec.SPACE, List.of(range))
                        .longBytes(query.prefix())
                        .longBytes(query.separator())
                        .i32(query.childrenMax()),
                (reading, done) -> ShardHandlers.space(reading, range, query, done),
                (usage, out) -> {
                    out.i64(usage.keys())
                            .i64(usage.bytes())
                            .flag(usage.estimated())
                            .flag(usage.complete());
                    out.i64(usage.omitted()).list(usage.children(), child -> {
                        out.longBytes(child.name().bytes()).flag(child.folder());
                        out.i64(child.keys()).i64(child.bytes()).flag(child.estimated());
                    });
                },
                (in, _) ->
                        new SpaceUsage(in.i64(), in.i64(), in.flag(), in.flag(), in.i64(), in.list(() -> child(in))));
    }

    private static SpaceUsage.Child child(BodyReader in) {
        return new SpaceUsage.Child(ShownKey.of(in.longBytes()), in.flag(), in.i64(), in.i64(), in.flag());
    }

    /**
     * Round one of {@link TwoRounds}.
     *
     * @param bytesMax the size of the values for which the node that asks has memory
     * @param isSent whether another node has sent the question
     */
    static ShardQuestion<Shown> roundOne(List<Wanted> keys, int bytesMax, boolean isSent) {
        KeyRange hull = around(keys.stream().map(Wanted::key).toList());
        return new ShardQuestion<>(
                hull,
                out -> out.u8(ReadCodec.ROUND_ONE)
                        .list(keys, key -> out.longBytes(key.key()).i32(key.lengthMax()))
                        .i32(bytesMax),
                (reading, done) -> ShardHandlers.roundOne(reading, hull, keys, bytesMax, isSent, done),
                (shown, out) -> {
                    ReadCodec.mark(out, shown.mark())
                            .i64(shown.valueBytes())
                            .i32(shown.keys().size());
                    for (Stored key : shown.keys()) {
                        var _ = key == null ? out.flag(false) : ReadCodec.stored(out.flag(true), key);
                    }
                    writeTime(out, shown.timeMicros());
                },
                (in, _) -> new Shown(
                        ReadCodec.mark(in),
                        in.i64(),
                        in.<@Nullable Stored>list(() -> in.flag() ? ReadCodec.stored(in) : null),
                        in.i64Or(0)));
    }

    /** Round two of {@link TwoRounds}. The result says whether the keys are unchanged. */
    static ShardQuestion<Boolean> roundTwo(List<byte[]> keys, Mark mark) {
        KeyRange hull = around(keys);
        return new ShardQuestion<>(
                hull,
                out -> ReadCodec.mark(out.u8(ReadCodec.ROUND_TWO).list(keys, out::longBytes), mark),
                (reading, done) -> ShardHandlers.roundTwo(reading, hull, keys, mark, done),
                (isUnchanged, out) -> out.flag(isUnchanged),
                (in, _) -> in.flag());
    }

    /** Returns the conditions of some keys, which are in order, with the present revision. */
    static ShardQuestion<List<Unchanged>> unchangedFromNow(List<Unchanged> keys) {
        return new ShardQuestion<>(
                ShardReads.hull(ShardedUnchanged.rangesOf(keys)),
                out -> out.u8(ReadCodec.UNCHANGED_FROM_NOW).list(keys, key -> out.longBytes(key.key())),
                (reading, done) -> ShardedUnchanged.answerFromNow(reading, keys, done),
                (conditions, out) -> out.i64(conditions.getFirst().revision()),
                (in, _) -> UnchangedKeys.since(UnchangedKeys.keysOf(keys), in.i64()));
    }

    /** Returns whether the conditions of some keys hold, which are in order. */
    static ShardQuestion<Boolean> areUnchanged(List<Unchanged> keys) {
        return new ShardQuestion<>(
                ShardReads.hull(ShardedUnchanged.rangesOf(keys)),
                out -> out.u8(ReadCodec.ARE_UNCHANGED)
                        .list(keys, key -> out.longBytes(key.key()).i64(key.revision())),
                (reading, done) -> ShardedUnchanged.answerCheck(reading, keys, done),
                (hold, out) -> out.flag(hold),
                (in, _) -> in.flag());
    }

    /** Reads the arguments that another node has sent. Returns null for an unknown kind. */
    static @Nullable ShardQuestion<?> read(int kind, BodyReader in, ShardReads reads, Tenant tenant, ReadTerms terms) {
        return switch (kind) {
            case ReadCodec.SNAPSHOT ->
                snapshot(
                        reads,
                        tenant,
                        in.list(in::range),
                        in.flag() ? Use.SCAN : Use.READ,
                        in.i64(),
                        in.i64(),
                        in.i64Or(0));
            case ReadCodec.COUNTED_SNAPSHOT ->
                snapshot(reads, tenant, in.list(in::range), Use.COUNT, in.i64(), in.i64(), in.i64Or(0));
            case ReadCodec.SNAPSHOT_COUNT -> countOf(in.i64());
            case ReadCodec.SNAPSHOT_TIME -> timeOf(in.i64());
            case ReadCodec.RAISE -> raise(in.list(in::range), in.i64());
            case ReadCodec.COUNT -> estimate(in.list(in::range));
            case ReadCodec.SPREAD -> spread(in.list(in::range));
            case ReadCodec.SPACE -> {
                long endNanos = terms.deadlineNanos() - ShardedSpace.ANSWER_NANOS;
                yield space(
                        in.list(in::range).getFirst(),
                        new SpaceQuery(in.longBytes(), in.longBytes(), in.i32(), endNanos, () -> false));
            }
            case ReadCodec.ROUND_ONE -> roundOne(in.list(() -> new Wanted(in.longBytes(), in.i32())), in.i32(), true);
            case ReadCodec.ROUND_TWO -> roundTwo(in.list(in::longBytes), ReadCodec.mark(in));
            case ReadCodec.UNCHANGED_FROM_NOW -> unchangedFromNow(UnchangedKeys.since(in.list(in::longBytes), 0));
            case ReadCodec.ARE_UNCHANGED -> areUnchanged(in.list(() -> Unchanged.of(in.longBytes(), in.i64())));
            default -> null;
        };
    }

    /** Writes an optional time at the end of a message. */
    private static void writeTime(BodyWriter out, long micros) {
        if (micros != 0) {
            out.i64(micros);
        }
    }

    private static BodyWriter write(BodyWriter out, int kind, List<KeyRange> ranges) {
        return out.u8(kind).list(ranges, out::range);
    }

    @Override
    public boolean write(BodyWriter out) {
        arguments.accept(out);
        return true;
    }

    private static KeyRange around(List<byte[]> keys) {
        return KeyRange.closed(
                Collections.min(keys, Arrays::compareUnsigned), Collections.max(keys, Arrays::compareUnsigned));
    }

    @Override
    public byte[] homeKey() {
        return Descriptor.start(hull);
    }

    @Override
    public boolean liesIn(Descriptor shard) {
        return shard.has(hull);
    }
}
