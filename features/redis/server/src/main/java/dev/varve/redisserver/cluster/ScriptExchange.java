package dev.varve.redisserver.cluster;

import dev.varve.redis.script.Script;
import dev.varve.redis.script.SharedScripts;
import dev.varve.redis.script.SharedScripts.Offer;
import dev.varve.replication.messages.BodyReader;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Empty;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.admin.Questions;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Gatherers;
import org.jspecify.annotations.Nullable;

/**
 * Makes the script caches of all nodes act as one. Scripts stay out of the log, because users who may only read can
 * load them. A script travels in three ways:
 *
 * <ul>
 *   <li>{@code SCRIPT LOAD} {@linkplain #spread spreads} it before the reply, so that it survives its node.
 *   <li>A node that lacks a named script {@linkplain #fetch fetches} it before it answers {@code NOSCRIPT}.
 *   <li>Each node {@linkplain #catchUp catches up} now and then, so that scripts survive a rolling restart.
 * </ul>
 *
 * <p>Each question and answer carries the {@linkplain SharedScripts generation} of its sender, which spreads
 * {@code SCRIPT FLUSH}. {@code docs/formats/raft-messages.md} has the bytes. Nothing blocks. Thread-safe.
 */
public final class ScriptExchange {

    /** The pause between two calls of {@link #catchUp}. */
    public static final long LOOK_MILLIS = 250;

    /** The pause after a round of catching up in which another node has answered. */
    private static final long CATCH_UP_MILLIS = 2000;

    private static final long ANSWER_MILLIS = 3000;
    private static final int PIECE_BYTES = 128 << 10;
    private static final int NAMES_MAX = 1000;

    /** A load is repeated if a flush has passed it. After so many attempts, the flush counts as the later one. */
    private static final int ATTEMPTS_MAX = 3;

    private static final int DIGEST = 0;
    private static final int LIST = 1;
    private static final int FIND = 2;
    private static final int TEXT = 3;
    private static final int TAKE = 4;

    private static final Tenant TENANT = Tenant.user("(scripts)");

    private final SharedScripts cache;
    private final ServedStore served;
    private final Questions questions;
    private final Allocator allocator;

    /** The digest of each node with which this one has last caught up. One task at a time uses it. */
    private final Map<String, Long> digests = new HashMap<>();

    private volatile @Nullable Deadline nextRound;
    private CompletableFuture<Empty> catchingUp = CompletableFuture.completedFuture(Empty.EMPTY);

    /**
     * The answer of another node.
     *
     * @param wasBehind whether the question had a later generation than that node
     * @param generation the one to which the body belongs
     */
    private record Answer(String node, boolean wasBehind, long generation, BodyReader body) {}

    /** Creates the exchange, which answers the questions of other nodes from now on. */
    @SuppressWarnings("exports") // Allocator is exported only to some modules.
    public static ScriptExchange of(SharedScripts cache, ServedStore served, Questions questions, Allocator allocator) {
        ScriptExchange exchange = new ScriptExchange(cache, served, questions, allocator);
        questions.answer(
                Questions.Topic.SCRIPT_CACHE,
                question ->
                        exchange.host().peers().tasks().start(TENANT, () -> exchange.answer(new BodyReader(question))));
        return exchange;
    }

    private ScriptExchange(SharedScripts cache, ServedStore served, Questions questions, Allocator allocator) {
        this.cache = cache;
        this.served = served;
        this.questions = questions;
        this.allocator = allocator;
    }

    /**
     * Returns whether this node is in a cluster that shares its scripts. {@link #spread} and {@link #fetch} need it.
     */
    public boolean isActive() {
        return served.host() != null && served.replica().level() >= ClusterLevel.VERSION_0_7;
    }

    private NodeHost host() {
        return Objects.requireNonNull(served.host());
    }

    private CompletableFuture<Empty> start(Tenant tenant, Runnable work) {
        return host().peers().tasks().start(tenant, () -> {
            work.run();
            return Empty.EMPTY;
        });
    }

    /**
     * Passes a client's changes of the cache on to all nodes that answer.
     *
     * @param hasFlushed whether the client has {@linkplain SharedScripts#flush flushed} this node's cache
     * @param loaded the scripts that it has loaded since
     */
    public CompletableFuture<Empty> spread(Tenant tenant, boolean hasFlushed, List<Script> loaded) {
        return start(tenant, () -> {
            if (hasFlushed && !askAll(DIGEST, _ -> {}).stream().allMatch(Answer::wasBehind)) {
                cache.flush(); // This node had missed an earlier flush, so its generation was not new.
                var _ = askAll(DIGEST, _ -> {});
            }
            long generation = -1;
            for (int i = 0; i < ATTEMPTS_MAX && generation != cache.generation(); i++) {
                generation = cache.generation();
                cache.keep(loaded, tenant).stream()
                        .gather(Gatherers.windowFixed(NAMES_MAX))
                        .forEach(this::announce);
            }
        });
    }

    private void announce(List<Offer> offers) {
        var _ = askAll(TAKE, out -> write(out.text(host().peers().node()), offers));
    }

