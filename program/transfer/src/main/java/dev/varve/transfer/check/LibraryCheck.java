package dev.varve.transfer.check;

import dev.varve.protocol.Finding;
import dev.varve.redis.script.LibraryTrial;
import dev.varve.redis.script.Scripts;
import dev.varve.storage.io.Environment;
import dev.varve.transfer.redis.RedisFunctions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** Loads each library of functions in this process, as a server with the default settings would. */
final class LibraryCheck {

    /** The default of {@code --script-time-limit}. */
    private static final Duration TIME_LIMIT = Duration.ofSeconds(30);

    private LibraryCheck() {}

    /** Returns a finding for each library that cannot be loaded. */
    static List<Finding> run(Map<String, byte[]> libraries) {
        return CompletableFuture.supplyAsync(
                        () -> load(libraries),
                        task -> Thread.ofPlatform()
                                .name("varve-libraries")
                                .daemon()
                                .stackSize(Scripts.STACK_BYTES)
                                .start(task))
                .join();
    }

    private static List<Finding> load(Map<String, byte[]> libraries) {
        LibraryTrial trial = new LibraryTrial(TIME_LIMIT, Environment.system().ticker()::nanos);
        List<Finding> findings = new ArrayList<>();
        libraries.forEach((name, code) -> {
            String refusal = trial.load(code);
            if (refusal != null) {
                findings.add(new Finding(
                        "functions",
                        Finding.Severity.ERROR,
                        null,
                        "Varve cannot load the library " + RedisFunctions.show(name) + ": "
                                + refusal.replaceFirst("\\.?$", "."),
                        "Correct its Lua code in Redis, or delete it there with FUNCTION DELETE."));
            }
        });
        return findings;
    }
}
