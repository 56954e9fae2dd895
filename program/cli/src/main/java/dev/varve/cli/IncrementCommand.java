package dev.varve.cli;

import dev.varve.client.VarveClient;
import java.io.IOException;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** Adds to a counter. */
@Command(
        name = "incr",
        description = {
            "Adds to a counter, durably, and prints its new value.",
            "The value of a counter is a whole number of 64 bits, as text. A missing key counts as 0."
        })
final class IncrementCommand implements Callable<Integer> {

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private KeyOptions keys = new KeyOptions();

    @Parameters(index = "0", paramLabel = "KEY", description = "The key.")
    private String key = "";

    @Parameters(
            index = "1",
            paramLabel = "BY",
            arity = "0..1",
            defaultValue = "1",
            description = "The number to add, which may be negative. Default: ${DEFAULT-VALUE}.")
    private long by;

    IncrementCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        byte[] counter = keys.decode(key);
        try (VarveClient client = connection.connect()) {
            console.println(Long.toString(client.increment(counter, by)));
        }
        return ExitCode.OK;
    }
}
