package dev.varve.storage.versions;

import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.io.Misses;
import dev.varve.storage.io.ReadThreads;
import dev.varve.storage.log.LogPosition;
import dev.varve.storage.log.ReadMode;
import dev.varve.storage.log.Segment;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.atomic.LongAdder;

/**
 * Fetches the values of many entries. Memory-mapped values are copied one after another. The others are sorted by
 * position, and neighbours are read together as a run. First the fetcher reads the runs that are in the page cache.
 * Then it hints all others, and reads them. Where the system takes no hints, {@link ReadThreads} read them in parallel.
 * Thread-safe.
 */
public final class ValueFetcher implements RangeReader.Values {

    /** Largest gap between two values that are read together. */
    private static final int GAP_BYTES = 16 << 10;

    private static final int RUN_BYTES = 256 << 10;

    private final LogValueReader values;
    private final ReadThreads threads;
    private final LongAdder fetchedBytes = new LongAdder();

    public ValueFetcher(LogValueReader values, ReadThreads threads) {
        this.threads = threads;
        this.values = values;
    }

    /**
     * Sets the value of every item, or the reason why it has none. The caller must hold a version that has the entries.
     *
     * @return false if some of the values are not memory-mapped
     * @throws dev.varve.storage.format.CorruptionException if an entry points to a missing segment
     */
    @Override
    public boolean fetch(List<RangeItem> items) throws IOException {
        List<RangeItem> cold = new ArrayList<>();
        long bytes = 0;
        for (RangeItem item : items) {
            if (!item.isFetched()) {
                bytes += item.entry().valueLength();
                if (!read(item, ReadMode.MAPPING)) {
                    cold.add(item);
                }
            }
        }
        fetchedBytes.add(bytes);
        List<Run> missed = new ArrayList<>();
        for (Run run : runs(cold)) {
            if (!tryRead(run)) {
                missed.add(run);
            }
        }
        if (missed.size() < 2 || hint(missed)) {
            for (int i = missed.size() - 1; i >= 0; i--) { // The others arrive during the wait for the last one.
                read(missed.get(i));
            }
        } else {
            threads.run(missed.stream().<Runnable>map(run -> () -> read(run)).toList());
        }
        return cold.isEmpty();
    }

    /** The size of a chunk limits the hints. */
    private static boolean hint(List<Run> runs) {
        Misses misses = new Misses();
        runs.forEach(run -> run.segment.addTo(misses, run.from, run.to - run.from));
        return misses.hint();
    }

    /** The size of all values that were fetched so far. */
    public long fetchedBytes() {
        return fetchedBytes.sum();
    }

    /** Reads a single value; false if {@code reach} does not allow to read it. */
    private boolean read(RangeItem item, ReadMode reach) {
        try {
            byte[] value = values.read(item.key(), item.entry(), reach);
            if (value == null) {
                return false;
            }
            item.found(value);
        } catch (IOException e) {
            item.failed(e);
        } catch (RuntimeException | Error e) {
            item.failed(new IOException(e)); // The thread that waits for the value must learn of the error.
        }
        return true;
    }

    /** Values of one segment that are read together. */
    private record Run(Segment segment, int from, int to, List<RangeItem> items) {

        /** Returns whether this is one large value. It is read into its own array, without a copy of its frame. */
        boolean isLarge() {
            return items.size() == 1 && to - from > RUN_BYTES;
        }
    }

    private List<Run> runs(List<RangeItem> cold) throws IOException {
        cold.sort(Comparator.comparingLong(item -> item.entry().position()));
        List<Run> runs = new ArrayList<>();
        Run last = null;
        for (RangeItem item : cold) {
            IndexEntry entry = item.entry();
            Segment segment = values.segment(entry);
            int from = LogPosition.offset(entry.position());
            int to = (int) (from + entry.frameBytes(item.key().length));
            if (last != null
                    && last.segment.equals(segment)
                    && from - last.to <= GAP_BYTES
                    && to - last.from <= RUN_BYTES) {
                last.items.add(item);
                last = new Run(segment, last.from, Math.max(last.to, to), last.items);
                runs.set(runs.size() - 1, last);
            } else {
                last = new Run(segment, from, to, new ArrayList<>(List.of(item)));
                runs.add(last);
            }
        }
        return runs;
    }

    /** Reads a run from memory; false if it is not in memory, or if there is an error, which {@link #read} reports. */
    private boolean tryRead(Run run) {
        try {
            if (run.isLarge()) {
                return read(run.items.getFirst(), ReadMode.MEMORY);
            }
            byte[] bytes = run.segment.readResidentBytes(run.from, run.to - run.from);
            if (bytes == null) {
                return false;
            }
            run.items.forEach(item -> readIn(bytes, run.from, item));
            return true;
        } catch (IOException | RuntimeException e) {
            return false;
        }
    }

    private void read(Run run) {
        try {
            if (run.isLarge()) {
                read(run.items.getFirst(), ReadMode.DEVICE);
                return;
            }
            byte[] bytes = run.segment.readBytes(run.from, run.to - run.from);
            run.items.forEach(item -> readIn(bytes, run.from, item));
        } catch (IOException e) { // One of the values may be unreadable, or only the bytes between them.
            run.items.forEach(item -> read(item, ReadMode.DEVICE));
        } catch (RuntimeException | Error e) {
            IOException reason = new IOException(e); // The thread that waits for the values must learn of the error.
            run.items.forEach(item -> item.failed(reason));
        }
    }

    private void readIn(byte[] bytes, int from, RangeItem item) {
        try {
            int at = LogPosition.offset(item.entry().position()) - from;
            item.found(values.readIn(bytes, at, item.key(), item.entry()));
        } catch (IOException e) {
            item.failed(e);
        }
    }
}
