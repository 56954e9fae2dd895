package dev.varve.bench.everything;

import static java.util.Objects.requireNonNull;

import dev.varve.bench.everything.Row.Action;
import dev.varve.bench.everything.Row.Trial;
import dev.varve.bench.everything.Row.Use;
import dev.varve.bench.everything.Servers.Port;
import dev.varve.bench.everything.Wire.Pipeline;
import dev.varve.bench.harness.BlockDevice;
import dev.varve.bench.harness.Results;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;
import java.util.stream.DoubleStream;
import org.jspecify.annotations.Nullable;

/** Times a row with one size of input. One client sends one request at a time. Not thread-safe. */
final class Cell {

    private static final int LARGE_SIZE_MIN = 1000;

    /** These keys fill more than a block, so that reading one cold input does not load its neighbour. */
    private static final Template PADDING = new Template("MSET <$a# $letters>");

    private static final int PADDING_KEYS = 100;

    private final Row row;
    private final int size;
    private final Servers servers;
    private final IntFunction<Input> inputs;
    private final Side varve;
    private final Side reference;

    /** Each has an input that nobody has read since the restart. */
    private final List<Trial> coldTrials = new ArrayList<>();

    /** @param inputs returns a new input of a size */
    Cell(Row row, int size, Servers servers, IntFunction<Input> inputs) {
        this.row = row;
        this.size = size;
        this.servers = servers;
        this.inputs = inputs;
        this.varve = new Side(row.action());
        this.reference = new Side(row.reference());
    }

    String name() {
        return row.title() + (row.isSized() ? ", size " + size : "");
    }

    private boolean runsOnce() {
        return row.action().use() == Use.ONCE;
    }

    /** Stores the input of one more cold trial. A restart must follow. A long trial varies little, so one is enough. */
    void prepareCold() throws IOException {
        if (row.readsStore() && (coldTrials.isEmpty() || (!runsOnce() && size < LARGE_SIZE_MIN))) {
            Input input = inputs.apply(size);
            servers.wire(Port.VARVE).call(Pipeline.of(PADDING.expand(input.withSize(PADDING_KEYS), Map.of())));
            coldTrials.add(row.action().setup().prepare(servers, input));
        }
    }

    void warmUp(long nanos) throws IOException {
        if (!runsOnce()) {
            var _ = varve.medianNanos(nanos);
        }
    }

    /** Times Varve and then the reference, each for about so long. The best round counts, since noise only adds. */
    void measure(long nanos) throws IOException {
        for (Side side : List.of(varve, reference)) {
            if (!runsOnce() || side.bestNanos == Double.MAX_VALUE) {
                double median = side.medianNanos(runsOnce() ? 0 : nanos);
                side.bestNanos = Math.min(side.bestNanos, median);
            }
        }
    }

    Gap inMemory() {
        return gap(false, varve.bestNanos, reference.bestNanos, 0);
    }

    /** Runs the cold trials, after {@link #measure}. Returns null if there are none. */
    @Nullable
    Gap measureCold(ColdFiles files, BlockDevice device) throws IOException {
        int count = coldTrials.size();
        double[] nanos = new double[count];
        double[] reads = new double[count];
        double[] deviceNanos = new double[count];
        for (int i = 0; i < count; i++) {
            files.drop(servers.stores());
            long readsBefore = device.reads().orElse(0);
            nanos[i] = varve.time(coldTrials.get(i));
            reads[i] = device.reads().orElse(0) - readsBefore;
            coldTrials.get(i).undo().run();
            deviceNanos[i] = files.readNanos(reference.replyBytes);
        }
        coldTrials.clear();
        return count == 0
                ? null
                : gap(
                        true,
                        Results.median(nanos),
                        reference.bestNanos + Results.median(deviceNanos),
                        Results.median(reads));
    }

    private Gap gap(boolean isCold, double nanos, double referenceNanos, double reads) {
        int shownSize = row.isSized() ? size : 0;
        return new Gap(
                row.title(), shownSize, isCold, nanos, referenceNanos, varve.replyBytes, reference.replyBytes, reads);
    }

    /** Varve or the reference. */
    private final class Side {
        private final Action action;
        private @Nullable Trial trial;
        double bestNanos = Double.MAX_VALUE;
        long replyBytes;

        Side(Action action) {
            this.action = action;
        }

        /** @param nanos how long to repeat, which includes the undo and the storing of inputs */
        double medianNanos(long nanos) throws IOException {
            DoubleStream.Builder times = DoubleStream.builder();
            long end = System.nanoTime() + nanos;
            do {
                if (trial == null || action.use() != Use.REPEATED) {
                    trial = action.setup().prepare(servers, inputs.apply(size));
                }
                Trial next = requireNonNull(trial);
                times.add(time(next));
                next.undo().run();
            } while (System.nanoTime() < end);
            return Results.median(times.build().toArray());
        }

        double time(Trial next) throws IOException {
            long bytesBefore = servers.receivedBytes();
            long begin = System.nanoTime();
            next.timed().run();
            long nanos = System.nanoTime() - begin;
            replyBytes = servers.receivedBytes() - bytesBefore;
            return (double) nanos;
        }
    }
}
