package dev.varve.redisserver.waits;

import dev.varve.redis.Demand;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.LocalKeys;
import dev.varve.service.ServiceException;
import dev.varve.service.feeds.Interest;
import dev.varve.service.feeds.LeaderContact;
import dev.varve.service.feeds.LogFeed;
import dev.varve.service.feeds.LogFollower;
import dev.varve.service.feeds.NodeLogs;
import dev.varve.storage.KeyRange;
import dev.varve.storage.WriteVisitor;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The blocked commands of a node. They wait in one line for each key, and write nothing while the keys are empty.
 *
 * <p>When a key changes, the oldest waiters are woken: as many as it has elements. A woken waiter <em>tries</em> its
 * command, and claims one element meanwhile. The leader decides each try, so waiters of several nodes may race.
 *
 * <p>No wake-up is lost, because a line is served after each event that can make a waiter ready: a waiter joins or
 * leaves, a claim ends, or the log changes the key. Serving reads the store, which is never behind the log that was
 * followed. No waiter spins, because after a try it ignores the key until the log changes that key.
 *
 * <p>A {@linkplain KeyLooks look} at another node's replica ends in a later round. It counts only for the changes that
 * the line had when it began.
 */
public final class Waiters implements AutoCloseable {

    private static final Logger logger = LoggerFactory.getLogger(Waiters.class);

    /** How long a timeout, or the end of a claim, waits for a leader. Clients give up after about three seconds. */
    private static final long CONFIRMATION_NANOS = TimeUnit.MILLISECONDS.toNanos(2500);

    /** The memory of a wait and its timer, and of its place in one line. */
    private static final int WAIT_BYTES = 512;

    private static final int PLACE_BYTES = 320;

    /** Each deleted range is compared with all lines, so a round does that only so often. */
    private static final int RANGES_MAX = 4;

    /** The pause before a look is repeated that no replica has answered. */
    private static final long RETRY_MILLIS = 20;

    /** One look asks about the streams of waits up to this size. */
    private static final int LOOK_BYTES_MAX = 256 << 10;

    private final NodeLogs logs;
    private final KeyLooks looks;
    private final WaitingMemory memory;
    private final LeaderContact leaders;
    private final LogFollower follower;
    private final AtomicInteger blocked = new AtomicInteger();

    // The following fields belong to the follower's thread.
    private final Map<String, Line> lines = new HashMap<>();

    /** The lines to serve at the end of this round. */
    private final Set<Line> due = new LinkedHashSet<>();

    /** What to do after that, for waits that are still asleep. */
    private final List<Runnable> afterServing = new ArrayList<>();

    private List<Wait> woken = new ArrayList<>();

    /** The waits for one key. */
    private static final class Line {
        final String name;
        final byte[] key;

        /** The waits, oldest first, each with the {@link #version} that it has already tried or found not ready. */
        final SequencedMap<Wait, Long> waits = new LinkedHashMap<>();

        /** Counts the changes of the key in the log. */
        long version = 1;

        int claims;
        int streamWaits;

        /** The result of the last look. */
        @Nullable
        KeyType type;

        long elements;
        boolean looking;

        /** Whether the line became due during that look. */
        boolean isDueAgain;

        Line(String name) {
            this.name = name;
            this.key = Names.bytes(name);
        }
    }

    /** One blocked command. Its client may call the public methods. */
    public final class Wait {
        private final Tenant tenant;
        private final Demand demand;
        private final Waiter waiter;
        private final long bytes;

        /** Guarded by this, like the following field. */
        private boolean ended;

        private boolean counted;

        // The following fields belong to the follower's thread.
        private final List<Line> places = new ArrayList<>(1);
        private boolean asleep = true;
        private boolean begun;
        private boolean expired;
        private boolean looking;
        private @Nullable Line claim;

        /** Until when the first look, or the one for the timeout, is repeated. */
        private long lookUntilNanos;

        private Wait(Tenant tenant, Demand demand, Waiter waiter, long bytes) {
            this.tenant = tenant;
            this.demand = demand;
            this.waiter = waiter;
            this.bytes = bytes;
        }

        private List<KeyRange> keys() {
            return demand.keys().stream().map(key -> KeyRange.closed(key, key)).toList();
        }

        /** Goes on waiting in the old place, because a try has found nothing. */
        public void foundNothing() {
            follower.whenCurrent(this::keys, CONFIRMATION_NANOS, failure -> {
                asleep = !places.isEmpty();
                release(this);
                if (failure == null) {
                    afterServing.add(() -> settle(this));
                } else {
                    confirm(this);
                }
            });
        }

