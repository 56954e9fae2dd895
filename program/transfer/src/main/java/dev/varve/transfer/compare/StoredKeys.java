package dev.varve.transfer.compare;

import dev.varve.client.CollectionInfo;
import dev.varve.client.CollectionPart;
import dev.varve.client.Entry;
import dev.varve.client.Listed;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.RefusedException;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.client.WriteBatch;
import dev.varve.transfer.Outage;
import dev.varve.transfer.summary.KeySummary;
import dev.varve.transfer.summary.Summarizer;
import java.time.InstantSource;
import java.util.function.Consumer;
import java.util.function.LongUnaryOperator;
import org.jspecify.annotations.Nullable;

/** The side of Varve in a comparison. Its requests outlast an outage of the server. For one thread. */
public final class StoredKeys {

    private static final int FORBIDDEN = 403;

    private final VarveClient client;
    private final Outage outage;
    private final InstantSource clock;
    private final LongUnaryOperator realDeadline;
    private boolean isRestricted;

    /** The last key that {@link #read} has passed on. */
    private byte @Nullable [] lastKey;

    public StoredKeys(VarveClient client, Outage outage, InstantSource clock) {
        this(client, outage, clock, LongUnaryOperator.identity());
    }

    /** @param realDeadline converts a stored deadline into the one that is compared, in milliseconds since 1970 */
    public StoredKeys(VarveClient client, Outage outage, InstantSource clock, LongUnaryOperator realDeadline) {
        this.realDeadline = realDeadline;
        this.client = client;
        this.outage = outage;
        this.clock = clock;
    }

    /** Whether the user may not read all keys of a range. The others were left out then. */
    public boolean isRestricted() {
        return isRestricted;
    }

    /** Returns whether one of the ranges has a key. A range that the user may not read counts as empty. */
    public boolean hasAny(Iterable<RangeQuery> ranges) {
        for (RangeQuery range : ranges) {
            try {
                read(range.withKeysOnly().withLimit(1), _ -> {});
            } catch (RefusedException e) {
                if (e.status() != FORBIDDEN) {
                    throw e;
                }
            }
            if (lastKey != null) {
                return true;
            }
        }
        return false;
    }

    /** Passes on each key of a range once, in order. */
    void read(RangeQuery range, Consumer<KeySummary> summaries) {
        lastKey = null;
        Consumer<KeySummary> noting = summary -> {
            outage.answered();
            lastKey = summary.key();
            summaries.accept(summary);
        };
        retry(() -> {
            Summarizer summarizer = new Summarizer(clock, realDeadline, noting);
            try (RangeReader reader = open(range.withAfter(lastKey))) {
                for (Listed listed = reader.nextListed(); listed != null; listed = reader.nextListed()) {
                    switch (listed) {
                        case CollectionPart part -> summarizer.add(part);
                        case Entry entry when !range.keysOnly() -> summarizer.add(entry);
                        case Entry _, CollectionInfo _ -> noting.accept(KeySummary.of(listed.key()));
                    }
                }
            }
            summarizer.end();
        });
    }

    private RangeReader open(RangeQuery range) {
        try {
            return range.keysOnly() ? client.entriesWithTypes(range) : client.entriesWithItems(range);
        } catch (RefusedException e) {
            if (e.status() != FORBIDDEN) {
                throw e;
            }
            isRestricted = true;
            return range.keysOnly()
                    ? ToolClient.of(client).readableEntriesWithTypes(range)
                    : ToolClient.of(client).readableEntriesWithItems(range);
        }
    }

    void write(WriteBatch batch) {
        retry(() -> client.write(batch));
    }

    private void retry(Runnable request) {
        while (true) {
            try {
                request.run();
                outage.answered();
                return;
            } catch (VarveException e) {
                outage.pauseOrThrow(e);
            }
        }
    }
}
