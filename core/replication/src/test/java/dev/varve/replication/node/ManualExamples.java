package dev.varve.replication.node;

import dev.varve.replication.members.ClusterOptions;
import dev.varve.sequencer.Consistency;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/** Examples of the documentation, which must compile. {@code ManualExamplesTest} compares their texts. */
@SuppressWarnings({"UnusedVariable", "unused"})
final class ManualExamples {

    void node(
            ClusterOptions options,
            Path data,
            StoreOptions sizes,
            Environment environment,
            Executor coldReads,
            byte[] key,
            long deadlineNanos)
            throws IOException {
        // @start region=node :
        ServedStore served = new ClusterNode(options, data, sizes, environment, coldReads, why -> {});
        Replica replica = served.replica();
        replica.awaitCurrent(Consistency.LINEARIZABLE, deadlineNanos, failure -> {
            if (failure == null) { // The store of this node now has every acknowledged write.
                coldReads.execute(() -> use(replica.store().get(key)));
            }
        });
        // @end
    }

    private static void use(byte @Nullable [] value) {}
}
