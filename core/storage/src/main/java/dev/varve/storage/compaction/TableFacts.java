package dev.varve.storage.compaction;

import dev.varve.storage.index.TableInfo;
import java.util.Set;
import java.util.function.Predicate;

/** What the {@link CollectionPicker} must know about tables beyond their {@link TableInfo}. */
public interface TableFacts extends SpaceUse.Hiding {

    /** Returns a test whether a table points into one of some segments. The test may read the table. */
    Predicate<TableInfo> pointsInto(Set<Long> segments);

    /** Returns a number that is higher for a table that was written later. */
    long sequence(TableInfo table);
}
