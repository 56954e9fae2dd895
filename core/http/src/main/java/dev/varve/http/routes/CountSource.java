package dev.varve.http.routes;

import dev.varve.service.ReadPool;
import dev.varve.service.keys.RangeEntries;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/** Produces the number of entries of a range. */
final class CountSource implements BodySource {

    /** How many entries are counted in one go, so that other reads have their turn. */
    private static final int STEP_ENTRIES = 10_000;

    private final RangeEntries entries;
    private long count;

    CountSource(RangeEntries entries) {
        this.entries = entries;
    }

    @Override
    public boolean fill(ByteBuffer out) {
        if (!entries.begin()) {
            return false;
        }
        for (int i = 0; i < STEP_ENTRIES; i++) {
            RangeEntries.Step step = entries.step();
            if (step == RangeEntries.Step.END) {
                out.put(AnswerWriter.utf8("{\"count\":" + count + "}\n"));
                return true;
            }
            if (step == RangeEntries.Step.PAUSE) {
                return false;
            }
            count += step.isShown() ? 1 : 0;
        }
        return false;
    }

    @Override
    public @Nullable ReadPool pool() {
        return entries.pool();
    }

    @Override
    public long revision() {
        return entries.revision();
    }

    @Override
    public void close() {
        entries.close();
    }
}
