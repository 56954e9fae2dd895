package dev.varve.redisserver.resp;

import dev.varve.http.net.Connection;
import dev.varve.http.net.EventLoopContext;
import dev.varve.http.net.EventLoops;
import dev.varve.redis.Arguments;
import dev.varve.redisserver.resp.ClientQuestion.Action;
import dev.varve.redisserver.waits.SubscriptionKind;
import dev.varve.sequencer.Consistency;
import dev.varve.service.ReadTerms;
import dev.varve.service.admin.Questions.Topic;
import io.netty.util.NetUtil;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Lists, kills and unblocks the connections of Redis clients, on all nodes. */
final class Clients {

    /** The most that one node contributes to a list. Its answer ends soon after this size, and the list is refused. */
    private static final int LIST_BYTES_MAX = 4 << 20;

    /** The memory that a list takes at first for each connection of this node. Other nodes have about as many. */
    private static final int CONNECTION_BYTES = 1 << 10;

    /** Clients expect the sizes of Redis's buffers, which Varve does not have. */
    private static final String BUFFERS = "qbuf=0 qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=0";

    private Clients() {}

    /** Returns whether a subcommand of {@code CLIENT} concerns other connections. */
    static boolean concernsOthers(Arguments arguments) {
        return arguments.is(1, "LIST") || arguments.is(1, "KILL") || arguments.is(1, "UNBLOCK");
    }

    /** {@code CLIENT LIST}, {@code KILL} or {@code UNBLOCK}. */
    static void ask(RespConnection connection, Request request, Arguments arguments) {
        RespServer server = connection.server();
        ClientQuestion question = ClientQuestion.of(
                arguments, connection.session().id(), connection.login().caller());
        boolean lists = question.action() == Action.LIST;
        long expected =
                lists ? (long) CONNECTION_BYTES * connection.loop().network().connections() : 0;
        new PendingRead(connection, request) {
            @Override
            void begin(ReadTerms terms) {
                withMemory(memoryFor((int) Math.min(expected, server.shareBytes())), () -> {
                    var _ = server.admin()
                            .questions()
                            .askAll(Topic.CONNECTIONS, question.encode())
                            .thenAcceptAsync(this::answered, suspend());
                });
            }

            private void answered(List<byte[]> answers) {
                String lines = answers.stream()
                        .map(answer -> new String(answer, StandardCharsets.ISO_8859_1))
                        .collect(Collectors.joining());
                if (question.action() == Action.KILL
                        && lines.lines().anyMatch(Long.toString(question.asker())::equals)) {
                    connection.takeNoMore();
                }
                if (lists && answers.stream().anyMatch(answer -> answer.length > LIST_BYTES_MAX)) {
                    reply(
                            0,
                            out -> out.error("ERR the list of a node has more than " + LIST_BYTES_MAX
                                    + " bytes. Choose connections by TYPE or ID"));
                } else if (lines.length() > server.shareBytes()) {
                    reply(0, out -> out.error("ERR " + server.exceedsShare("the reply", lines.length())));
                } else if (lists) {
                    reply(lines.length(), out -> out.verbatim(lines));
                } else if (arguments.size() > 3 || !arguments.is(1, "KILL")) {
                    reply(Long.BYTES, out -> out.integer(lines.lines().count()));
                } else {
                    reply(0, lines.isEmpty() ? out -> out.error("ERR No such client") : RespWriter::ok);
                }
            }
        }.start(Consistency.STALE);
    }

    /** Answers with a line for each connection: its description, or its id if it was affected. */
    static CompletionStage<byte[]> answer(EventLoops loops, byte[] bytes) {
        ClientQuestion question = ClientQuestion.decode(bytes);
        AtomicInteger listedBytes = new AtomicInteger();
        CompletableFuture<String> all = CompletableFuture.completedFuture("");
        for (EventLoopContext loop : loops.all()) {
            all = all.thenCombine(
                    CompletableFuture.supplyAsync(() -> answer(loop, question, listedBytes), loop.eventLoop()),
                    String::concat);
        }
        return all.thenApply(lines -> lines.getBytes(StandardCharsets.ISO_8859_1));
    }

    private static String answer(EventLoopContext loop, ClientQuestion question, AtomicInteger listedBytes) {
        StringBuilder lines = new StringBuilder();
        for (Connection each : loop.connections()) {
            if (each instanceof RespConnection connection && matches(connection, question)) {
                if (question.action() == Action.LIST) {
                    String line = listedBytes.get() <= LIST_BYTES_MAX ? line(connection) : "";
                    listedBytes.addAndGet(line.length());
                    lines.append(line);
                } else if (affect(connection, question)) {
                    lines.append(connection.session().id()).append('\n');
                }
            }
        }
        return lines.toString();
    }

