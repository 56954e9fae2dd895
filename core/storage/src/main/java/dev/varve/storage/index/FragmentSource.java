package dev.varve.storage.index;

import dev.varve.storage.index.RangeTombstones.Fragment;
import java.io.IOException;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Range tombstones that are read one fragment at a time. So a merge needs the same memory for any number of them.
 * Thread-safe.
 */
@FunctionalInterface
public interface FragmentSource {

    /** Creates a cursor. It reads nothing before its first use. */
    FragmentCursor cursor();

    /** The range tombstones of tables that do not overlap, and are sorted by key. Reads past the cache. */
    static FragmentSource ofRun(List<TableReader> run) {
        List<TableReader> tables =
                run.stream().filter(table -> table.info().rangeTombstones() > 0).toList();
        return () -> new FragmentCursor() {
            private int openIndex = -1;
            private @Nullable FragmentCursor open;

            @Override
            @Nullable
            Fragment find(byte[] key) throws IOException {
                for (int i = LevelCursor.find(tables, key); i < tables.size(); i++) {
                    if (open == null || i != openIndex) {
                        open = tables.get(i).rangeTombstones().cursor();
                        openIndex = i;
                    }
                    Fragment found = open.from(key);
                    if (found != null) {
                        return found;
                    }
                }
                return null;
            }
        };
    }

    /** The range tombstones of several {@linkplain #ofRun runs}. */
    static FragmentSource ofRuns(List<List<TableReader>> runs) {
        return union(runs.stream().map(FragmentSource::ofRun).toList());
    }

    /** The range tombstones of all sources. */
    static FragmentSource union(List<FragmentSource> sources) {
        return () -> FragmentCursor.union(
                sources.stream().map(FragmentSource::cursor).toList());
    }

    /**
     * Only some of these range tombstones.
     *
     * @param selection returns some of a fragment's revisions, in their order; none to drop the fragment
     */
    default FragmentSource select(Function<Fragment, long[]> selection) {
        return () -> {
            FragmentCursor all = cursor();
            return new FragmentCursor() {
                @Override
                @Nullable
                Fragment find(byte[] key) throws IOException {
                    for (Fragment each = all.from(key); each != null; each = all.from(each.end())) {
                        long[] revisions = selection.apply(each);
                        if (revisions.length > 0) {
                            return new Fragment(each.start(), each.end(), revisions);
                        }
                    }
                    return null;
                }
            };
        };
    }
}
