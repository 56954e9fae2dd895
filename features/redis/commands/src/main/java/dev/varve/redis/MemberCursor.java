package dev.varve.redis;

import dev.varve.redis.types.NamedCollection;
import dev.varve.redis.types.Names;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Rows.Row;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.ToDoubleFunction;
import org.jspecify.annotations.Nullable;

/**
 * Finds the scores of members that come in the order of {@link NamedCollection#forEachByName}, as one side of a merge
 * join. It scans the collection in pages, since a scanned row costs a fraction of a lookup. Not thread-safe.
 */
final class MemberCursor {

    /** The pages double in size, so that a caller that stops early has read little. */
    private static final int FIRST_PAGE_ROWS = 32;

    private static final int PAGE_ROWS_MAX = 512;

    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record Member(byte[] suffix, double score) {}

    private final KeyView view;
    private final NamedCollection members;
    private final ToDoubleFunction<Row> scoreOfRow;
    private final List<Member> page = new ArrayList<>();
    private int index;
    private int pageRows = FIRST_PAGE_ROWS;
    private boolean isLastPage;

    MemberCursor(KeyView view, NamedCollection members, ToDoubleFunction<Row> scoreOfRow) {
        this.view = view;
        this.members = members;
        this.scoreOfRow = scoreOfRow;
    }

    /** Returns the score of a member, or null. It must not come before the member of the last call. */
    @Nullable
    Double score(byte[] name) {
        byte[] suffix = Names.suffix(name);
        while (index < page.size() && Arrays.compareUnsigned(page.get(index).suffix(), suffix) < 0) {
            index++;
        }
        if (index == page.size() && !isLastPage) {
            readPage(suffix);
        }
        return index < page.size() && Arrays.equals(page.get(index).suffix(), suffix)
                ? page.get(index).score()
                : null;
    }

    private void readPage(byte[] from) {
        page.forEach(member -> Costs.drop(view, member.suffix()));
        page.clear();
        index = 0;
        members.forEachByName(from, row -> {
            page.add(new Member(Costs.keep(view, row.suffix()), scoreOfRow.applyAsDouble(row)));
            return page.size() < pageRows;
        });
        isLastPage = page.size() < pageRows;
        pageRows = Math.min(2 * pageRows, PAGE_ROWS_MAX);
    }
}
