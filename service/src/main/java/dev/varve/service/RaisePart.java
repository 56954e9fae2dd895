package dev.varve.service;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.storage.KeyRange;
import java.util.List;

/**
 * Makes all later writes of some ranges exceed a revision. A replica does that, since it knows whether the shard needs
 * a raise, and whether it still has the ranges. A child that is split off later inherits the revision.
 */
final class RaisePart extends ShardPart<Boolean> {

    private final long floor;

    RaisePart(ShardReads reads, Caller caller, ReadTerms terms, List<KeyRange> ranges, long floor) {
        super(reads, caller, terms, ranges);
        this.floor = floor;
    }

    @Override
    boolean needsRound() {
        return false;
    }

    @Override
    void begin(Reading reading) {
        reading.whenRaised(floor, () -> {
            reading.requireOwn(hull());
            reads.shards.router().answered(reading.store.revision());
            complete(true);
        });
    }

    @Override
    boolean ask(BodyWriter out) {
        ask(out, ReadCodec.RAISE).i64(floor);
        return true;
    }

    static RaisePart received(ShardReads reads, Caller caller, ReadTerms terms, BodyReader in) {
        return new RaisePart(reads, caller, terms, ranges(in), in.i64());
    }

    @Override
    void write(Boolean raised, BodyWriter out) {}

    @Override
    Boolean read(BodyReader in, int shard, String node) {
        return true;
    }
}
