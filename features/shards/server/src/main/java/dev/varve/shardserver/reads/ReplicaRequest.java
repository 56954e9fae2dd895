package dev.varve.shardserver.reads;

import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ShardReplica;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ItemsReader;
import dev.varve.service.ResultsReader;
import dev.varve.service.ServiceException;
import dev.varve.service.ValueReader;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;

/**
 * The request of a read that a replica answers for a task, mostly one of another node. Its steps run on the read pool,
 * and none is ever dropped. It answers with no more than the task has memory for. It never waits for memory here: two
 * nodes could otherwise wait for each other. One thread at a time.
 */
final class ReplicaRequest implements ValueReader, ResultsReader, ItemsReader {

    /** What a result takes in an answer besides its value. */
    private static final int RESULT_BYTES = 16;

    /** Fails with a {@link ServiceException}. */
    final CompletableFuture<byte[]> answer = new CompletableFuture<>();

    /** What the request on the other node returns from {@link #downloads()}. */
    boolean downloads;

    private final ShardReads reads;
    private final Replica replica;
    private final Tenant tenant;
    private final int grantedBytes;
    private Runnable freeMemory = () -> {};
    private long heldBytes;
    private int hits;
    private int misses;

    /** @param grantedBytes the size of the values for which the task has memory */
    ReplicaRequest(ShardReads reads, Replica replica, Tenant tenant, int grantedBytes) {
        this.reads = reads;
        this.replica = replica;
        this.tenant = tenant;
        this.grantedBytes = grantedBytes;
    }

    /** Returns the level of the replica's cluster. */
    int level() {
        return replica.level();
    }

    @Override
    public Executor suspend() {
        return step -> {
            if (!reads.pool.goOn(tenant, () -> take(step))) {
                failed(new ServiceException(ServiceException.Kind.STOPPING, "the server is stopping"));
            }
        };
    }

    /** Takes a step on this thread. */
    void take(Runnable step) {
        try {
            step.run();
        } catch (RuntimeException | Error e) { // The read must still be answered.
            failed(ServiceException.ofRead(e));
        }
    }

    @Override
    public boolean downloads() {
        return downloads;
    }

    @Override
    public long memoryFor(int valueBytes) {
        if (valueBytes > grantedBytes) {
            throw ReadCodec.notGranted(valueBytes);
        }
        return valueBytes <= ReadCodec.FREE_BYTES ? 0 : valueBytes;
    }

    @Override
    public void withMemory(long bytes, Runnable then) {
        try {
            hold(bytes);
        } catch (ServiceException e) {
            failed(e);
            return;
        }
        then.run();
    }

    /**
     * Reserves memory for values and their copy in the answer, in place of what was reserved before. A very large copy
     * gets its memory only after the read, which has freed its own by then.
     */
    void hold(long bytes) {
        if (bytes > grantedBytes) {
            throw ReadCodec.notGranted(bytes);
        }
        free();
        long wanted = Math.clamp(reads.aheadBytesMax(), bytes, 2 * bytes);
        freeMemory = reads.hold(tenant, wanted);
        heldBytes = wanted;
    }

    private void free() {
        freeMemory.run();
        freeMemory = () -> {};
        heldBytes = 0;
    }

    // ---- Answers ----

    /** @param expectedBytes about the size of the result */
    void answer(long expectedBytes, Consumer<BodyWriter> result) {
        long users = replica instanceof ShardReplica shard ? shard.usersRevision() : 0;
        BodyWriter out = ReadCodec.done(users, replica.store().state().visibleRevision(), expectedBytes);
        result.accept(out);
        long lackingBytes = heldBytes == 0 ? 0 : 2 * expectedBytes - heldBytes;
        if (lackingBytes < Allocator.LARGE_BYTES) {
            answer.complete(out.bytes());
        } else {
            try (Account copy =
                    replica.store().state().environment().allocator().open(Purpose.WORK)) {
                var _ = copy.tryGrow(lackingBytes)
                        ? answer.complete(out.bytes())
                        : answer.completeExceptionally(reads.lacksMemory());
            }
        }
        free();
    }

    @Override
    public void failed(ServiceException failure) {
        answer.completeExceptionally(failure);
        free();
    }

    @Override
    public void absent() {
        answer(0, out -> out.u8(KeyQuestion.Value.ABSENT));
    }

    @Override
    public void value(byte[] value, long keyRevision, long expiresInMillis, long revision, long lag) {
        answer(value.length, out -> {
            out.u8(KeyQuestion.Value.VALUE).longBytes(value);
            out.i64(keyRevision).i64(expiresInMillis).i64(revision).i64(lag);
        });
    }

    @Override
    public void length(int valueBytes, long keyRevision, long expiresInMillis, long revision, long lag) {
        answer(0, out -> {
            out.u8(KeyQuestion.Value.LENGTH).i32(valueBytes);
            out.i64(keyRevision).i64(expiresInMillis).i64(revision).i64(lag);
        });
    }

    @Override
    public void unchanged(long keyRevision, long expiresInMillis) {
        answer(0, out -> out.u8(KeyQuestion.Value.UNCHANGED).i64(keyRevision).i64(expiresInMillis));
    }

    @Override
    public void lookedUp(int found, int missed) {
        hits = found;
        misses = missed;
    }

    @Override
    public void results(List<Result> results) {
        long bytes = 0;
        for (Result result : results) {
            bytes += RESULT_BYTES + (result.value() == null ? 0 : result.value().length);
        }
        answer(
                bytes,
                out -> out.i32(hits).i32(misses).list(results, result -> {
                    out.u8(result.failure() == null ? 0 : result.failure().number());
                    out.i64(result.number())
                            .optionalBytes(result.value())
                            .u8(result.type().number());
                }));
    }

    @Override
    public void items(Page page, long revision, long lag) {
        long bytes = page.items().stream()
                .flatMap(List::stream)
                .mapToLong(string -> 2L * Integer.BYTES + string.length)
                .sum();
        answer(bytes, out -> {
            out.flag(true).u8(page.type().number()).i64(page.size());
            out.i64(page.keyRevision().incarnation()).i64(page.keyRevision().revision());
            out.i64(page.expiresInMillis()).list(page.items(), item -> out.list(item, out::longBytes));
            out.optionalBytes(page.next()).i64(revision).i64(lag);
        });
    }
}