    /** Finds a connection of this node by its id, if it has logged in as a user. */
    static CompletionStage<Optional<RespConnection>> find(EventLoops loops, long id, String login) {
        CompletableFuture<Optional<RespConnection>> found = CompletableFuture.completedFuture(Optional.empty());
        for (EventLoopContext loop : loops.all()) {
            found = found.thenCombine(
                    CompletableFuture.supplyAsync(() -> find(loop, id, login), loop.eventLoop()),
                    (earlier, here) -> earlier.or(() -> here));
        }
        return found;
    }

    private static Optional<RespConnection> find(EventLoopContext loop, long id, String login) {
        for (Connection each : loop.connections()) {
            if (each instanceof RespConnection connection
                    && connection.session().id() == id
                    && property(connection, "login").equals(login)) {
                return Optional.of(connection);
            }
        }
        return Optional.empty();
    }

    private static boolean matches(RespConnection connection, ClientQuestion question) {
        return question.filters().entrySet().stream()
                .allMatch(filter -> matches(connection, filter.getKey(), filter.getValue()));
    }

    private static boolean matches(RespConnection connection, String name, Set<String> values) {
        if (name.equals(ClientQuestion.AGE)) {
            long seconds = connection.session().ageSeconds(connection.loop().now());
            return values.stream().anyMatch(least -> seconds >= Long.parseLong(least));
        }
        return values.contains(property(connection, name));
    }

    private static boolean affect(RespConnection connection, ClientQuestion question) {
        if (question.action() == Action.UNBLOCK || question.action() == Action.FAIL) {
            BlockedClient blocked = connection.blocked();
            if (blocked != null) {
                connection.guard(() -> blocked.unblock(question.action() == Action.FAIL));
            }
            return blocked != null;
        }
        if (connection.session().id() == question.asker()) {
            return question.action() == Action.KILL; // It is closed after its reply.
        }
        connection.abort();
        return true;
    }

    /** Returns a property by which commands select connections. */
    static String property(RespConnection connection, String name) {
        return switch (name) {
            case "id" -> Long.toString(connection.session().id());
            case "addr" -> address(connection.channel().remoteAddress());
            case "laddr" -> address(connection.channel().localAddress());
            case "user" -> Objects.requireNonNullElse(connection.login().name(), "default");
            // A user can be named "default", but not "anonymous".
            case "login" -> Objects.requireNonNullElse(connection.login().name(), "anonymous");
            case "type" -> connection.isSubscribed() ? "pubsub" : "normal";
            default -> throw new IllegalArgumentException("a connection has no property " + name);
        };
    }

    /** Describes a connection with the fields of Redis 7.2. Some clients refuse later ones, such as "watch". */
    static String line(RespConnection connection) {
        Session session = connection.session();
        long now = connection.loop().now();
        String flags = (connection.server().monitors().has(connection) ? "O" : "")
                + (connection.blocked() == null ? "" : "b")
                + (connection.isSubscribed() ? "P" : "")
                + (connection.queue().isOpen() ? "x" : "")
                + (connection.tracking() == null ? "" : "t");
        return "id=" + session.id() + " addr=" + property(connection, "addr") + " laddr="
                + property(connection, "laddr")
                + " fd=-1 name=" + Session.listed(session.name()) + " age=" + session.ageSeconds(now) + " idle="
                + session.idleSeconds(now)
                + " flags=" + (flags.isEmpty() ? "N" : flags) + " db="
                + session.database().number()
                + " sub=" + connection.subscriptions(SubscriptionKind.CHANNEL)
                + " psub=" + connection.subscriptions(SubscriptionKind.PATTERN)
                + " ssub=" + connection.subscriptions(SubscriptionKind.SHARD_CHANNEL)
                + " multi=" + (connection.queue().isOpen() ? connection.queue().size() : -1) + " " + BUFFERS
                + " omem=" + connection.unsentBytes() + " tot-mem=0 events=r cmd=" + session.lastCommand()
                + " user=" + property(connection, "user") + " redir=" + TrackingCommands.redirect(connection) + " resp="
                + (session.version3() ? 3 : 2)
                + " lib-name=" + session.libraryName() + " lib-ver=" + session.libraryVersion() + "\n";
    }

    private static String address(@Nullable SocketAddress address) {
        return address instanceof InetSocketAddress internet && internet.getAddress() != null
                ? NetUtil.toSocketAddressString(internet.getAddress().getHostAddress(), internet.getPort())
                : "?:0";
    }
}
