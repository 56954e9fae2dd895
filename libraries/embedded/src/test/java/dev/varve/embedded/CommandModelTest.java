package dev.varve.embedded;

import dev.varve.testkit.Seeds;
import org.junit.jupiter.api.Test;

/**
 * All commands against their model; see {@link CommandRun}.
 *
 * <p>{@code -Dvarve.commands} sets the commands of each seed; 100000 take some minutes.
 */
class CommandModelTest {

    private static final int COMMANDS = Integer.getInteger("varve.commands", 1_000);

    @Test
    void allCommandsBehaveAsTheirModelThroughCrashes() {
        Seeds.forEach(CommandModelTest.class, "allCommandsBehaveAsTheirModelThroughCrashes", 4, seed -> {
            CommandRun run = new CommandRun(seed);
            run.run(COMMANDS);
            if (Boolean.getBoolean("varve.verbose")) {
                System.out.println("seed " + seed + ": " + run);
            }
        });
    }
}
