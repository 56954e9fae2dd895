package dev.varve.redisserver.resp;

import dev.varve.http.net.Refusals;
import dev.varve.http.net.RequestMemory;
import dev.varve.sequencer.Consistency;
import dev.varve.service.ReadRequest;
import dev.varve.service.ReadTerms;
import dev.varve.service.ServiceException;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.function.Consumer;

/** A read that a connection waits for. It lends memory to the service, and sends the reply. */
abstract class PendingRead implements ReadRequest {

    /** Replies to larger values are counted against the memory for requests. */
    static final int SMALL_BYTES_MAX = 32 << 10;

    private final RespConnection connection;
    private final Request request;

    /** The memory of the command itself, if that is a large one; -1 until the reply needs memory. */
    private long commandBytes = -1;

    PendingRead(RespConnection connection, Request request) {
        this.connection = connection;
        this.request = request;
    }

    /** Starts the read, which calls this object. */
    abstract void begin(ReadTerms terms);

    /** Starts the read when all earlier writes are answered. */
    final void start(Consistency consistency) {
        if (connection.allAnswered()) {
            startNow(consistency);
        } else {
            connection.reader().whenFirst(() -> startNow(consistency));
        }
    }

    private void startNow(Consistency consistency) {
        connection.reading(this);
        try {
            begin(new ReadTerms(consistency, null, null, connection.deadlineNanos(request)));
        } catch (ServiceException e) {
            failed(e);
        }
    }

    final RespConnection connection() {
        return connection;
    }

    final Request request() {
        return request;
    }

    @Override
    public final void waitsFor(Wait wait) {
        connection.waitsFor(wait);
    }

    @Override
    public final void cancelIfClientLeaves(Future<?> task) {
        connection.cancelIfClientLeaves(task);
    }

    @Override
    public final Executor suspend() {
        return connection.suspend(Refusals.deadlineExceeded());
    }

    @Override
    public final long memoryFor(int valueBytes) {
        if (valueBytes > connection.server().shareBytes()) {
            throw new ServiceException(
                    ServiceException.Kind.TOO_LARGE, connection.server().exceedsShare("the reply", valueBytes));
        }
        return valueBytes <= SMALL_BYTES_MAX ? 0 : valueBytes;
    }

    @Override
    public final void withMemory(long bytes, Runnable then) {
        CommandReader reader = connection.reader();
        if (commandBytes < 0) {
            commandBytes = RequestMemory.isLarge(reader.leaseBytes()) ? reader.leaseBytes() : 0;
        }
        if (commandBytes == 0) {
            reader.releaseLease(); // A request that holds memory must not wait for more.
            reader.withMemory(bytes, then);
        } else if (commandBytes + bytes <= reader.leaseBytes() || reader.growLease(commandBytes + bytes)) {
            then.run();
        } else {
            reply(0, out -> out.error(RespServer.noMemory("the reply")));
        }
    }

    @Override
    public final void failed(ServiceException failure) {
        connection.reading(null);
        connection.queue().broken(); // INFO reads before it is queued.
        connection.fail(request, failure);
    }

    /** Sends the reply. */
    final void reply(int expectedBytes, Consumer<RespWriter> reply) {
        connection.reading(null);
        connection.send(request, expectedBytes, reply);
    }
}
