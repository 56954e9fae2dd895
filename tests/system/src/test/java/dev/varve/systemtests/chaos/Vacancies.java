package dev.varve.systemtests.chaos;

import dev.varve.systemtests.chaos.Session.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.random.RandomGenerator;

/**
 * {@code WATCH} of a missing key, while a rival creates that key and removes it again. {@code EXEC} must then fail.
 * Some transactions wait for the rival, and some race with it. Some wait for seconds, so that a leader changes or a
 * shard splits between {@code WATCH} and {@code EXEC}. A transaction may also fail without a rival.
 */
final class Vacancies implements Workload {

    /** They lie in different shards. */
    private static final List<String> PREFIXES = List.of("a-side/vacancy/", "e-side/vacancy/");

    private static final Duration PAUSE = Duration.ofMillis(300);
    private static final int HOLD_MILLIS_MAX = 5_000;

    private final Chaos chaos;
    private final Clients clients;
    private final Session rival;
    private final AtomicLong committed = new AtomicLong();
    private final AtomicLong overtaken = new AtomicLong();

    private enum Type {
        STRING,
        LIST,
        SORTED_SET
    }

    /**
     * A transaction with a known outcome. A counter beside the watched key counts the creations of that key.
     *
     * @param creations the counter, as it was read after {@code WATCH}
     * @param creationsInExec the counter within the transaction; the same as before if it was not read there
     * @param wasCreated whether a creation began after {@code WATCH}, and was acknowledged before {@code EXEC}
     */
    record Attempt(String key, String creations, String creationsInExec, boolean wasCreated, boolean isCommitted) {

        boolean isWrong() {
            return isCommitted && (wasCreated || !creations.equals(creationsInExec));
        }
    }

    Vacancies(Chaos chaos, Clients clients) {
        this.chaos = chaos;
        this.clients = clients;
        this.rival = clients.newSession();
    }

    @Override
    public void step(Session session) throws InterruptedException {
        RandomGenerator random = session.random();
        Type type = Type.values()[random.nextInt(Type.values().length)];
        String key = anyPrefix(random) + type;
        List<String> watch =
                random.nextBoolean() ? List.of("WATCH", key) : List.of("WATCH", anyPrefix(random) + "unused", key);
        Reply before = session.redis(List.of(watch, List.of("GET", counter(key))));
        if (before.isDone()) {
            attempt(session, type, key, before.text());
        }
        Thread.sleep(PAUSE);
    }

    private void attempt(Session session, Type type, String key, String creations) throws InterruptedException {
        RandomGenerator random = session.random();
        AtomicBoolean created = new AtomicBoolean();
        boolean hasRival = random.nextInt(4) > 0;
        boolean races = random.nextInt(3) == 0;
        Thread visit = clients.start(rival, _ -> created.set(hasRival && visit(type, key)));
        if (!races) {
            visit.join();
            Thread.sleep(random.nextInt(8) == 0 ? random.nextInt(HOLD_MILLIS_MAX) : 0);
        }
        boolean wasCreated = created.get();
        // Only a race needs the counter. Without it, the transaction may have no key in the watched shard.
        List<List<String>> commands = new ArrayList<>(races ? List.of(List.of("GET", counter(key))) : List.of());
        commands.add(List.of("SET", anyPrefix(random) + "taken", session.newName()));
        Reply reply = session.transaction(commands);
        visit.join();
        if (reply.isDone()) {
            boolean isCommitted = !reply.text().equals("nil");
            String inExec = isCommitted && races ? reply.elements().getFirst() : creations;
            check(new Attempt(key, creations, inExec, wasCreated, isCommitted));
        }
    }

    private void check(Attempt attempt) {
        if (attempt.isWrong()) {
            chaos.violation(Check.WATCHED_KEYS, "EXEC succeeds although its watched key was created: " + attempt);
        }
        committed.addAndGet(attempt.isCommitted ? 1 : 0);
        overtaken.addAndGet(attempt.wasCreated ? 1 : 0);
    }

    /** Creates the key, and removes it in any way. Returns whether the creation was acknowledged. */
    private boolean visit(Type type, String key) throws InterruptedException {
        rival.wander();
        String value = rival.newName();
        List<String> create = switch (type) {
            case STRING -> List.of("SET", key, value);
            case LIST -> List.of("RPUSH", key, value);
            case SORTED_SET -> List.of("ZADD", key, "1", value);
        };
        List<String> take = switch (type) {
            case STRING -> List.of("GETDEL", key);
            case LIST -> List.of("LPOP", key, "100");
            case SORTED_SET -> List.of("ZPOPMIN", key, "100");
        };
        Reply creation = rival.transaction(List.of(create, List.of("INCR", counter(key))));
        var _ = switch (rival.random().nextInt(4)) {
            case 0 -> rival.redis(List.of(List.of("DEL", key)));
            case 1 -> rival.redis(List.of(List.of("PEXPIRE", key, "1")));
            case 2 -> rival.batch(List.of(), List.of("{\"deleteRange\":{\"prefix\":\"" + key + "\"}}"));
            default -> rival.redis(List.of(take));
        };
        return creation.isDone();
    }

    private static String anyPrefix(RandomGenerator random) {
        return PREFIXES.get(random.nextInt(PREFIXES.size()));
    }

    private static String counter(String key) {
        return key.replace("vacancy/", "vacancy/creations/");
    }

    /** Removes the keys, since one may still expire while the nodes are compared. */
    @Override
    public void finish(Session session) throws IOException, InterruptedException {
        var _ = session.require(PREFIXES.stream()
                .map(prefix -> List.of("DEL", prefix + Type.STRING))
                .toList());
    }

    @Override
    public boolean hasWorked() {
        return committed.get() > 0 && overtaken.get() > 0;
    }

    @Override
    public String summary() {
        return "%,d transactions with WATCH committed, and %,d followed a creation of their key"
                .formatted(committed.get(), overtaken.get());
    }
}
