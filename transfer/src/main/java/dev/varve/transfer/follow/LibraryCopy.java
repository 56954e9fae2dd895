package dev.varve.transfer.follow;

import dev.varve.transfer.TransferException;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.redis.RedisConnection.Refusal;
import dev.varve.transfer.redis.RedisFunctions;
import java.io.IOException;
import java.util.List;
import java.util.Map;

/** Keeps the target's libraries of functions equal to those of a move's source. Each change can be repeated. */
final class LibraryCopy {

    private final Move move;
    private final Port port;

    LibraryCopy(Move move, Port port) {
        this.move = move;
        this.port = port;
    }

    /**
     * Tries each library.
     *
     * @throws TransferException if Varve refuses some, unless the user lets the move leave them out
     */
    void load(Map<String, byte[]> libraries) throws IOException {
        Loss loss = RedisFunctions.load(libraries, code -> port.ask(Rewriter.of("FUNCTION", "LOAD", "REPLACE", code)))
                .loss();
        if (loss != null) {
            move.allow(loss);
        }
    }

    /** Applies {@code FUNCTION}. Libraries belong to the whole target, so only a move of everything may flush them. */
    void apply(byte[][] command) {
        String subcommand = command.length > 1 ? Rewriter.upper(command[1]) : "";
        byte[] last = command[command.length - 1];
        boolean flushes = subcommand.equals("FLUSH")
                || (command.length == 4 && Rewriter.upper(last).equals("FLUSH"));
        if (flushes && move.scope().isEverything()) {
            send("FUNCTION FLUSH", Rewriter.of("FUNCTION", "FLUSH"));
        } else if (flushes) {
            move.display().say("Redis has flushed its functions. Varve keeps them, since others may use them.");
        }
        switch (subcommand) {
            case "LOAD" ->
                send(
                        "FUNCTION LOAD of " + RedisFunctions.show(RedisFunctions.nameOf(last)),
                        Rewriter.of("FUNCTION", "LOAD", "REPLACE", last));
            case "RESTORE" ->
                send(
                        "FUNCTION RESTORE",
                        Rewriter.of("FUNCTION", "RESTORE", command[Math.min(2, command.length - 1)], "REPLACE"));
            case "FLUSH" -> {}
            default -> send("FUNCTION " + subcommand, List.of(command));
        }
    }

    private void send(String description, List<byte[]> command) {
        if (port.ask(command) instanceof Refusal refusal && !refusal.message().equals("ERR Library not found")) {
            String why = String.valueOf(
                    Port.refused("apply " + description, refusal.message()).getMessage());
            move.allow(new Loss(Loss.Kind.FUNCTIONS, why));
        }
    }
}