        /** Says that the time is over. */
        public void expire() {
            follower.execute(() -> {
                expired = true;
                lookUntilNanos = logs.nanos() + CONFIRMATION_NANOS;
                confirm(this);
            });
        }

        /** Ends the wait. The waiter may still get one call that was under way, and must ignore it. */
        public void end() {
            synchronized (this) {
                if (ended) {
                    return;
                }
                ended = true;
                blocked.addAndGet(counted ? -1 : 0);
            }
            memory.release(tenant, bytes);
            follower.execute(() -> leave(this));
        }

        private synchronized void count() {
            blocked.addAndGet(ended || counted ? 0 : 1);
            counted = true;
        }
    }

    public Waiters(NodeLogs logs, LocalKeys keys, WaitingMemory memory) {
        this.logs = logs;
        this.memory = memory;
        this.leaders = new LeaderContact(logs, Waits.PATIENCE);
        this.follower = new LogFollower("varve-blocked", logs, leaders, Interest.Kind.KEYS, new Changed());
        this.looks = new KeyLooks(logs, keys, follower::execute);
    }

    /**
     * Begins to wait. The caller has checked the rights, and must {@linkplain Wait#end end} the wait.
     *
     * @param tenant against whose share the wait counts
     * @throws ServiceException if there is no memory for it
     */
    public Wait add(Tenant tenant, Demand demand, Waiter waiter) {
        long bytes = WAIT_BYTES + demand.memoryBytes() + (long) demand.keys().size() * PLACE_BYTES;
        memory.hold(tenant, bytes);
        Wait wait = new Wait(tenant, demand, waiter, bytes);
        follower.execute(() -> join(wait));
        return wait;
    }

    /** The number of commands that have found their keys empty, and have not ended. */
    public int count() {
        return blocked.get();
    }

    // ---- Joining and leaving ----

    private void join(Wait wait) {
        for (byte[] key : wait.demand.keys()) {
            Line line = lines.computeIfAbsent(Names.of(key), Line::new);
            if (line.waits.putIfAbsent(wait, 0L) == null) {
                line.streamWaits += wait.demand.type() == KeyType.STREAM ? 1 : 0;
                wait.places.add(line);
                due.add(line);
            }
        }
        wait.keys().forEach(follower::follow);
        wait.lookUntilNanos = logs.nanos() + leaders.limitNanos();
        afterServing.add(() -> confirm(wait));
    }

    private void leave(Wait wait) {
        wait.asleep = false;
        for (Line line : wait.places) {
            line.waits.remove(wait);
            line.streamWaits -= wait.demand.type() == KeyType.STREAM ? 1 : 0;
            if (line.waits.isEmpty()) {
                lines.remove(line.name);
            }
        }
        due.addAll(wait.places);
        wait.places.clear();
        if (wait.claim != null && !wait.claim.waits.isEmpty()) {
            // Until this node has applied the pop, the others would try for an element that is gone.
            byte[] key = wait.claim.key;
            follower.whenCurrent(
                    () -> List.of(KeyRange.closed(key, key)), CONFIRMATION_NANOS, failure -> release(wait));
        }
    }

    private void release(Wait wait) {
        if (wait.claim != null) {
            wait.claim.claims--;
            due.add(wait.claim);
            wait.claim = null;
        }
        due.addAll(wait.places);
    }

    // ---- Serving ----

    /** Returns where a key must be read so that no followed write is missing; null if its feed has not begun. */
    private KeyLooks.@Nullable Place placeOf(byte[] key) {
        if (!looks.mayBeRemote()) {
            return KeyLooks.Place.ROOT;
        }
        LogFeed feed = follower.feeds().with(key);
        return feed == null || feed.position() == LogFeed.NOW
                ? null
                : new KeyLooks.Place(feed.range(), feed.keys(), feed.position());
    }

    private void serve(Line line) {
        KeyLooks.Place place = line.waits.isEmpty() ? null : placeOf(line.key);
        line.isDueAgain = line.looking;
        if (place == null || line.looking) { // All lines of a feed are served when it begins.
            return;
        }
        List<Wait> readers = line.streamWaits == 0 ? List.of() : readers(line, place);
        List<Demand> demands = readers.isEmpty()
                ? List.of()
                : readers.stream().map(wait -> wait.demand.within(place.keys())).toList();
        long version = line.version;
        line.looking = true;
        looks.atKey(place, line.waits.firstEntry().getKey().tenant, line.key, demands, (sight, failure) -> {
            line.looking = false;
            for (int i = 0; i < readers.size(); i++) {
                served(readers.get(i), sight, i);
            }
            if (sight != null) {
                serve(line, sight, version);
            } else if (failure == null) {
                looks.later(() -> follower.execute(() -> due.add(line)), RETRY_MILLIS);
            } else if (failure.kind() != ServiceException.Kind.STOPPING) {
                // All lines are served again when the follower has the store that replaces a closed one.
                failAll(line, failure);
            }
            if (line.isDueAgain) {
                follower.execute(() -> due.add(line));
            }
        });
    }

