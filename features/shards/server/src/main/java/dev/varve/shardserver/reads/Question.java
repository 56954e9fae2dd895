package dev.varve.shardserver.reads;

import dev.varve.replication.messages.BodyWriter;
import dev.varve.sequencer.shards.Descriptor;

/** What a read asks of one replica of one shard: {@code docs/formats/shard-reads.md}. */
sealed interface Question permits KeyQuestion, ShardQuestion {

    /** Returns the key by which the question finds its shard. */
    byte[] homeKey();

    /** Returns whether the shard of the home key has all that the question names. */
    default boolean liesIn(Descriptor shard) {
        return true;
    }

    /** Writes the kind and the arguments for another node. Returns false if the question cannot be sent. */
    boolean write(BodyWriter out);
}
