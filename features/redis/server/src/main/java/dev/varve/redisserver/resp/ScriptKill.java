package dev.varve.redisserver.resp;

import dev.varve.protocol.NodeReports.Missing;
import dev.varve.redis.script.Scripts;
import dev.varve.sequencer.Consistency;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ReadTerms;
import dev.varve.service.admin.Questions;
import dev.varve.service.admin.Questions.Topic;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;

/** {@code SCRIPT KILL}. It asks all nodes, because scripts run on the leader, and those that only read on any node. */
public final class ScriptKill extends PendingRead {

    private static final byte[] NONE = {0};
    private static final byte[] KILLED = {1};

    ScriptKill(RespConnection connection, Request request) {
        super(connection, request);
    }

    /** Lets other nodes end the scripts on this one. A node without a port for Redis clients runs scripts too. */
    public static void answer(Questions questions, Scripts scripts) {
        questions.answer(Topic.SCRIPTS, question -> CompletableFuture.completedFuture(kill(scripts, question)));
    }

    /** @param question the name of a user; empty for all users */
    private static byte[] kill(Scripts scripts, byte[] question) {
        String user = new String(question, StandardCharsets.UTF_8);
        return scripts.kill(tenant -> user.isEmpty() || tenant.user().equals(user)) ? KILLED : NONE;
    }

    void start() {
        start(Consistency.STALE);
    }

    @Override
    void begin(ReadTerms terms) {
        RespServer server = connection().server();
        Caller caller = connection().login().caller();
        byte[] question = (caller.has(Permission.ADMIN) ? "" : caller.name()).getBytes(StandardCharsets.UTF_8);
        byte[] own = kill(server.scripts(), question);
        var _ = server.admin()
                .questions()
                .askEach(Topic.SCRIPTS, question)
                .thenAcceptAsync(others -> answered(own, others), suspend());
    }

    private void answered(byte[] own, Questions.Answers others) {
        if (Arrays.equals(own, KILLED)
                || others.byNode().values().stream().anyMatch(answer -> Arrays.equals(answer, KILLED))) {
            reply(0, RespWriter::ok);
            return;
        }
        String missing = others.missing().stream().map(Missing::node).collect(Collectors.joining(", "));
        String remark = missing.isEmpty()
                ? ""
                : " These nodes did not answer, so their scripts end at the time limit: " + missing;
        reply(remark.length(), out -> out.error("NOTBUSY No scripts in execution right now." + remark));
    }
}
