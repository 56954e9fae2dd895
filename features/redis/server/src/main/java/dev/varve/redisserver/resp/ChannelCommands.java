package dev.varve.redisserver.resp;

import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.Publishing;
import dev.varve.redisserver.waits.ChannelCensus;
import dev.varve.redisserver.waits.SubscriptionKind;
import dev.varve.sequencer.Consistency;
import dev.varve.service.Caller;
import dev.varve.service.ReadTerms;
import dev.varve.service.ServiceException;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.IntStream;

/** The commands of subscribers, and {@code PUBSUB}. */
final class ChannelCommands {

    private static final int REPLY_BYTES = 64;

    /** What a subscriber may send in RESP2, where a reply cannot be told from a message. */
    private static final Set<String> WHILE_SUBSCRIBED = Set.of(
            "subscribe", "psubscribe", "ssubscribe", "unsubscribe", "punsubscribe", "sunsubscribe", "quit", "reset");

    private static final List<String> HELP = List.of(
            "PUBSUB <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
            "CHANNELS [<pattern>]",
            "    List the channels that have subscribers on any node.",
            "NUMPAT",
            "    Count the different patterns that have subscribers on any node.",
            "NUMSUB [<channel> ...]",
            "    Count the subscribers of each channel on all nodes, without those of patterns.",
            "SHARDCHANNELS [<pattern>]",
            "    Like CHANNELS, for shard channels.",
            "SHARDNUMSUB [<shardchannel> ...]",
            "    Like NUMSUB, for shard channels.",
            "HELP",
            "    Print this help.");

    private ChannelCommands() {}

    static RespCommand.Handler subscribe(SubscriptionKind kind) {
        return (connection, request, arguments) ->
                connection.subscriber().subscribe(request, kind, names(arguments, 1));
    }

    static RespCommand.Handler unsubscribe(SubscriptionKind kind) {
        return (connection, request, arguments) ->
                connection.subscriber().unsubscribe(request, kind, names(arguments, 1));
    }

    private static List<byte[]> names(Arguments arguments, int first) {
        return IntStream.range(first, arguments.size())
                .mapToObj(index -> Publishing.channel(arguments, index))
                .toList();
    }

    /**
     * Answers {@code PING} of a subscriber in RESP2, which has the form of a message. Returns false for a command that
     * runs as usual.
     *
     * @throws CommandException if a subscriber may not send the command
     */
    static boolean answersSubscriber(
            RespConnection connection, Request request, RespCommand command, Arguments arguments) {
        if (request.version3() || !connection.isSubscribed() || WHILE_SUBSCRIBED.contains(command.name())) {
            return false;
        } else if (!command.name().equals("ping")) {
            String subcommand = command.subcommands().isEmpty() || arguments.size() == 1
                    ? ""
                    : "|" + arguments.text(1).toLowerCase(Locale.ROOT);
            throw new CommandException("ERR Can't execute '" + command.name() + subcommand
                    + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context");
        } else if (arguments.size() > 2) {
            throw CommandException.arity("ping");
        }
        connection.answer(request, out -> {
            out.array(2);
            out.bulk("pong");
            out.bulk(arguments.size() == 1 ? new byte[0] : arguments.bytes(1));
        });
        return true;
    }

    // ---- PUBSUB ----

    static void pubsub(RespConnection connection, Request request, Arguments arguments) {
        String subcommand = arguments.text(1).toUpperCase(Locale.ROOT);
        SubscriptionKind kind =
                subcommand.startsWith("SHARD") ? SubscriptionKind.SHARD_CHANNEL : SubscriptionKind.CHANNEL;
        ChannelCensus census = connection.server().redis().waits().census();
        List<byte[]> names = names(arguments, 2);
        switch (subcommand) {
            case "HELP" ->
                connection.answer(request, out -> {
                    out.array(HELP.size());
                    HELP.forEach(out::simple);
                });
            case "NUMPAT" ->
                ask(
                        connection,
                        request,
                        caller -> census.patterns(caller).thenApply(count -> out -> out.integer(count)));
            case "NUMSUB", "SHARDNUMSUB" ->
                ask(
                        connection,
                        request,
                        caller -> census.subscribers(caller, kind, names)
                                .thenApply(counts -> out -> writeCounts(out, names, counts)));
            default -> {
                if (names.size() > 1) {
                    throw new CommandException("ERR unknown subcommand or wrong number of arguments for '"
                            + arguments.shown(1) + "'. Try PUBSUB HELP.");
                }
                byte[] pattern = names.isEmpty() ? new byte[] {'*'} : names.getFirst();
                ask(
                        connection,
                        request,
                        caller -> census.channels(caller, kind, pattern).thenApply(channels -> out -> {
                            out.array(channels.size());
                            channels.forEach(out::bulk);
                        }));
            }
        }
    }

    private static void writeCounts(RespWriter out, List<byte[]> names, List<Long> counts) {
        out.array(2 * names.size());
        for (int i = 0; i < names.size(); i++) {
            out.bulk(names.get(i));
            out.integer(counts.get(i));
        }
    }

    /** Asks all nodes, when earlier commands are answered and there is memory for the answers. */
    private static void ask(
            RespConnection connection,
            Request request,
            Function<Caller, CompletionStage<Consumer<RespWriter>>> question) {
        new PendingRead(connection, request) {
            @Override
            void begin(ReadTerms terms) {
                withMemory(ChannelCensus.BYTES_MAX, () -> {
                    try {
                        CompletionStage<Consumer<RespWriter>> answer =
                                question.apply(connection.login().caller());
                        Executor suspended = suspend();
                        var _ = answer.whenComplete((reply, failure) -> suspended.execute(() -> {
                            if (failure == null) {
                                reply(REPLY_BYTES, reply);
                            } else {
                                boolean wrapped = failure instanceof CompletionException;
                                failed(ServiceException.ofRead(
                                        wrapped && failure.getCause() != null ? failure.getCause() : failure));
                            }
                        }));
                    } catch (ServiceException e) {
                        failed(e);
                    }
                });
            }
        }.start(Consistency.STALE);
    }
}
