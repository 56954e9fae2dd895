package dev.varve.service;

import dev.varve.commands.shards.TwoRounds;
import dev.varve.commands.shards.TwoRounds.Mark;
import dev.varve.commands.shards.TwoRounds.Shown;
import dev.varve.commands.shards.TwoRounds.Wanted;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredKeys;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Round one of {@link TwoRounds}, for keys of one shard. Only round two decides whether its answer counts. */
final class ShowPart extends ShardPart<Shown> {

    /** The part waits for the prepared rows of so many keys. Round two would fail because of such a row. */
    private static final int AWAITED_KEYS_MAX = 16;

    private final List<Wanted> keys;

    /** The size of the values for which the node that asks has memory. */
    private final int bytesMax;

    ShowPart(ShardReads reads, Caller caller, ReadTerms terms, List<Wanted> keys, int bytesMax) {
        super(reads, caller, terms, around(keys.stream().map(Wanted::key).toList()));
        this.keys = keys;
        this.bytesMax = bytesMax;
    }

    @Override
    void begin(Reading reading) {
        Caller now = caller.current();
        keys.forEach(wanted -> now.require(Permission.READ, wanted.key()));
        reading.requireOwn(hull());
        reading.mark();
        List<KeyRange> prepared = keys.stream()
                .map(Wanted::key)
                .filter(reading::meetsPrepared)
                .limit(AWAITED_KEYS_MAX)
                .map(key -> KeyRange.closed(key, key))
                .toList();
        reading.afterPrepared(prepared, () -> show(reading));
    }

    private void show(Reading reading) {
        reading.requireTime();
        Runnable free = isSent() && bytesMax > FREE_BYTES ? reads.hold(caller.tenant(), 2L * bytesMax) : () -> {};
        try {
            Shown shown = shown(reading);
            reading.requireUsers();
            if (!reading.hasTime() && reading.mayBeOverdue(shown.mark().earliestMicros())) {
                reading.whenTimeIsLogged(() -> show(reading));
            } else {
                complete(shown);
            }
        } finally {
            free.run();
        }
    }

    private Shown shown(Reading reading) {
        try (Snapshot snapshot = reading.snapshot()) {
            StoredKeys stored = StoredKeys.of(snapshot);
            return reading.recentWrites()
                    .show(keys, bytesMax, snapshot.revision(), key -> stored.key(key.key(), key.lengthMax(), false));
        }
    }

    @Override
    boolean ask(BodyWriter out) {
        ReadCodec.list(
                out.u8(ReadCodec.SHOW), keys, key -> out.longBytes(key.key()).i32(key.lengthMax()));
        out.i32(bytesMax);
        return true;
    }

    static ShowPart received(ShardReads reads, Caller caller, ReadTerms terms, BodyReader in) {
        List<Wanted> keys = ReadCodec.list(in, () -> new Wanted(in.longBytes(), in.i32()));
        return new ShowPart(reads, caller, terms, keys, in.i32());
    }

    @Override
    void write(Shown shown, BodyWriter out) {
        ReadCodec.mark(out, shown.mark())
                .i64(shown.valueBytes())
                .i32(shown.keys().size());
        for (Stored key : shown.keys()) {
            ReadCodec.flag(out, key != null);
            if (key != null) {
                ReadCodec.stored(out, key);
            }
        }
    }

    @Override
    Shown read(BodyReader in, int shard, String node) {
        Mark mark = ReadCodec.mark(in);
        long valueBytes = in.i64();
        List<@Nullable Stored> found = new ArrayList<>();
        for (int left = in.i32(); left > 0; left--) {
            found.add(ReadCodec.flag(in) ? ReadCodec.stored(in) : null);
        }
        return new Shown(mark, valueBytes, found);
    }
}
