package dev.varve.http.traffic;

import dev.varve.protocol.TopLoad;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Divides the load among the ranges of keys, if a feature keeps them in several replicas. {@link BusiestLoad} calls it
 * under its lock. Times count from the start of the server.
 */
public interface RangeLoad {

    /** For a store whose keys are all in one replica. */
    RangeLoad NONE = new RangeLoad() {
        @Override
        public void add(List<byte[]> keys, Amounts amounts, long nanos, RandomGenerator random) {}

        @Override
        public TopLoad.Window addTo(TopLoad.Window window, long nanos) {
            return window;
        }
    };

    /** Adds the sample of a request, which has at least one key. */
    void add(List<byte[]> keys, Amounts amounts, long nanos, RandomGenerator random);

    /** Returns the report of a window with the load of the ranges in it. */
    TopLoad.Window addTo(TopLoad.Window window, long nanos);
}
