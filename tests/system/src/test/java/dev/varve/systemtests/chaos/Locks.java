package dev.varve.systemtests.chaos;

import dev.varve.systemtests.chaos.Session.Reply;
import dev.varve.testkit.history.Outcome.Kind;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Holds a lock in each shard, and keeps its ETag until a merge has ended. It then renews the lock with
 * {@code If-Match}. Nobody else writes these keys, so that must succeed. Other clients seldom keep an ETag so long.
 */
final class Locks implements Workload {

    private static final Duration PAUSE = Duration.ofMillis(300);

    private final Chaos chaos;
    private final ShardOperator operator;
    private final List<String> prefixes;
    private final Map<String, Held> held = new HashMap<>();
    private final AtomicInteger renewals = new AtomicInteger();

    /** @param merges how many had ended when the lock was written */
    private record Held(String key, String revision, long merges) {}

    /** @param prefixes one in each of the first shards */
    Locks(Chaos chaos, ShardOperator operator, List<String> prefixes) {
        this.chaos = chaos;
        this.operator = operator;
        this.prefixes = prefixes;
    }

    @Override
    public void step(Session session) throws InterruptedException {
        for (String prefix : prefixes) {
            Held lock = held.get(prefix);
            if (lock == null) {
                take(session, prefix);
            } else if (operator.merges() > lock.merges) {
                renew(session, prefix, lock);
            }
        }
        Thread.sleep(PAUSE);
    }

    /** Takes a new key, since a write with an unknown outcome may still change the last one. */
    private void take(Session session, String prefix) throws InterruptedException {
        String key = prefix + "lock/" + session.newName();
        long merges = operator.merges();
        Reply reply = session.batch(List.of(), List.of("{\"put\":{\"key\":\"" + key + "\",\"value\":\"1\"}}"));
        if (reply.isDone()) {
            held.put(prefix, new Held(key, StoreClient.revisionIn(reply.text()), merges));
        }
    }

    private void renew(Session session, String prefix, Held lock) throws InterruptedException {
        Reply reply = session.putIfMatch(lock.key, lock.revision, "2");
        if (reply.kind() == Kind.MISSED) {
            chaos.violation(Check.HISTORIES, "nobody has changed " + lock + ", but If-Match gets " + reply.text());
        } else if (reply.isDone()
                && session.putIfMatch(lock.key, lock.revision, "3").isDone()) {
            chaos.violation(Check.HISTORIES, "If-Match succeeds twice with " + lock);
        }
        renewals.addAndGet(reply.isDone() ? 1 : 0);
        if (reply.kind() != Kind.REFUSED) {
            held.remove(prefix);
        }
    }

    @Override
    public void finish(Session session) throws InterruptedException {
        for (Map.Entry<String, Held> lock : Map.copyOf(held).entrySet()) {
            renew(session, lock.getKey(), lock.getValue());
        }
    }

    @Override
    public boolean hasWorked() {
        return renewals.get() > 0;
    }

    @Override
    public String summary() {
        return renewals + " locks renewed with If-Match";
    }
}
