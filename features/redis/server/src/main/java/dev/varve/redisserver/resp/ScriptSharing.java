package dev.varve.redisserver.resp;

import dev.varve.redis.Arguments;
import dev.varve.redis.Plan;
import dev.varve.redis.script.Script;
import dev.varve.redisserver.cluster.ScriptExchange;
import dev.varve.sequencer.sharing.Tenant;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/** Lets the commands of a connection wait for the {@link ScriptExchange}. Used only on the connection's event loop. */
final class ScriptSharing {

    private ScriptSharing() {}

    private static ScriptExchange exchange(RespConnection connection) {
        return connection.server().redis().scripts();
    }

    static boolean isActive(RespConnection connection) {
        return exchange(connection).isActive();
    }

    /** Returns the scripts that a command names, and that only another node can have. */
    static List<String> missing(RespConnection connection, RespCommand command, Arguments arguments) {
        return switch (command.name()) {
            case "evalsha", "evalsha_ro" ->
                isMissing(connection, arguments, 1) ? List.of(name(arguments, 1)) : List.of();
            case "script" ->
                IntStream.range(2, arguments.is(1, "EXISTS") ? arguments.size() : 0)
                        .filter(index -> isMissing(connection, arguments, index))
                        .mapToObj(index -> name(arguments, index))
                        .toList();
            default -> List.of();
        };
    }

    private static boolean isMissing(RespConnection connection, Arguments arguments, int index) {
        return isActive(connection)
                && arguments.bytes(index).length == Script.NAME_LENGTH
                && !connection
                        .session()
                        .scripts()
                        .has(connection.server().scripts().find(arguments.text(index)));
    }

    private static String name(Arguments arguments, int index) {
        return arguments.text(index).toLowerCase(Locale.ROOT);
    }

    /** Fetches scripts from the other nodes, and then goes on with the current command. */
    static void fetch(RespConnection connection, List<String> names, Runnable next) {
        connection
                .reader()
                .dispatcher()
                .pause(
                        () -> {
                            CompletableFuture<?> fetching = exchange(connection).fetch(connection.tenant(), names);
                            connection.cancelIfClientLeaves(fetching);
                            return fetching;
                        },
                        next);
    }

    /**
     * Runs the plan of {@code SCRIPT}. Other nodes take only a script that compiles, so a plan to do that runs first.
     */
    static void runAfterSpreading(RespConnection connection, Request request, Plan plan) {
        afterSpreading(
                connection,
                () -> {
                    CompletableFuture<Boolean> compiled = new CompletableFuture<>();
                    if (plan.operations().isEmpty()) {
                        compiled.complete(true);
                    } else {
                        connection.plans().attempt(request, plan, (_, _) -> compiled.complete(true));
                    }
                    return compiled;
                },
                () -> connection.plans().run(request, plan));
    }

    /** Goes on with a transaction when the other nodes have the loads and flushes that its planning has made. */
    static void afterSpreading(RespConnection connection, Runnable next) {
        afterSpreading(connection, () -> CompletableFuture.completedFuture(true), next);
    }

    private static void afterSpreading(RespConnection connection, Supplier<CompletableFuture<?>> first, Runnable next) {
        ScriptLoads.Changes changes = connection.session().scripts().takeChanges();
        if (changes.equals(ScriptLoads.Changes.NONE) || !isActive(connection)) {
            next.run();
            return;
        }
        Tenant tenant = connection.tenant();
        connection
                .reader()
                .dispatcher()
                .pause(
                        () -> first.get()
                                .thenCompose(_ ->
                                        exchange(connection).spread(tenant, changes.hasFlushed(), changes.loaded())),
                        next);
    }
}
