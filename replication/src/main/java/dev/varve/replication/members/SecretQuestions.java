package dev.varve.replication.members;

import dev.varve.commands.users.SecretUses;
import dev.varve.commands.users.SecretUses.Report;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.CallFuture;
import dev.varve.replication.transport.RaftTransport;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Asks the other members when secrets were last used there, and answers their questions. Thread-safe. */
public final class SecretQuestions implements SecretUses.Others {

    private static final long ANSWER_MILLIS = 2000;

    private final RaftTransport transport;
    private final Supplier<List<String>> others;
    private final PeerStatusTable statuses;

    /** @param others returns the names of the other members */
    public SecretQuestions(RaftTransport transport, Supplier<List<String>> others, PeerStatusTable statuses) {
        this.transport = transport;
        this.others = others;
        this.statuses = statuses;
    }

    /** Connects the uses on this node with those on the other members, in both directions. */
    public void share(SecretUses own) {
        own.include(this);
        transport.handle(MessageIds.SECRET_USES, (from, body, reply) -> {
            BodyReader in = new BodyReader(body);
            List<Long> ids = new ArrayList<>();
            for (int left = in.u8(); left > 0; left--) {
                ids.add(in.i64());
            }
            Report here = own.here(ids);
            BodyWriter out = new BodyWriter(64).i64(here.sinceMicros());
            ids.forEach(id -> out.i64(here.lastMicros().getOrDefault(id, 0L)));
            reply.answer(out.bytes());
        });
    }

    @Override
    public void ask(List<Long> ids, Consumer<Report> callback) {
        CompletableFuture<Report> all = CompletableFuture.completedFuture(Report.NONE);
        for (String node : others.get()) {
            all = all.thenCombine(ask(node, ids), Report::and);
        }
        var _ = all.thenAccept(callback);
    }

    private CompletableFuture<Report> ask(String node, List<Long> ids) {
        Report silent = new Report(Map.of(), 0, List.of(node));
        if (!statuses.isReachable(node) || statuses.newestMessage(node).orElse(0) < MessageIds.SECRET_USES) {
            return CompletableFuture.completedFuture(silent);
        }
        BodyWriter question = new BodyWriter(64).u8(ids.size());
        ids.forEach(question::i64);
        CallFuture answer = new CallFuture();
        transport.call(node, MessageIds.SECRET_USES, question.bytes(), ANSWER_MILLIS, answer);
        return answer.thenApply(body -> decode(body, ids)).exceptionally(failure -> silent);
    }

    private static Report decode(byte[] body, List<Long> ids) {
        BodyReader in = new BodyReader(body);
        long sinceMicros = in.i64();
        Map<Long, Long> last = new HashMap<>();
        for (long id : ids) {
            long micros = in.i64();
            if (micros != 0) {
                last.put(id, micros);
            }
        }
        return new Report(last, sinceMicros, List.of());
    }
}
