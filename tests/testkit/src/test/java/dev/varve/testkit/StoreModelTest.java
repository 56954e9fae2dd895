package dev.varve.testkit;

import org.junit.jupiter.api.Test;

/** The store against its model; see {@link ModelRun}. */
class StoreModelTest {

    private static final int OPERATIONS = Integer.getInteger("varve.operations", 400);

    @Test
    void aStoreBehavesAsItsModelThroughCrashes() {
        Seeds.forEach(StoreModelTest.class, "aStoreBehavesAsItsModelThroughCrashes", Seeds.count(40), seed -> {
            ModelRun run = new ModelRun(seed, options -> options);
            run.run(OPERATIONS);
            if (Boolean.getBoolean("varve.verbose")) {
                System.out.println("seed " + seed + ": " + run);
            }
        });
    }

    /** Three frames, and two buckets for hot keys. */
    @Test
    void alsoWithATinyCache() {
        Seeds.forEach(
                StoreModelTest.class,
                "alsoWithATinyCache",
                Seeds.count(10),
                seed -> new ModelRun(seed, options -> options.withCacheBytes(16 << 10)).run(OPERATIONS));
    }
}
