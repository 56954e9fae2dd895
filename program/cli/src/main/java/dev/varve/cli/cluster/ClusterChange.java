package dev.varve.cli.cluster;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import dev.varve.client.OutcomeUnknownException;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.QueryParameters;
import dev.varve.protocol.RequestTarget;
import dev.varve.protocol.Routes;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** What the commands have in common that change a cluster: any node takes them, and brings them to the leader. */
abstract sealed class ClusterChange implements Callable<Integer> {

    private static final Duration PAUSE = Duration.ofMillis(200);

    private final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    private ClusterChange(Console console) {
        this.console = console;
    }

    /**
     * Sends the request, and prints its result.
     *
     * @param words turns the server's answer into that sentence
     */
    int change(String method, RequestTarget target, UnaryOperator<String> words) throws IOException {
        String answer;
        try (VarveClient client = connection.connect()) {
            answer = ToolClient.of(client)
                    .document(method, target.text(), null, null)
                    .text();
        }
        console.println(words.apply(answer));
        return ExitCode.OK;
    }

    /**
     * The same for a change of the members: if its outcome is not known it is asked for again, which does no harm,
     * until that is known or the time is over.
     */
    int changeMembers(String method, RequestTarget target, UnaryOperator<String> words) throws IOException {
        long begun = console.ticker().nanos();
        while (true) {
            try {
                return change(method, target, words);
            } catch (OutcomeUnknownException e) {
                if (console.ticker().nanos() - begun >= connection.timeout().toNanos()) {
                    throw new Failure(
                            "It is unknown whether the members were changed. Check with 'varve cluster status', or"
                                    + " repeat the command.",
                            e);
                }
                pause();
            }
        }
    }

    private static void pause() throws IOException {
        try {
            Thread.sleep(PAUSE);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("interrupted");
        }
    }

    /** Lets a node join. */
    @Command(
            name = "add",
            description = {
                "Allows a node to join the cluster.",
                "The node becomes a member when it has caught up, which 'varve cluster status' shows. Start"
                        + " it with an empty data directory, a new --node-id, and one or more members in --peers."
            })
    static final class Add extends ClusterChange {

        @Parameters(paramLabel = "ID", description = "The --node-id of the node.")
        private String id = "";

        @Option(
                names = "--learner",
                description = "Join as a learner: it has all data, but does not vote until it is promoted.")
        private boolean learner;

        Add(Console console) {
            super(console);
        }

        @Override
        public Integer call() throws IOException {
            RequestTarget target = new RequestTarget(Routes.MEMBERS)
                    .with(QueryParameters.ID, id)
                    .with(QueryParameters.LEARNER, learner ? "true" : null);
            return changeMembers("POST", target, answer -> result(ClusterStatus.parse(answer)));
        }

        /** The status shows no vote for a member that has never answered. */
        private String result(ClusterStatus status) {
            boolean isMember = status.members().stream()
                    .filter(member -> member.name().equals(id))
                    .anyMatch(member -> member.voter()
                            || member.learner()
                            || (!member.reachable() && status.awaited() != null && !status.awaits(id)));
            return isMember
                    ? id + " is a member already."
                    : id + " is awaited as a " + (learner ? "learner" : "voter")
                            + ". It joins when it runs and has caught up; 'varve cluster status' shows that.";
        }
    }

    /** Lets a learner vote. */
    @Command(
            name = "promote",
            description = {"Lets a learner vote.", "If it is far behind, it first catches up in the background."})
    static final class Promote extends ClusterChange {

        @Parameters(paramLabel = "ID", description = "The --node-id of the node.")
        private String id = "";

        Promote(Console console) {
            super(console);
        }

        @Override
        public Integer call() throws IOException {
            String path = Routes.PROMOTE.replace(Routes.ID, RequestTarget.encode(id.getBytes(StandardCharsets.UTF_8)));
            return changeMembers("POST", new RequestTarget(path), _ -> id + " will vote when it has caught up.");
        }
    }

    /** Removes a member. */
    @Command(
            name = "remove",
            description = {
                "Removes a member, whether it runs or not.",
                "If it is the leader, another node takes over. The removed node keeps its files, reports that"
                        + " it was removed, and can be stopped. To return, it must be added again."
            })
    static final class Remove extends ClusterChange {

        @Parameters(paramLabel = "ID", description = "The --node-id of the node.")
        private String id = "";

        Remove(Console console) {
            super(console);
        }

        @Override
        public Integer call() throws IOException {
            return changeMembers(
                    "DELETE",
                    new RequestTarget(Routes.MEMBERS).with(QueryParameters.ID, id),
                    _ -> id + " was removed from the cluster.");
        }
    }

    /** Moves leadership. */
    @Command(
            name = "transfer",
            description = {
                "Transfers leadership to the given member, or to the most up-to-date one.",
                "Requests wait for a moment."
            })
    static final class Transfer extends ClusterChange {

        @Parameters(paramLabel = "ID", arity = "0..1", description = "The --node-id of the new leader.")
        private @Nullable String id;

        Transfer(Console console) {
            super(console);
        }

        @Override
        public Integer call() throws IOException {
            String to = id;
            return change(
                    "POST",
                    new RequestTarget(Routes.TRANSFER_LEADERSHIP).with(QueryParameters.TO, to),
                    _ -> "Leadership is being transferred to " + (to == null ? "another member." : to + "."));
        }
    }
}