    /** Returns the waits for streams that have not seen the last change of a line, and notes that they see it. */
    private List<Wait> readers(Line line, KeyLooks.Place place) {
        List<Wait> readers = new ArrayList<>();
        long bytes = 0;
        for (Map.Entry<Wait, Long> each : line.waits.entrySet()) {
            Wait wait = each.getKey();
            if (wait.demand.type() != KeyType.STREAM
                    || !wait.asleep
                    || !wait.begun
                    || each.getValue() == line.version) {
                continue;
            } else if (bytes > LOOK_BYTES_MAX && looks.mayBeRemote()) {
                line.isDueAgain = true;
                break;
            }
            readers.add(wait);
            bytes += wait.demand.memoryBytes();
            noteSeen(wait, place.keys());
        }
        return readers;
    }

    private static void noteSeen(Wait wait, KeyRange keys) {
        for (Line line : wait.places) {
            if (keys.contains(line.key)) {
                line.waits.put(wait, line.version);
            }
        }
    }

    /** Ends the look of a wait for streams. A try that has begun meanwhile may be older than the entries. */
    private void served(Wait wait, KeyLooks.@Nullable Sight sight, int index) {
        if (sight != null && sight.isReady(index) && wait.asleep) {
            wake(wait);
        } else if (sight == null || sight.isReady(index)) {
            wait.places.forEach(line -> line.waits.put(wait, 0L));
        }
    }

    private void serve(Line line, KeyLooks.Sight sight, long version) {
        line.type = sight.type();
        line.elements = sight.elements();
        long free = line.elements - line.claims;
        for (Map.Entry<Wait, Long> place : line.waits.entrySet()) {
            Wait wait = place.getKey();
            if (free <= 0) {
                break;
            } else if (wait.asleep && place.getValue() < version && wait.demand.type() == line.type) {
                free--;
                line.claims++;
                wait.claim = line;
                place.setValue(version);
                wake(wait);
            }
        }
    }

    /** Settles a wait when this node is current, if it is still asleep then. */
    private void confirm(Wait wait) {
        if (!wait.asleep || (wait.begun && !wait.expired)) {
            return;
        }
        follower.whenCurrent(wait::keys, wait.expired ? CONFIRMATION_NANOS : leaders.limitNanos(), failure -> {
            if (failure == null) {
                afterServing.add(() -> settle(wait));
            } else {
                fail(wait, failure);
            }
        });
    }

    /** Makes the decisions that need a linearizable read: the first look at the keys, and the timeout. */
    private void settle(Wait wait) {
        if (!wait.asleep) {
            return;
        } else if (wait.looking) {
            afterServing.add(() -> settle(wait));
        } else if (!wait.begun) {
            look(wait, () -> settle(wait));
        } else if (!wait.expired) {
            wait.count();
        } else if (wait.places.stream().anyMatch(line -> isContested(line, wait))) {
            afterServing.add(() -> settle(wait)); // The older tries may fail, and leave their elements.
        } else if (looks.mayBeRemote()) { // A line's look may be under way, and waits for no prepared write.
            look(wait, () -> timeOut(wait));
        } else {
            timeOut(wait);
        }
    }

    private static void timeOut(Wait wait) {
        wait.asleep = false;
        tell(wait.waiter.thread(), wait.waiter::timedOut);
    }

    /** Looks at all keys of a wait, and wakes it if it must be tried. */
    private void look(Wait wait, Runnable otherwise) {
        Set<KeyLooks.Place> places = new LinkedHashSet<>(2);
        for (Line line : wait.places) {
            KeyLooks.Place place = placeOf(line.key);
            if (place == null) {
                lookAgain(wait);
                return;
            }
            places.add(place);
        }
        if (!wait.begun && wait.demand.type() == KeyType.STREAM) {
            noteSeen(wait, KeyRange.all());
        }
        wait.looking = true;
        looks.atDemand(places, wait.tenant, wait.demand, !wait.begun, (sight, failure) -> {
            wait.looking = false;
            wait.begun |= sight != null;
            if (failure != null) {
                fail(wait, failure);
            } else if (sight == null) {
                lookAgain(wait);
            } else if (wait.asleep && sight.isReady(0)) {
                wake(wait);
            } else if (wait.asleep) {
                serveChanged(wait);
                otherwise.run();
            }
        });
    }

