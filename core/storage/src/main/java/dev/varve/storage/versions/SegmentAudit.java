package dev.varve.storage.versions;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.index.SegmentBytes;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.index.TableReader;
import java.io.IOException;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * Checks the manifest's counters of live bytes against the tables, each of which lists the segments that it points to.
 * A counter that is too low would otherwise delete values.
 *
 * <p>A table whose list is damaged does not keep other segments from being freed, or the disk would fill up. Its own
 * segments stay because of their counters. Thread-safe.
 */
final class SegmentAudit {

    private final Damages damages;

    SegmentAudit(Damages damages) {
        this.damages = damages;
    }

    /** Returns the tables that may point into some segments. Reads nothing. */
    static List<TableReader> suspects(Levels tables, Collection<FileName> segments) {
        return tables.all().stream()
                .filter(table -> table.info().pointedBytes() > 0)
                .filter(table -> !segments.stream().allMatch(segment -> isOlder(table.info(), segment)))
                .toList();
    }

    /** A table draws its id after all log that it points to was created. Value segments are written beside it. */
    private static boolean isOlder(TableInfo table, FileName segment) {
        return segment.kind() == FileKind.LOG
                && FileName.origin(table.id()) == FileName.origin(segment.id())
                && FileName.count(table.id()) < FileName.count(segment.id());
    }

    /** Returns the ids of those segments to which one of the tables points. */
    Set<Long> referenced(List<TableReader> tables, Collection<FileName> segments) throws IOException {
        Set<Long> referenced = new HashSet<>();
        for (TableReader table : tables) {
            try {
                SegmentBytes listed = table.segmentBytes();
                segments.stream().map(FileName::id).filter(listed::containsKey).forEach(referenced::add);
            } catch (CorruptionException e) {
                damages.met(e);
            }
        }
        return referenced;
    }

    /**
     * The sum of the lists of some tables.
     *
     * @param isWhole false if a list could not be read
     */
    record Count(SegmentBytes bytes, boolean isWhole) {

        /** Returns the differences that correct some counters. Without all lists, counters can only be raised. */
        SegmentBytes correction(SegmentBytes counters) {
            SegmentBytes differences = bytes.minus(counters);
            return isWhole ? differences : differences.positive();
        }
    }

    /** Sums the lists of some tables. */
    Count count(List<TableReader> tables) {
        Map<Long, Long> bytes = new HashMap<>();
        boolean isWhole = true;
        for (TableReader table : tables) {
            try {
                table.segmentBytes().forEach((id, pointed) -> bytes.merge(id, pointed, Long::sum));
            } catch (IOException e) {
                isWhole = false;
                if (e instanceof CorruptionException damage) {
                    damages.met(damage);
                }
            }
        }
        return new Count(SegmentBytes.copyOf(bytes), isWhole);
    }
}
