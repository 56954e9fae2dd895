package dev.varve.transfer.compare;

import dev.varve.client.WriteBatch;
import dev.varve.transfer.Meter;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.importer.Item;
import dev.varve.transfer.importer.Source;
import dev.varve.transfer.redis.RedisCluster;
import dev.varve.transfer.redis.RedisScope;
import dev.varve.transfer.summary.KeySummary;
import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The keys that Varve has within the scope of an import, and the source has not. It notes the keys of the import, finds
 * the others afterwards, and deletes exactly those that it has counted. For one thread.
 */
public final class Surplus implements AutoCloseable {

    private static final int EXAMPLES_MAX = 5;

    /** A batch of this size stays within the limits of the smallest server, also across shards. */
    private static final int BATCH_KEYS_MAX = 1000;

    private static final int BATCH_BYTES_MAX = 128 << 10;

    private final RedisScope scope;
    private final Comparison comparison;
    private final SortedSummaries found;
    private final List<byte[]> examples = new ArrayList<>();
    private final BitSet slots = new BitSet();

    /** Why the noted keys are not all keys of the source, or null. */
    private @Nullable TransferException failure;

    private long deleted;

    /** @param directory for temporary files */
    public Surplus(RedisScope scope, Path directory, InstantSource clock) {
        this.scope = scope;
        this.comparison = Comparison.ofNames(scope, directory, clock);
        this.found = new SortedSummaries(directory, SortedSummaries.RUN_BYTES);
    }

    /** Returns the items of a source, and notes each. A failure to note one is thrown only by {@link #find}. */
    public Source noting(Source source) {
        return new Source() {
            @Override
            public @Nullable Item next() throws IOException {
                Item item = source.next();
                try {
                    if (item != null && failure == null) {
                        comparison.add(item);
                    }
                } catch (TransferException e) {
                    failure = e;
                }
                return item;
            }

            @Override
            public String fingerprint() {
                return source.fingerprint();
            }

            @Override
            public long steps() {
                return source.steps();
            }

            @Override
            public void close() throws IOException {
                source.close();
            }
        };
    }

    /** Returns about how many keys were noted. */
    public long noted() {
        return comparison.endSource();
    }

    /**
     * Lists the keys of Varve, and returns how many were not noted.
     *
     * @param keys counts the noted keys
     */
    public long find(StoredKeys varve, Meter keys) {
        if (failure != null) {
            throw failure;
        }
        comparison.compare(varve, keys, difference -> {
            if (difference.kind() == Difference.Kind.SURPLUS) {
                found.add(KeySummary.of(difference.key()));
                slots.set(RedisCluster.slot(scope.name(difference.key())));
                if (examples.size() < EXAMPLES_MAX) {
                    examples.add(difference.key());
                }
            }
        });
        return found.count();
    }

    /** Returns the first keys that were found. */
    public List<byte[]> examples() {
        return List.copyOf(examples);
    }

    /** Returns the hash slots of the keys that were found. */
    public BitSet slots() {
        return (BitSet) slots.clone();
    }

    /** Deletes the keys that were found. */
    public void delete(StoredKeys varve, Meter keys) {
        while (found.peek() != null) {
            WriteBatch batch = new WriteBatch();
            int count = 0;
            for (long bytes = 0; count < BATCH_KEYS_MAX && bytes < BATCH_BYTES_MAX; count++) {
                KeySummary next = found.take();
                if (next == null) {
                    break;
                }
                batch.delete(next.key());
                bytes += next.key().length;
            }
            varve.write(batch);
            deleted += count;
            keys.step(count);
        }
    }

    /** Returns how many keys are deleted so far. */
    public long deleted() {
        return deleted;
    }

    @Override
    public void close() throws IOException {
        try (found) {
            comparison.close();
        }
    }
}
