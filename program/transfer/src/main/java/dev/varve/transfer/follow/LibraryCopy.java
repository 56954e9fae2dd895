package dev.varve.transfer.follow;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.client.RangeQuery;
import dev.varve.client.WriteBatch;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.redis.RedisConnection.Refusal;
import dev.varve.transfer.redis.RedisFunctions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Keeps the target's libraries of functions equal to those of a move's source. Each change can be repeated.
 *
 * <p>Unless the move overwrites, it replaces and deletes only its own libraries. For each of these, the target has a
 * key {@code library-NAME} beside the positions of the {@link Move}, until the last step.
 */
final class LibraryCopy {

    private static final String NAME = "library-";
    private static final Pattern KEY = Pattern.compile(Move.STATE_PREFIX + ".*/" + NAME + "[^/]*");

    private final Move move;
    private final Port port;

    LibraryCopy(Move move, Port port) {
        this.move = move;
        this.port = port;
    }

    static boolean isKey(byte[] key) {
        return KEY.matcher(new String(key, ISO_8859_1)).matches();
    }

    /** Returns the keys that name the libraries of a move. */
    static RangeQuery range(Scope scope) {
        return RangeQuery.prefix(Move.bytes(prefix(scope)));
    }

    private static String prefix(Scope scope) {
        return Move.STATE_PREFIX + scope.identity() + NAME;
    }

    private byte[] key(String name) {
        return Move.bytes(prefix(move.scope()) + name);
    }

    private Set<String> own() {
        Set<String> names = new HashSet<>();
        int from = prefix(move.scope()).length();
        move.onState(() -> move.target()
                .scan(range(move.scope()), listed -> names.add(new String(listed.key(), ISO_8859_1).substring(from))));
        return names;
    }

    private void adopt(String name) {
        move.onState(() -> move.target().write(new WriteBatch().put(key(name), new byte[0])));
    }

    /**
     * Tries each library.
     *
     * @throws TransferException if Varve refuses or keeps some, unless the user lets the move leave them out
     */
    void load(Map<String, byte[]> libraries) throws IOException {
        if (libraries.isEmpty()) {
            return;
        }
        Set<String> own = own();
        RedisFunctions.Refused refused =
                RedisFunctions.load(libraries, name -> move.overwrites() || own.contains(name), port::ask);
        for (Map.Entry<String, byte[]> library : libraries.entrySet()) {
            // After an interruption before this write, the next run finds equal code.
            if (!own.contains(library.getKey())
                    && RedisFunctions.has(port::ask, library.getKey(), library.getValue())) {
                adopt(library.getKey());
            }
        }
        Loss loss = refused.loss();
        if (loss != null) {
            move.allow(loss);
        }
    }

    /** Applies {@code FUNCTION}. */
    void apply(byte[][] command) {
        String subcommand = command.length > 1 ? Rewriter.upper(command[1]) : "";
        byte[] last = command[command.length - 1];
        try {
            if (subcommand.equals("FLUSH")
                    || (command.length == 4 && Rewriter.upper(last).equals("FLUSH"))) {
                flush();
            }
            switch (subcommand) {
                case "LOAD" -> load(Map.of(RedisFunctions.nameOf(last), last));
                case "RESTORE" -> restore(command[Math.min(2, command.length - 1)]);
                case "DELETE" -> delete(new String(last, ISO_8859_1));
                case "FLUSH" -> {}
                default -> send("FUNCTION " + subcommand, List.of(command));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Libraries belong to the whole target, so only a move of everything may flush them. */
    private void flush() {
        if (!move.scope().isEverything()) {
            move.display().say("Redis has flushed its functions. Varve keeps them, since others may use them.");
        } else if (move.overwrites()) {
            send("FUNCTION FLUSH", Rewriter.of("FUNCTION", "FLUSH"));
        } else {
            own().forEach(this::delete);
        }
    }

    private void delete(String name) {
        if (move.overwrites() || own().contains(name)) {
            send("FUNCTION DELETE", Rewriter.of("FUNCTION", "DELETE", name));
            move.target().write(new WriteBatch().delete(key(name)));
        }
    }

    /** Only the server reads the names in a payload. So it may replace libraries only if all belong to the move. */
    private void restore(byte[] payload) throws IOException {
        Set<String> others = RedisFunctions.names(port::ask);
        others.removeAll(own());
        String policy = move.overwrites() || others.isEmpty() ? "REPLACE" : "APPEND";
        send("FUNCTION RESTORE", Rewriter.of("FUNCTION", "RESTORE", payload, policy));
        RedisFunctions.names(port::ask).stream()
                .filter(name -> !others.contains(name))
                .forEach(this::adopt);
    }

    private void send(String description, List<byte[]> command) {
        if (port.ask(command) instanceof Refusal refusal && !refusal.message().equals("ERR Library not found")) {
            String why = String.valueOf(
                    Port.refused("apply " + description, refusal.message()).getMessage());
            move.allow(new Loss(Loss.Kind.FUNCTIONS, why));
        }
    }
}
