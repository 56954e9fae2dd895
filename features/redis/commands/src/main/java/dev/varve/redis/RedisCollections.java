package dev.varve.redis;

import dev.varve.sequencer.operations.CollectionTypes;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.PartReader;
import dev.varve.sequencer.operations.Rows;
import java.util.List;

/** The types of Redis, as the core reads and writes them for HTTP. */
public enum RedisCollections implements CollectionTypes {
    TYPES;

    @Override
    public PartReader parts(byte[] key, Rows rows) {
        return ItemReader.whole(key, rows);
    }

    @Override
    public PageReader pages(byte[] key, Rows rows, boolean groups, boolean descending, long limit) {
        return groups
                ? ItemReader.groups(key, rows, descending, limit)
                : ItemReader.members(key, rows, descending, limit);
    }

    @Override
    public Operation writePart(
            byte[] key, KeyType type, boolean merges, boolean isFirst, Expiry expiry, List<List<byte[]>> items) {
        return merges
                ? new MergeItems(key, type, isFirst, expiry, items)
                : new PutItems(key, type, isFirst, expiry, items);
    }
}
