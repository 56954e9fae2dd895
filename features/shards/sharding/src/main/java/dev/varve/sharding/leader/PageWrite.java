package dev.varve.sharding.leader;

import dev.varve.sequencer.ClientSlot;
import dev.varve.sequencer.PendingCommand;
import dev.varve.sequencer.RequestRecord;
import dev.varve.sequencer.Role;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.ShardSteps;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.copy.PageBuilder;
import dev.varve.sequencer.copy.PageBuilder.Change;
import dev.varve.sequencer.shards.Slice;
import dev.varve.storage.Entry;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * Turns a page of a merge into changes of the target. The keys are foreign there, so they need no lock. But request
 * rows share their names with the target's own ones:
 *
 * <ul>
 *   <li>They get the target's present generation. Each shard counts generations without its own jumps of time.
 *   <li>In a node's slot the higher number wins. Otherwise an existing row stays.
 *   <li>The page claims the rows as a command does, until its write has ended.
 * </ul>
 *
 * <p>The row of a client's slot needs no claim, since its name has the request's number. The client's next request may
 * wait for the lock of the merge, and would then hold back the last page.
 *
 * <p>Guarded by the sequencer's lock.
 */
final class PageWrite implements Role {

    private final ShardLeader leader;
    private final ShardSteps steps;
    private final BiConsumer<Slice, Runnable> ready;
    private final Consumer<StoreException> failed;
    private final PendingCommand holder;
    private final long generation;

    /** The request rows of the page, by their keys in the source. */
    private final NavigableMap<byte[], Change> requests;

    private boolean hasWaited;

    private PageWrite(
            ShardLeader leader,
            NavigableMap<byte[], Change> requests,
            BiConsumer<Slice, Runnable> ready,
            Consumer<StoreException> failed) {
        this.leader = leader;
        this.steps = leader.steps;
        this.requests = requests;
        this.ready = ready;
        this.failed = failed;
        this.holder = steps.command(new Write().command(Sender.SYSTEM), _ -> {});
        this.generation = steps.requestGeneration();
    }

    /** Returns the request rows of a page. Needs no lock. */
    static NavigableMap<byte[], Change> requestsIn(Slice page) {
        NavigableMap<byte[], Change> requests = new TreeMap<>(Arrays::compareUnsigned);
        Slice.forEach(ByteBuffer.wrap(page.frames()), frame -> {
            if (PageBuilder.isRequest(frame)) {
                boolean puts = frame.kind() == FrameKind.PUT;
                requests.put(frame.key(), puts ? new Change(frame.value(), 0, 0, frame.origin()) : Change.DELETE);
            }
        });
        return requests;
    }

    /** Adds a page to a write, with these rows in place of its request rows. A large value is copied only once. */
    static FrameEncoder addTo(FrameEncoder write, Slice page, Slice rows) {
        write.expect(page.frames().length + rows.frames().length);
        Slice.forEach(ByteBuffer.wrap(page.frames()), frame -> {
            if (!PageBuilder.isRequest(frame)) {
                Slice.copy(frame, write);
            }
        });
        return rows.addTo(write);
    }

    /**
     * Begins to translate the request rows of a page. One of the callbacks runs under the lock, unless the epoch ends
     * before.
     *
     * @param requests see {@link #requestsIn}
     * @param ready gets the rows for {@link #addTo}, and the action that ends the claims
     */
    static void start(
            ShardLeader leader,
            NavigableMap<byte[], Change> requests,
            BiConsumer<Slice, Runnable> ready,
            Consumer<StoreException> failed) {
        if (requests.isEmpty()) {
            ready.accept(Slice.EMPTY, () -> {});
            return;
        }
        PageWrite write = new PageWrite(leader, requests, ready, failed);
        write.holder.take(write);
        leader.steps.admitAlways(write.holder);
        leader.steps.awaitTurn(write.holder);
    }

    private void release() {
        if (holder.isQueued()) {
            steps.remove(holder);
        }
    }

    /** Returns the keys under which the target looks for a row of the source. The first one is the present one. */
    private List<byte[]> liveKeys(byte[] key) {
        byte[] present = RequestRecord.movedTo(key, generation);
        return generation == 0 ? List.of(present) : List.of(present, RequestRecord.movedTo(key, generation - 1));
    }

    @Override
    public List<byte[]> rows() {
        List<byte[]> rows = new ArrayList<>();
        for (byte[] key : requests.keySet()) {
            if (!ClientSlot.hasRow(key)) {
                rows.addAll(liveKeys(key));
            }
        }
        return rows;
    }

    @Override
    public boolean takeTurn() {
        if (hasWaited) {
            steps.later(this::translateOnThread);
        } else {
            hasWaited = true;
            steps.awaitEnd(holder, steps.lastWrite()); // Then the applied state has the claimed rows.
        }
        return false;
    }

    @Override
    public void refused(StoreException reason) {
        failed.accept(reason);
    }

    private void translateOnThread() {
        try {
            leader.calls.waitingThreads().execute(() -> {
                try {
                    Slice changes = translate();
                    ifHeld(() -> ready.accept(changes, this::release));
                } catch (StoreException e) {
                    ifHeld(() -> steps.refuse(holder, e));
                } catch (IllegalStateException e) { // A row cannot be decoded, or the store has been closed.
                    ifHeld(() -> steps.refuse(holder, new StoreException(StoreException.Kind.IO, e.toString(), e)));
                }
            });
        } catch (RejectedExecutionException e) {
            ifHeld(() -> steps.refuse(holder, new StoreException(StoreException.Kind.OVERLOADED, "the node is busy")));
        }
    }

    private void ifHeld(Runnable step) {
        steps.locked(() -> {
            if (holder.isQueued()) {
                step.run();
            }
        });
    }

    /** Runs without the lock, and may wait for the disk. */
    private Slice translate() {
        NavigableMap<byte[], Change> rows = new TreeMap<>(Arrays::compareUnsigned);
        requests.forEach((key, change) -> { // By generation, so that the last row of a name is its newest one.
            List<byte[]> live = liveKeys(key);
            byte[] value = change.value();
            if (value == null) {
                live.forEach(each -> rows.put(each, change));
            } else if (live.stream().allMatch(each -> replaces(value, each))) {
                rows.put(live.getFirst(), change);
            }
        });
        FrameEncoder frames = new FrameEncoder(0);
        rows.forEach((key, change) -> PageBuilder.add(frames, Frames.SYSTEM, key, change));
        return Slice.of(frames, false);
    }

    private boolean replaces(byte[] value, byte[] key) {
        Entry existing = steps.state().lookupNote(key, false).entry();
        return existing == null || RequestRecord.replaces(key, value, existing.value());
    }
}