    /** Serves the streams that have changed during the first look of a wait. */
    private void serveChanged(Wait wait) {
        for (Line line : wait.places) {
            if (wait.demand.type() == KeyType.STREAM && line.waits.getOrDefault(wait, 0L) != line.version) {
                follower.execute(() -> due.add(line));
            }
        }
    }

    private void lookAgain(Wait wait) {
        if (logs.nanos() - wait.lookUntilNanos < 0) {
            looks.later(() -> follower.execute(() -> afterServing.add(() -> settle(wait))), RETRY_MILLIS);
        } else {
            fail(
                    wait,
                    new ServiceException(
                            ServiceException.Kind.NO_LEADER,
                            "no replica has confirmed in time that the keys are empty. Send the command again"));
        }
    }

    /** Returns whether a key has elements for a wait, but older waits claim them. */
    private static boolean isContested(Line line, Wait wait) {
        return line.claims > 0 && line.type == wait.demand.type() && line.elements > 0;
    }

    private static void failAll(Line line, ServiceException failure) {
        line.waits.keySet().forEach(wait -> fail(wait, failure));
    }

    private void wake(Wait wait) {
        wait.asleep = false;
        woken.add(wait);
    }

    /** Ends a wait, unless it is trying: then only the try knows whether it has taken an element. */
    private static void fail(Wait wait, ServiceException failure) {
        if (wait.asleep) {
            wait.asleep = false;
            tell(wait.waiter.thread(), () -> wait.waiter.failed(failure));
        }
    }

    /** Starts the tries one after the other, so that the oldest waiter gets the first element. */
    private static void attempt(List<Wait> waits, int first) {
        Executor thread = waits.get(first).waiter.thread();
        tell(thread, () -> {
            int next = first;
            for (; next < waits.size() && waits.get(next).waiter.thread().equals(thread); next++) {
                waits.get(next).waiter.attempt(waits.get(next).demand.arguments());
            }
            if (next < waits.size()) {
                attempt(waits, next);
            }
        });
    }

    private static void tell(Executor thread, Runnable call) {
        try {
            thread.execute(call);
        } catch (RejectedExecutionException e) {
            logger.debug("A blocked client has ended with its server", e);
        }
    }

    @Override
    public void close() {
        follower.close();
    }

    /** Finds the lines whose keys the log changes. */
    private final class Changed implements LogFollower.Listener, WriteVisitor {

        /** The ranges that this round has deleted. */
        private int ranges;

        @Override
        public boolean next(LogFeed feed) {
            return feed.next(this);
        }

        @Override
        public void put(byte[] key, boolean isHead, Supplier<byte[]> value) {
            changed(key);
        }

        @Override
        public void delete(byte[] key, boolean expired) {
            changed(key);
        }

        @Override
        public void deleteRange(KeyRange range) {
            ranges++;
            if (ranges <= RANGES_MAX) { // The last one stands for all that follow in this round.
                changedAll(line -> ranges == RANGES_MAX || range.contains(line.key));
            }
        }

        @Override
        public void message(byte[] channel, boolean sharded, int scope, Supplier<byte[]> message) {}

        @Override
        public Stream<KeyRange> keys() {
            return lines.values().stream().map(line -> KeyRange.closed(line.key, line.key));
        }

        @Override
        public void skipped(KeyRange keys) {
            changedAll(line -> keys.contains(line.key));
        }

        private void changed(byte[] key) {
            Line line = lines.isEmpty() ? null : lines.get(Names.of(key));
            if (line != null) {
                changed(line);
            }
        }

        private void changed(Line line) {
            line.version++;
            due.add(line);
        }

        private void changedAll(Predicate<Line> which) {
            lines.values().stream().filter(which).forEach(this::changed);
        }

        @Override
        public boolean hasClients() {
            return !lines.isEmpty();
        }

        @Override
        public void cutOff(KeyRange keys, ServiceException failure) {
            lines.values().stream().filter(line -> keys.contains(line.key)).forEach(line -> failAll(line, failure));
        }

        @Override
        public void roundEnded() {
            ranges = 0;
            due.forEach(Waiters.this::serve);
            due.clear();
            List<Runnable> steps = List.copyOf(afterServing); // A step may add itself for the next round.
            afterServing.clear();
            steps.forEach(Runnable::run);
            if (!woken.isEmpty()) {
                attempt(woken, 0);
                woken = new ArrayList<>();
            }
        }
    }
}
