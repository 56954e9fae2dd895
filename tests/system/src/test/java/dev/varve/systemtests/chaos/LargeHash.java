package dev.varve.systemtests.chaos;

import dev.varve.systemtests.chaos.Session.Reply;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;

/**
 * Renames a hash back and forth between two shards. It exceeds a batch, so it crosses in pieces. Exactly one of its two
 * names must exist, and have all fields.
 */
final class LargeHash implements Workload {

    private static final int FIELDS = 40;
    private static final int VALUE_BYTES = 16 << 10;

    /** Each rename adds the whole hash to the log, and to the archive. */
    private static final Duration PAUSE = Duration.ofSeconds(8);

    private static final Duration POLL = Duration.ofMillis(200);

    /** Returns the index of the name that has the whole hash, if the other one is absent. */
    private static final String CHECK = """
            local sizes = {redis.call('hlen', KEYS[1]), redis.call('hlen', KEYS[2])}
            local at = sizes[1] > 0 and 1 or 2
            if sizes[at] ~= tonumber(ARGV[1]) or sizes[3 - at] ~= 0 then
              return 'the sizes ' .. sizes[1] .. ' and ' .. sizes[2]
            elseif redis.call('hget', KEYS[at], ARGV[2]) ~= ARGV[3] then
              return 'a wrong field ' .. ARGV[2]
            end
            return at - 1
            """;

    private final Chaos chaos;
    private final ShardOperator operator;
    private final List<String> names;
    private final AtomicInteger renames = new AtomicInteger();
    private int fields;
    private long dueNanos;

    LargeHash(Chaos chaos, ShardOperator operator, String one, String other) {
        this.chaos = chaos;
        this.operator = operator;
        this.names = List.of(one, other);
    }

    private static String value(int field) {
        return "%04d".formatted(field).repeat(VALUE_BYTES / 4);
    }

    @Override
    public void step(Session session) {
        if (fields < FIELDS) {
            fields += fill(session).isDone() ? 1 : 0;
        } else if (chaos.recorder().nanos() < dueNanos || !operator.spans(names)) {
            LockSupport.parkNanos(POLL.toNanos());
        } else {
            rename(session);
        }
    }

    /** A late copy of this script changes nothing, also after a rename. */
    private Reply fill(Session session) {
        String script = "if redis.call('exists', KEYS[2]) == 0 then redis.call('hset', KEYS[1], ARGV[1], ARGV[2]) end";
        return session.redis(
                List.of(List.of("EVAL", script, "2", names.getFirst(), names.getLast(), "f" + fields, value(fields))));
    }

    private void rename(Session session) {
        Reply place = session.redis(List.of(check(session.random().nextInt(FIELDS))));
        if (place.isDone() && isWhole(place.text())) {
            int from = Integer.parseInt(place.text().substring(1));
            // An earlier rename with an unknown outcome may come in between.
            Reply reply =
                    session.redis(List.of(List.of("RENAME", names.get(from), names.get(1 - from))), "-ERR no such key");
            renames.addAndGet(reply.isDone() ? 1 : 0);
        }
        dueNanos = place.isDone() ? chaos.recorder().nanos() + PAUSE.toNanos() : 0;
    }

    private List<String> check(int field) {
        return List.of(
                "EVAL",
                CHECK,
                "2",
                names.getFirst(),
                names.getLast(),
                Integer.toString(FIELDS),
                "f" + field,
                value(field));
    }

    private boolean isWhole(String answer) {
        if (!answer.startsWith(":")) {
            chaos.violation(Check.HISTORIES, "the hash that is renamed between " + names + " has " + answer);
        }
        return answer.startsWith(":");
    }

    @Override
    public void finish(Session session) throws IOException, InterruptedException {
        for (int field = 0; field < FIELDS && fields == FIELDS; field++) {
            var _ = isWhole(session.require(List.of(check(field))).elements().getFirst());
        }
    }

    @Override
    public boolean hasWorked() {
        return renames.get() > 0;
    }

    @Override
    public String summary() {
        return renames + " renames of a large hash across shards";
    }
}
