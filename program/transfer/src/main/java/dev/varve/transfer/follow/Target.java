package dev.varve.transfer.follow;

import dev.varve.client.ConditionFailedException;
import dev.varve.client.Listed;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.client.WriteBatch;
import dev.varve.transfer.Outage;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;

/** The server into which a move goes. Requests are repeated while it is away. Thread-safe. */
record Target(VarveClient client, Port.Opener opener, Outage outage) {

    private static final int KEYS_AT_ONCE = 1000;

    /** Returns a connection for commands, which its caller closes. */
    Port port() {
        return new Port(opener, outage);
    }

    /** Writes a batch that does no harm twice. */
    void write(WriteBatch batch) {
        var _ = request(server -> server.write(batch));
    }

    /** Returns false if the conditions of a batch do not hold. An earlier attempt may have changed that. */
    boolean writeIf(WriteBatch batch) {
        try {
            write(batch);
            return true;
        } catch (ConditionFailedException e) {
            outage.answered();
            return false;
        }
    }

    long count(RangeQuery range) {
        return request(server -> server.count(range));
    }

    <T> T request(Function<VarveClient, T> request) {
        while (true) {
            try {
                T answer = request.apply(client);
                outage.answered();
                return answer;
            } catch (VarveException e) {
                outage.pauseOrThrow(e);
            }
        }
    }

    /** Passes on the keys of a range: with their items, unless it has only keys. Parts may come twice. */
    void scan(RangeQuery range, Consumer<Listed> each) {
        RangeQuery[] rest = {range};
        var _ = request(server -> {
            try (RangeReader reader =
                    range.keysOnly() ? server.entriesWithTypes(rest[0]) : server.entriesWithItems(rest[0])) {
                for (Listed listed = reader.nextListed(); listed != null; listed = reader.nextListed()) {
                    each.accept(listed);
                    if (reader.lastKey() != null && !Arrays.equals(reader.lastKey(), rest[0].after())) {
                        rest[0] = range.withAfter(reader.lastKey());
                        outage.answered();
                    }
                }
            }
            return true;
        });
    }

    /** Passes on those keys of a range that pass a test, in lists that fit into a batch. */
    void select(RangeQuery range, Predicate<byte[]> isSelected, Consumer<List<byte[]>> each) {
        List<byte[]> keys = new ArrayList<>();
        scan(range.withKeysOnly(), listed -> {
            if (isSelected.test(listed.key())) {
                keys.add(listed.key());
            }
            if (keys.size() >= KEYS_AT_ONCE) {
                each.accept(keys);
                keys.clear();
            }
        });
        if (!keys.isEmpty()) {
            each.accept(keys);
        }
    }
}
