package dev.varve.service.waits;

import dev.varve.commands.operations.KeyType;
import dev.varve.commands.operations.KeyView;
import dev.varve.commands.sharing.Tenant;
import dev.varve.redis.Demand;
import dev.varve.replication.node.ServedStore;
import dev.varve.service.LocalKeys;
import dev.varve.service.ServiceException;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteVisitor;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.function.Supplier;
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

    private final LocalKeys keys;
    private final WaitingMemory memory;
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
        final Map<Wait, Long> waits = new LinkedHashMap<>();

        /** Counts the changes of the key in the log. */
        long version = 1;

        int claims;
        int streamWaits;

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
        private @Nullable Line claim;

        private Wait(Tenant tenant, Demand demand, Waiter waiter, long bytes) {
            this.tenant = tenant;
            this.demand = demand;
            this.waiter = waiter;
            this.bytes = bytes;
        }

        /** Goes on waiting in the old place, because a try has found nothing. */
        public void foundNothing() {
            follower.whenCurrent(CONFIRMATION_NANOS, failure -> {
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

    public Waiters(ServedStore served, LocalKeys keys, WaitingMemory memory) {
        this.keys = keys;
        this.memory = memory;
        this.follower = new LogFollower("varve-blocked", served, new Changed());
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
            follower.whenCurrent(CONFIRMATION_NANOS, failure -> release(wait));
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

    private void serve(Line line, KeyView view) {
        KeyType type = view.type(line.key);
        long free = Demand.elements(view, line.key) - line.claims;
        for (Map.Entry<Wait, Long> place : line.waits.entrySet()) {
            Wait wait = place.getKey();
            if (free <= 0 && line.streamWaits == 0) {
                break;
            } else if (!wait.asleep || place.getValue() == line.version) {
                continue;
            }
            if (wait.demand.type() == KeyType.STREAM) {
                if (wait.demand.hasEntries(view)) {
                    wake(wait);
                }
                wait.places.forEach(each -> each.waits.put(wait, each.version));
            } else if (wait.demand.type() == type && free > 0) {
                free--;
                line.claims++;
                wait.claim = line;
                place.setValue(line.version);
                wake(wait);
            }
        }
    }

    /** Settles a wait when this node is current, if it is still asleep then. */
    private void confirm(Wait wait) {
        if (!wait.asleep || (wait.begun && !wait.expired)) {
            return;
        }
        follower.whenCurrent(wait.expired ? CONFIRMATION_NANOS : LogFollower.SILENCE_NANOS_MAX, failure -> {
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
        }
        try {
            boolean first = !wait.begun;
            wait.begun = true;
            if (first && keys.look(wait.demand::begin)) {
                wake(wait);
            } else if (!wait.expired) {
                wait.count();
            } else if (wait.places.stream().anyMatch(line -> isContested(line, wait))) {
                afterServing.add(() -> settle(wait)); // The older tries may fail, and leave their elements.
            } else {
                wait.asleep = false;
                tell(wait.waiter.thread(), wait.waiter::timedOut);
            }
        } catch (RuntimeException e) {
            fail(wait, ServiceException.ofRead(e));
        }
    }

    /** Returns whether a key has elements for a wait, but older waits claim them. */
    private boolean isContested(Line line, Wait wait) {
        return line.claims > 0
                && keys.look(view -> view.type(line.key) == wait.demand.type() && Demand.elements(view, line.key) > 0);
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
        public WriteVisitor visitor() {
            return this;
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
        public void message(byte[] channel, boolean sharded, Supplier<byte[]> message) {}

        @Override
        public void skipped() {
            changedAll(line -> true);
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
        public void cutOff(ServiceException failure) {
            lines.values().forEach(line -> failAll(line, failure));
        }

        private static void failAll(Line line, ServiceException failure) {
            line.waits.keySet().forEach(wait -> fail(wait, failure));
        }

        @Override
        public void roundEnded() {
            ranges = 0;
            due.forEach(this::serveOrFail);
            due.clear();
            List<Runnable> steps = List.copyOf(afterServing); // A step may add itself for the next round.
            afterServing.clear();
            steps.forEach(Runnable::run);
            if (!woken.isEmpty()) {
                attempt(woken, 0);
                woken = new ArrayList<>();
            }
        }

        private void serveOrFail(Line line) {
            try {
                if (!line.waits.isEmpty()) {
                    keys.look(view -> {
                        serve(line, view);
                        return true;
                    });
                }
            } catch (RuntimeException e) {
                // All lines are served again when the follower has the store that replaces a closed one.
                if (!(e instanceof StoreException known && known.kind() == StoreException.Kind.CLOSED)) {
                    failAll(line, ServiceException.ofRead(e));
                }
            }
        }
    }
}
