package dev.varve.storage.versions;

import dev.varve.storage.index.RangeTombstones;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.index.TableRanges;
import dev.varve.storage.index.TableReader;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * Estimates what part of a table the range tombstones of another table cover, from the offsets of their bounds in the
 * table. Tables never change, so each pair is measured once. Not thread-safe.
 */
public final class Covers {

    /** If there are more range tombstones, a sample of about this size is measured. */
    private static final int SAMPLE = 64;

    private final Map<Pair, Double> known = new HashMap<>();
    private Levels levels = Levels.of(List.of(), Map.of());
    private Map<Long, TableReader> tables = Map.of();

    private record Pair(long table, long upper) {}

    /** Switches to the current tables. */
    public void look(Levels now) {
        if (!now.equals(levels)) {
            levels = now;
            tables = now.all().stream()
                    .collect(Collectors.toMap(table -> table.info().id(), Function.identity()));
            known.keySet().removeIf(pair -> !tables.containsKey(pair.table) || !tables.containsKey(pair.upper));
        }
    }

    /** The covered part of {@code table}, 0 to 1; 1 if a table cannot be read. */
    public double covered(TableInfo table, TableInfo upper) {
        return known.computeIfAbsent(new Pair(table.id(), upper.id()), this::measure);
    }

    private double measure(Pair pair) {
        TableReader table = tables.get(pair.table);
        TableReader upper = tables.get(pair.upper);
        if (table == null || upper == null) {
            return 1;
        }
        try {
            TableRanges.Sample sample = upper.rangeTombstones().sample(SAMPLE);
            double covered = 0;
            for (RangeTombstones.Fragment range : sample.fragments()) {
                covered += sample.each() * table.shareOf(range.start(), range.end());
            }
            return Math.min(1, covered);
        } catch (IOException e) {
            return 1; // Reads and merges of the table report the failure.
        }
    }
}
