package dev.varve.replication.users;

import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.SecretUses;
import dev.varve.sequencer.users.SecretUses.Report;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Asks the other members when secrets were last used there, and answers their questions. Thread-safe. */
public final class SecretQuestions implements SecretUses.Others {

    /** The request has the ids. The answer has the time since which uses are known, and the last use of each id. */
    public static final Rpc<List<Long>, List<Long>> CALL = Rpc.of(
            MessageIds.SECRET_USES,
            Codec.ofFields((out, ids) -> write(out.u8(ids.size()), ids), in -> read(in, in.u8())),
            Codec.of(
                    micros -> write(new BodyWriter(64), micros).bytes(),
                    body -> read(new BodyReader(body), body.length / Long.BYTES)));

    private static final long ANSWER_MILLIS = 2000;
    private static final Tenant TENANT = Tenant.user("(uses of secrets)");

    private final Peers peers;
    private final Supplier<List<String>> others;
    private final Predicate<String> isReachable;

    /** @param others returns the names of the other members */
    public SecretQuestions(Peers peers, Supplier<List<String>> others, Predicate<String> isReachable) {
        this.peers = peers;
        this.others = others;
        this.isReachable = isReachable;
    }

    /** Connects the uses on this node with those on the other members, in both directions. */
    public void share(RaftTransport transport, SecretUses own) {
        own.include(this);
        transport.handle(CALL.number(), CALL.handledBy(ids -> {
            Report here = own.here(ids);
            List<Long> micros = new ArrayList<>(List.of(here.sinceMicros()));
            ids.forEach(id -> micros.add(here.lastMicros().getOrDefault(id, 0L)));
            return CompletableFuture.completedFuture(micros);
        }));
    }

    @Override
    public void ask(List<Long> ids, Consumer<Report> callback) {
        List<String> nodes = others.get();
        List<String> reachable = nodes.stream().filter(isReachable).toList();
        Map<String, List<Long>> answers = new ConcurrentHashMap<>();
        peers.run(
                TENANT,
                () -> answers.putAll(peers.all(reachable, 0, CALL, ids, peers.in(ANSWER_MILLIS))
                        .values()),
                _ -> callback.accept(nodes.stream()
                        .map(node -> report(node, ids, answers.getOrDefault(node, List.of())))
                        .reduce(Report.NONE, Report::and)));
    }

    private static Report report(String node, List<Long> ids, List<Long> micros) {
        if (micros.size() <= ids.size()) {
            return new Report(Map.of(), 0, List.of(node));
        }
        Map<Long, Long> last = new HashMap<>();
        for (int i = 0; i < ids.size(); i++) {
            last.put(ids.get(i), micros.get(1 + i));
        }
        last.values().removeIf(time -> time == 0);
        return new Report(last, micros.getFirst(), List.of());
    }

    private static BodyWriter write(BodyWriter out, List<Long> numbers) {
        numbers.forEach(out::i64);
        return out;
    }

    private static List<Long> read(BodyReader in, int count) {
        return Stream.generate(in::i64).limit(count).toList();
    }
}
