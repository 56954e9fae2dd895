package dev.varve.service;

import dev.varve.commands.sharing.Tenant;
import java.util.concurrent.Executor;

/** A read without a front end. Its steps run on the read pool, and none is ever dropped. */
abstract class PooledRequest implements ReadRequest {

    final ShardReads reads;
    final Tenant tenant;

    PooledRequest(ShardReads reads, Tenant tenant) {
        this.reads = reads;
        this.tenant = tenant;
    }

    @Override
    public final Executor suspend() {
        return step -> {
            if (!reads.pool.goOn(tenant, () -> take(step))) {
                failed(new ServiceException(ServiceException.Kind.STOPPING, "the server is stopping"));
            }
        };
    }

    /** Takes a step on this thread. */
    final void take(Runnable step) {
        try {
            step.run();
        } catch (RuntimeException | Error e) { // The read must still be answered.
            failed(ServiceException.ofRead(e));
        }
    }

    @Override
    public long memoryFor(int valueBytes) {
        return 0;
    }

    @Override
    public void withMemory(long bytes, Runnable then) {
        then.run();
    }
}
