package dev.varve.storage.maintenance;

import dev.varve.storage.compaction.Compaction;
import dev.varve.storage.compaction.MergeResult;
import dev.varve.storage.index.BloomFilter;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.Memtable;
import dev.varve.storage.index.MemtableSurvey;
import dev.varve.storage.index.RangeTombstones;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.index.TableReader;
import dev.varve.storage.versions.Levels;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.ToDoubleFunction;
import java.util.stream.IntStream;

/**
 * Estimates, for each table, the part of its entries that overwrite or delete an older entry. A flush looks up a sample
 * of the memtable's keys in the tables, so that dead values are known early. Each merge then derives the part for its
 * result. Thread-safe, and takes no lock.
 */
final class Overwriting {

    /** With this sample size, the standard deviation of the estimate is at most 3 %. */
    private static final int SAMPLE_KEYS = 256;

    /**
     * Smallest sample for {@link #hiddenBytes}. The sample can be four times as large. Each of its keys may cost a read
     * of the device.
     */
    private static final int SAMPLE_READS = 64;

    /**
     * A sample ends before more than this many of its keys have needed a file, because a table was not open or had no
     * filter. So a flush of a large store does not wait for thousands of reads.
     */
    static final int COLD_KEYS_MAX = 32;

    /** The estimates by table id. */
    private final Map<Long, Shares> shares = new ConcurrentHashMap<>();

    /** See {@link #share} and {@link #sampledShare}. */
    private record Shares(double likely, double sampled) {}

    /**
     * The estimate of the newest flush. It is also used for tables of an earlier process, since new writes mostly
     * resemble older ones.
     */
    private volatile double newest;

    /** The part of a memtable's keys that the tables have. Keys for which a table cannot be read are left out. */
    static double shareOf(Memtable memtable, Levels tables) {
        int known = 0;
        int held = 0;
        List<byte[]> keys = MemtableSurvey.sample(memtable, SAMPLE_KEYS).keys();
        int cold = 0;
        for (byte[] key : spread(keys)) {
            if (!tables.answersFromMemory(key) && ++cold > COLD_KEYS_MAX) {
                break;
            }
            try {
                held += tables.mayHold(key, BloomFilter.hash(key, key.length)) ? 1 : 0;
                known++;
            } catch (IOException e) {
                // Reads and merges of the table report the failure.
            }
        }
        return (double) held / Math.max(1, known);
    }

    /** Orders sorted keys so that any number of the first ones is spread over their range. */
    private static List<byte[]> spread(List<byte[]> keys) {
        return IntStream.range(0, keys.size())
                .boxed()
                .sorted(Comparator.comparingInt(Integer::reverse))
                .map(keys::get)
                .toList();
    }

    /**
     * Estimates how many bytes of log and tables are no longer needed after the flush of a memtable. These are the
     * entries that it hides in tables, estimated from a sample, and those that it hides in itself. Tables that cannot
     * be read are left out.
     */
    static long hiddenBytes(Memtable memtable, Levels tables) {
        MemtableSurvey.Sample sample = MemtableSurvey.sample(memtable, SAMPLE_READS);
        long sampled = 0;
        for (byte[] key : sample.keys()) {
            try {
                IndexEntry hidden =
                        tables.get(key, BloomFilter.hash(key, key.length), Long.MAX_VALUE, /* resident= */ false, null);
                sampled += hidden == null || hidden.isTombstone() ? 0 : hidden.frameBytes(key.length);
            } catch (IOException e) {
                // Reads and merges of the table report the failure.
            }
        }
        return MemtableSurvey.overwrittenBytes(memtable)
                + sampled * sample.each()
                + hiddenBytes(memtable.rangeTombstones().fragments(), tables);
    }

    private static long hiddenBytes(List<RangeTombstones.Fragment> ranges, Levels tables) {
        int step = 1 + ranges.size() / SAMPLE_READS;
        double bytes = 0;
        for (int i = 0; i < ranges.size(); i += step) {
            for (TableReader table : tables.all()) {
                try {
                    bytes += table.shareOf(ranges.get(i).start(), ranges.get(i).end()) * weight(table.info());
                } catch (IOException e) {
                    // Reads and merges of the table report the failure.
                }
            }
        }
        return (long) (bytes * step);
    }

    private static long weight(TableInfo table) {
        return table.sizeBytes() + table.pointedBytes();
    }

    /** Records a flush. */
    void flushed(TableInfo table, double share) {
        shares.put(table.id(), new Shares(share, share));
        newest = share;
    }

    /** Records a merge or rewrite. An entry no longer counts as overwriting if the merge dropped the older entry. */
    void merged(Compaction merge, MergeResult result) {
        Shares left = new Shares(shareAfter(merge, result, this::share), shareAfter(merge, result, this::sampledShare));
        merge.inputs().forEach(table -> shares.remove(table.id()));
        result.tables().forEach(table -> shares.put(table.id(), left));
    }

    private static double shareAfter(Compaction merge, MergeResult result, ToDoubleFunction<TableInfo> share) {
        double before = merge.inputs()
                .mapToDouble(table -> share.applyAsDouble(table) * table.entries())
                .sum();
        long came = merge.inputs().mapToLong(TableInfo::entries).sum();
        long left = result.tables().stream().mapToLong(TableInfo::entries).sum();
        // A rewrite drops entries that tables above hide, not older versions of the table's own entries.
        return merge.isRewriting()
                ? before / Math.max(1, came)
                : Math.clamp((before - (came - left)) / Math.max(1, left), 0, 1);
    }

    /** The part of a table's entries that overwrite or delete an entry of another table, 0 to 1. */
    double share(TableInfo table) {
        Shares known = shares.get(table.id());
        return known == null ? newest : known.likely;
    }

    /** Like {@link #share}, but entries of an earlier process count as new keys. */
    double sampledShare(TableInfo table) {
        Shares known = shares.get(table.id());
        return known == null ? 0 : known.sampled;
    }
}
