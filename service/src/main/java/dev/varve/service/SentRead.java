package dev.varve.service;

import dev.varve.commands.sharing.Tenant;
import dev.varve.replication.messages.BodyWriter;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.transport.CallHandler;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The request of a read that another node has sent. It answers once, and with no more than that node has memory for.
 * It never waits for memory here: two nodes could otherwise wait for each other. One thread at a time.
 */
class SentRead extends PooledRequest {

    /** @param grantedBytes the size of the values for which the other node has memory */
    record Call(ShardReads reads, ShardReplica replica, Tenant tenant, int grantedBytes, CallHandler.Reply reply) {}

    private final Call call;
    private @Nullable Runnable freeMemory;
    private boolean isAnswered;

    SentRead(Call call) {
        super(call.reads, call.tenant);
        this.call = call;
    }

    @Override
    public final long memoryFor(int valueBytes) {
        if (valueBytes > call.grantedBytes) {
            throw ReadCodec.notGranted(valueBytes);
        }
        return valueBytes <= RoutedRead.FREE_BYTES ? 0 : valueBytes;
    }

    @Override
    public final void withMemory(long bytes, Runnable then) {
        try {
            hold(bytes);
        } catch (ServiceException e) {
            failed(e);
            return;
        }
        then.run();
    }

    /** Reserves memory for values and their copy in the answer, in place of what was reserved before. */
    final void hold(long bytes) {
        if (bytes > call.grantedBytes) {
            throw ReadCodec.notGranted(bytes);
        }
        free();
        freeMemory = reads.hold(tenant, 2 * bytes);
    }

    private void free() {
        if (freeMemory != null) {
            freeMemory.run();
            freeMemory = null;
        }
    }

    /** @param expectedBytes about the size of the result */
    final void answer(long expectedBytes, Consumer<BodyWriter> result) {
        ShardReplica replica = call.replica;
        BodyWriter out =
                ReadCodec.done(replica.usersRevision(), replica.store().state().visibleRevision(), expectedBytes);
        result.accept(out);
        send(out.bytes());
    }

    @Override
    public final void failed(ServiceException failure) {
        send(ReadCodec.failed(failure));
    }

    private void send(byte[] body) {
        if (!isAnswered) {
            isAnswered = true;
            call.reply.answer(body);
            free();
        }
    }
}
