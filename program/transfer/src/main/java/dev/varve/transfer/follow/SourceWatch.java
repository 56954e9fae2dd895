package dev.varve.transfer.follow;

import dev.varve.transfer.Outage;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.redis.Omissions;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisClients;
import dev.varve.transfer.redis.RedisConnection;
import dev.varve.transfer.redis.RedisInfo;
import dev.varve.transfer.redis.RedisSource;
import dev.varve.transfer.redis.WriteCounts;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Finds what the source has and the move lacks: other databases, writes after the order to switch, and keys that others
 * have deleted in the target. The watch must {@link #begin} before the followers ask for their last offsets. Each write
 * is then either applied or noticed. For one thread.
 */
final class SourceWatch {

    /** The source must take no write for so long before the last step, which cannot be undone. */
    private static final Duration REST = Duration.ofSeconds(2);

    /** The least that a command needs to name a key. */
    private static final int KEY_BYTES_MIN = 7;

    private interface Question<T> {
        T ask(RedisConnection redis, RedisAddress master) throws IOException;
    }

    private final Move move;
    private final Masters masters;
    private final Outage outage;
    private final Map<Slots, WriteCounts> counts = new HashMap<>();
    private final Set<String> reported = new HashSet<>();
    private long beganAt;

    SourceWatch(Move move, Masters masters) {
        this.move = move;
        this.masters = masters;
        this.outage = move.newOutage();
    }

    /** Refuses to leave out databases that the user may have overlooked. */
    void requireAllDatabases() {
        if (move.scope().mapping().allDatabases() || move.leavesOut(Loss.Kind.DATABASES)) {
            return;
        }
        for (Slots slots : masters.slots()) {
            Loss loss = Omissions.ofOtherDatabases(ask(slots, RedisInfo::of));
            if (loss != null) {
                throw new TransferException(loss.refusal());
            }
        }
    }

    /** Returns how many keys a master has for the move. For any thread. */
    long keys(Slots slots) {
        RedisInfo info = ask(slots, RedisInfo::of);
        return move.scope().databases().stream().mapToLong(info::keys).sum();
    }

    /** From now on, writes are noticed. */
    void begin() {
        masters.slots().forEach(slots -> counts.put(slots, ask(slots, WriteCounts::of)));
        beganAt = move.ticker().nanos();
    }

    /** Returns a positive number that stays the same while the source takes no write. */
    long fingerprint() {
        String all =
                counts.values().stream().map(WriteCounts::fingerprint).sorted().collect(Collectors.joining());
        return Long.parseUnsignedLong(Wording.digest(all), 16) >>> 2 | 1;
    }

    /** Waits until the watch has lasted long enough to notice a program that still runs. */
    void awaitRest() {
        try {
            Thread.sleep(REST.minusNanos(move.ticker().nanos() - beganAt));
        } catch (InterruptedException e) {
            // An interrupt repeats the order to stop.
        }
    }

    /** Describes the writes since the beginning of the watch; null if there were none. */
    @Nullable
    String writes() {
        List<String> found = new ArrayList<>();
        for (Slots slots : masters.slots()) {
            WriteCounts before = Objects.requireNonNull(counts.get(slots));
            WriteCounts now = ask(slots, WriteCounts::of);
            if (now.info().unappliedBytes() > 0) {
                found.add(masters.name(slots) + " is a replica, and has yet to apply "
                        + Wording.count(now.info().unappliedBytes(), "byte") + " of commands from its master.");
            } else if (now.hasWritesSince(before) && !isOnlyInOtherDatabases(slots)) {
                found.add(now.describeSince(before, "since the move was told to end", clients(slots)));
            }
        }
        return found.isEmpty() ? null : String.join(" ", found);
    }

    /** Programs may stay on the databases that are not moved. */
    private boolean isOnlyInOtherDatabases(Slots slots) {
        Position at = move.reached(slots);
        return !move.scope().mapping().allDatabases()
                && at != null
                && at.isInStream()
                && ask(slots, (redis, master) -> StreamTail.isOutside(move.scope(), at, redis, master));
    }

    /**
     * Describes a database that has other numbers of keys on the two sides; null if there is none. Another program has
     * then changed the target. The followers must have ended.
     *
     * <p>The source goes on to expire keys. So the number at the last offset lies between that at the beginning of the
     * watch and the present one. Writers widen this range by as many keys as their commands can have named.
     *
     * @param mayExpire whether the last step has set the deadlines in the target
     */
    @Nullable
    String changeOfTarget(boolean mayExpire) {
        Map<Integer, Long> stored = new LinkedHashMap<>();
        move.scope().databases().forEach(database -> stored.put(database, move.count(database)));
        List<RedisInfo> before = new ArrayList<>();
        List<RedisInfo> now = new ArrayList<>();
        long margin = 0;
        for (Slots slots : masters.slots()) {
            WriteCounts first = Objects.requireNonNull(counts.get(slots));
            WriteCounts last = ask(slots, WriteCounts::of);
            if (!first.isKnown() || !last.isKnown()) {
                sayOnce("Import cannot tell whether Redis has taken late writes, or whether both sides have the same"
                        + " number of keys, since Redis shows no count of changes.");
                return null;
            } else if (last.hasWritesSince(first)) {
                margin += Math.abs(offset(last) - offset(first)) / KEY_BYTES_MIN;
            }
            before.add(first.info());
            now.add(last.info());
        }
        for (Map.Entry<Integer, Long> each : stored.entrySet()) {
            int database = each.getKey();
            long keys = each.getValue();
            long first = before.stream().mapToLong(info -> info.keys(database)).sum();
            long last = now.stream().mapToLong(info -> info.keys(database)).sum();
            long lasting =
                    now.stream().mapToLong(info -> info.lastingKeys(database)).sum();
            // A repeated last step has no sample from its beginning, so it knows no upper bound.
            if (keys < Math.min(first, mayExpire ? lasting : last) - margin
                    || (!mayExpire && keys > Math.max(first, last) + margin)) {
                return "Redis has " + Wording.count(last, "key") + " in database " + database
                        + ", and its copy in Varve" + " has " + Wording.count(keys, "key")
                        + ". Another program has changed Varve during the move.";
            }
        }
        return null;
    }

    private static long offset(WriteCounts sample) {
        return sample.info().number("master_repl_offset");
    }

    /** Refuses to end a move whose source has a promoted replica with writes of its own. */
    void requireNoPromotion() {
        newPromotions().forEach(move::allow);
    }

    /** Returns the losses for replicas that have left, except those that an earlier call has returned. */
    List<Loss> newPromotions() {
        return masters.slots().stream()
                .flatMap(slots -> masters.promotions().find(ask(slots, RedisInfo::of), this::sayOnce).stream())
                .filter(loss -> reported.add(loss.message()))
                .toList();
    }

    private void sayOnce(String warning) {
        if (reported.add(warning)) {
            move.display().say(warning);
        }
    }

    /** Refuses to end a move with streams that differ. The source must rest. */
    void requireEqualStreams() {
        for (Slots slots : masters.slots()) {
            if (mayStreamsDiffer(slots)) {
                ask(slots, (redis, _) -> Optional.ofNullable(StreamComparison.run(move, slots, redis)))
                        .ifPresent(move::allow);
            }
        }
    }

    /** Takes the place of that comparison if the source does not rest. */
    void allowUncomparedStreams() {
        if (masters.slots().stream().anyMatch(this::mayStreamsDiffer)) {
            move.allow(new Loss(
                    Loss.Kind.TRIMMED,
                    "Redis does not replicate each trim or delete in a stream exactly, so streams may differ. They"
                            + " cannot be compared while Redis takes writes."));
        }
    }

    private boolean mayStreamsDiffer(Slots slots) {
        WriteCounts known = Objects.requireNonNull(counts.get(slots));
        boolean mayUseStreams =
                known.calls().isEmpty() || known.calls().keySet().stream().anyMatch(name -> name.startsWith("x"));
        return known.info().isRedisFrom(8, 2) && (mayUseStreams || move.mayHaveTrimmedMore());
    }

    /** Names the programs that were quiet during the watch, but may write again. */
    void warnOfIdleWriters() {
        for (Slots slots : masters.slots()) {
            String writers = clients(slots).writers();
            if (!writers.isEmpty()) {
                move.display()
                        .say("Clients that wrote earlier are still connected to " + masters.name(slots) + ": " + writers
                                + ". Varve will not get their next writes.");
            }
        }
    }

    private RedisClients clients(Slots slots) {
        return ask(slots, (redis, _) -> RedisClients.of(redis));
    }

    private <T> T ask(Slots slots, Question<T> question) {
        while (true) {
            try {
                RedisAddress master = masters.find(slots);
                try (RedisConnection redis = masters.connect(master)) {
                    T answer = question.ask(redis, master);
                    outage.answered();
                    return answer;
                }
            } catch (IOException e) {
                String trouble =
                        "Cannot ask " + masters.name(slots) + " for its last writes: " + RedisSource.describe(e) + ".";
                if (!outage.pause(trouble)) {
                    throw new TransferException(trouble, e);
                }
            }
        }
    }
}
