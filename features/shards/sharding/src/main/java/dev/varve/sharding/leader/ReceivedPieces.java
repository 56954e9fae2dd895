package dev.varve.sharding.leader;

import dev.varve.sequencer.PendingCommand;
import dev.varve.sequencer.Proposer;
import dev.varve.sequencer.RowSweeper;
import dev.varve.sequencer.ShardSteps;
import dev.varve.sequencer.collections.Generation;
import dev.varve.sequencer.shards.Slice;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.SpaceClaim;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Writes the pieces that a participant gets under one lock. <b>Only the next number is written</b>, since a late copy
 * of a piece could undo a later one. The lock keeps the {@link RowSweeper} away from the rows. Guarded by the
 * sequencer's lock.
 */
final class ReceivedPieces {

    /** The lock remembers so many generations. A pass of the sweeper finds any further ones. */
    private static final int GENERATIONS_MAX = 64;

    private static final ShardReply DONE = new ShardReply.Done(0);

    private final ShardLeader leader;
    private final ShardSteps steps;
    private final HeldLock lock;

    /** The generations that may have pieces, by their start. */
    private final NavigableMap<byte[], Generation> generations = new TreeMap<>(Arrays::compareUnsigned);

    /** The callers that wait for the piece in flight. Empty if there is none. */
    private final List<Consumer<ShardReply>> callers = new ArrayList<>(1);

    /** The number of the last piece that is committed. */
    private long committed;

    private ReceivedPieces(ShardLeader leader, HeldLock lock) {
        this.leader = leader;
        this.steps = leader.steps;
        this.lock = lock;
    }

    /** Answers a piece whose lock is valid. */
    static void take(ShardLeader leader, HeldLock lock, ShardRequest.Piece piece, Consumer<ShardReply> caller) {
        ReceivedPieces pieces = lock.pieces == null ? new ReceivedPieces(leader, lock) : lock.pieces;
        lock.pieces = pieces;
        pieces.take(piece, caller);
    }

    private void take(ShardRequest.Piece piece, Consumer<ShardReply> caller) {
        if (piece.number() <= committed) {
            reply(caller, DONE);
        } else if (piece.number() > committed + 1) {
            reply(caller, new ShardReply.Lost());
        } else if (!callers.isEmpty()) {
            callers.add(caller);
        } else {
            write(piece.rows(), caller);
        }
    }

    private void write(Slice rows, Consumer<ShardReply> caller) {
        Proposer log = steps.proposer();
        int bytes = rows.frames().length;
        try {
            Generation generation = generationOf(rows);
            if (!steps.tryHoldFrames(lock.holder, bytes)) {
                throw leader.lacksMemory();
            }
            log.reserve(SpaceClaim.DATA, bytes);
            if (generations.size() <= GENERATIONS_MAX) {
                generations.put(generation.start(), generation);
            }
        } catch (StoreException e) {
            reply(caller, ShardReply.of(e));
            return;
        }
        callers.add(caller);
        steps.write(rows::addTo, Long.MAX_VALUE, this::written);
        log.release(bytes); // The log counts the piece by now.
    }

    /** Returns the generation of a piece. Refuses other changes than those of its rows, which no sweep would undo. */
    private Generation generationOf(Slice rows) {
        List<Generation> found = new ArrayList<>(1);
        Slice.forEach(ByteBuffer.wrap(rows.frames()), frame -> {
            require(frame.keyspace() == Frames.ROWS);
            byte[] rowKey = frame.key();
            if (found.isEmpty()) {
                found.add(Generation.ofRow(rowKey));
            }
            Generation generation = found.getFirst();
            require(generation.has(rowKey));
            if (frame.kind() == FrameKind.RANGE_DELETE) {
                require(generation.has(frame.value()) || Arrays.equals(frame.value(), generation.end()));
            }
        });
        require(!found.isEmpty() && lock.has(found.getFirst().key()));
        return found.getFirst();
    }

    private static void require(boolean holds) {
        if (!holds) {
            throw new StoreException(
                    StoreException.Kind.INVALID_ARGUMENT,
                    "a piece must have rows of one locked collection, and nothing else; nothing was written");
        }
    }

    /** After an unknown outcome the piece may be written twice. That is harmless, since no other lies between. */
    private void written(PendingCommand write) {
        StoreException failure = write.failure();
        committed += failure == null ? 1 : 0;
        ShardReply answer = failure == null ? DONE : ShardReply.of(failure);
        HeldLock.take(callers).forEach(caller -> reply(caller, answer));
    }

    /** Called when the lock has ended. The sweeper deletes the generations that no head names. */
    void unlocked() {
        steps.sweep(List.copyOf(generations.values()), generations.size() > GENERATIONS_MAX);
    }

    private void reply(Consumer<ShardReply> caller, ShardReply answer) {
        steps.later(() -> caller.accept(answer));
    }
}
