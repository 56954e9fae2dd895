package dev.varve.testkit;

import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import java.nio.file.Path;
import java.util.Set;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/** Examples of the documentation, which must compile. {@code ManualExamplesTest} compares their texts. */
@SuppressWarnings({"UnusedVariable", "unused"})
final class ManualExamples {

    void faults(long seed, Path directory, StoreOptions options, Consumer<Store> workload, RandomGenerator random) {
        // @start region=faults :
        SimulatedEnvironment machine = SimulatedEnvironment.create(seed);
        FaultPlan faults = machine.files().faults();
        try (Store store = Store.open(directory, options, machine.environment())) {
            faults.failOnce(FaultPlan.kinds(Set.of(CallKind.SYNC)), 3, FaultPlan::inputOutputError);
            workload.accept(store);
        }
        SimulatedFileSystem next = machine.files().afterPowerCut(random, CrashMode.HALF_LOST);
        // @end
    }
}
