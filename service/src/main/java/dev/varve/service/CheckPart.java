package dev.varve.service;

import dev.varve.commands.shards.TwoRounds;
import dev.varve.commands.shards.TwoRounds.Mark;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.storage.Store;
import java.util.List;

/** Round two of {@link TwoRounds}, for the keys of a {@link ShowPart}. The result says whether they are unchanged. */
final class CheckPart extends ShardPart<Boolean> {

    private final List<byte[]> keys;
    private final Mark mark;

    CheckPart(ShardReads reads, Caller caller, ReadTerms terms, List<byte[]> keys, Mark mark) {
        super(reads, caller, terms, around(keys));
        this.keys = keys;
        this.mark = mark;
    }

    @Override
    void begin(Reading reading) {
        reading.requireOwn(hull());
        Store store = reading.store;
        boolean isUnchanged = reading.recentWrites()
                .isUnchanged(keys, mark, store.reader().newest(), store.revision(), reading.latestMicros());
        reading.requireUsers();
        complete(isUnchanged);
    }

    @Override
    boolean ask(BodyWriter out) {
        ReadCodec.mark(ReadCodec.list(out.u8(ReadCodec.CHECK), keys, out::longBytes), mark);
        return true;
    }

    static CheckPart received(ShardReads reads, Caller caller, ReadTerms terms, BodyReader in) {
        return new CheckPart(reads, caller, terms, ReadCodec.list(in, in::longBytes), ReadCodec.mark(in));
    }

    @Override
    void write(Boolean isUnchanged, BodyWriter out) {
        ReadCodec.flag(out, isUnchanged);
    }

    @Override
    Boolean read(BodyReader in, int shard, String node) {
        return ReadCodec.flag(in);
    }
}