    /** Copies those of the named scripts into this node's cache that another node has. */
    public CompletableFuture<Empty> fetch(Tenant tenant, List<String> names) {
        return start(
                tenant,
                () -> names.stream().gather(Gatherers.windowFixed(NAMES_MAX)).forEach(some -> {
                    for (Answer answer : askAll(FIND, out -> out.texts(some))) {
                        offers(answer.body).forEach(offer -> take(answer.node, offer, answer.generation, tenant));
                    }
                }));
    }

    /** Begins to learn the flushes that this node has missed, and to fill its free room. For one thread. */
    public void catchUp() {
        Deadline due = nextRound;
        if (catchingUp.isDone() && (due == null || due.hasPassed()) && isActive()) {
            catchingUp = start(TENANT, () -> {
                List<Answer> answers = askAll(DIGEST, _ -> {});
                digests.keySet().retainAll(answers.stream().map(Answer::node).toList());
                answers.forEach(answer -> catchUp(answer.node, answer.body.i64()));
                nextRound = answers.isEmpty() ? null : host().peers().in(CATCH_UP_MILLIS);
            });
        }
    }

    /** Displaces no script, or two full caches would exchange their scripts for ever. */
    private void catchUp(String node, long digest) {
        if (Objects.equals(digests.get(node), digest)) {
            return;
        }
        Answer list = askOne(node, LIST, _ -> {});
        if (list != null
                && offers(list.body).stream()
                        .allMatch(offer -> !cache.hasRoomFor(offer) || take(node, offer, list.generation, TENANT))) {
            digests.put(node, digest);
        }
    }

    /** Adds the script of a node's offer to the cache. Returns false if its text could not be copied. */
    private boolean take(String node, Offer offer, long generation, Tenant caller) {
        byte[] own = cache.text(offer.name());
        if (own != null) {
            cache.add(offer, own, generation, caller);
            return true;
        }
        try (Account memory = allocator.open(Purpose.WORK)) {
            Deadline deadline = host().peers().in(ANSWER_MILLIS);
            if (!cache.canHold(offer)
                    || !memory.awaitBlocking(Allocator.sizeOf(offer.textBytes()), deadline::hasPassed)) {
                return false;
            }
            byte[] text = memory.allocate(offer.textBytes());
            for (int at = 0; at < text.length; at += PIECE_BYTES) {
                byte[] piece = piece(node, offer.name(), at);
                if (piece == null) {
                    return false;
                }
                System.arraycopy(piece, 0, text, at, piece.length);
            }
            cache.add(offer, text, generation, caller);
            return true;
        }
    }

    private byte @Nullable [] piece(String node, String name, int offset) {
        Answer answer = askOne(node, TEXT, out -> out.text(name).i32(offset));
        return answer == null ? null : answer.body.optionalBytes();
    }

    // ---- Questions and answers ----

    private List<Answer> askAll(int kind, Consumer<BodyWriter> fields) {
        return ask(host().members().others(), kind, fields);
    }

    private @Nullable Answer askOne(String node, int kind, Consumer<BodyWriter> fields) {
        return ask(List.of(node), kind, fields).stream().findAny().orElse(null);
    }

    private List<Answer> ask(List<String> nodes, int kind, Consumer<BodyWriter> fields) {
        long asked = cache.generation();
        BodyWriter question = new BodyWriter(64).i64(asked).u8(kind);
        fields.accept(question);
        return questions.ask(nodes, Questions.Topic.SCRIPT_CACHE, question.bytes(), ANSWER_MILLIS).entrySet().stream()
                .map(each -> {
                    BodyReader body = new BodyReader(each.getValue());
                    long before = body.i64();
                    var _ = cache.follow(before);
                    return new Answer(each.getKey(), before < asked, Math.max(before, asked), body);
                })
                .toList();
    }

    private byte[] answer(BodyReader question) {
        long generation = question.i64();
        BodyWriter out = new BodyWriter(64).i64(cache.follow(generation));
        switch (question.u8()) {
            case DIGEST ->
                out.i64(cache.loaded().stream()
                        .mapToLong(offer -> HexFormat.fromHexDigitsToLong(offer.name(), 0, 16))
                        .sum());
            case LIST -> write(out, cache.loaded());
            case FIND -> write(out, cache.offers(question.texts()));
            case TEXT -> {
                byte[] text = cache.text(question.text());
                int from = question.i32();
                out.optionalBytes(
                        text == null
                                ? null
                                : Arrays.copyOfRange(text, from, Math.min(text.length, from + PIECE_BYTES)));
            }
            case TAKE -> {
                String node = question.text();
                offers(question).forEach(offer -> take(node, offer, generation, TENANT));
            }
            default -> throw new IllegalArgumentException("a question about scripts has an unknown kind");
        }
        return out.bytes();
    }

    private static void write(BodyWriter out, List<Offer> offers) {
        out.list(offers, offer -> out.text(offer.name()).i32(offer.textBytes()).optionalText(offer.loader()));
    }

    private static List<Offer> offers(BodyReader in) {
        return in.list(() -> new Offer(in.text(), in.i32(), in.optionalText()));
    }
}
