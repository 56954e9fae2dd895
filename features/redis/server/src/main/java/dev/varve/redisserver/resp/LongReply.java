package dev.varve.redisserver.resp;

import dev.varve.redis.CommandException;
import dev.varve.redis.Plan;
import dev.varve.redis.ReplyWriter;
import dev.varve.redis.RespEncoder;
import dev.varve.sequencer.Consistency;
import dev.varve.service.ReadTerms;
import java.util.function.Consumer;

/** Sends a reply that needs nothing of the store, but may be long. It counts against the memory for requests. */
final class LongReply extends PendingRead {

    private final Consumer<ReplyWriter> reply;

    private LongReply(RespConnection connection, Request request, Consumer<ReplyWriter> reply) {
        super(connection, request);
        this.reply = reply;
    }

    /** @param reply is called twice, and must write the same both times */
    static void send(RespConnection connection, Request request, Consumer<ReplyWriter> reply) {
        new LongReply(connection, request, reply).start(Consistency.STALE);
    }

    /** A transaction cannot wait for memory, so it has only what it has reserved for the command. */
    static Plan inTransaction(Consumer<ReplyWriter> reply) {
        long bytes = sizeOf(reply, false);
        if (bytes > CommandQueue.DESCRIPTION_BYTES) {
            throw new CommandException("ERR the reply has " + bytes + " bytes, the limit is "
                    + CommandQueue.DESCRIPTION_BYTES + " in a transaction. Send the command alone");
        }
        return Plan.reply(reply);
    }

    @Override
    void begin(ReadTerms terms) {
        int bytes = Math.clamp(sizeOf(reply, request().version3()), 0, Integer.MAX_VALUE);
        withMemory(memoryFor(bytes), () -> reply(bytes, reply::accept));
    }

    private static long sizeOf(Consumer<ReplyWriter> reply, boolean version3) {
        var counter = new RespEncoder(version3) {
            long count;

            @Override
            public void encoded(byte[] bytes) {
                count += bytes.length;
            }

            @Override
            protected void put(char character) {
                count++;
            }
        };
        reply.accept(counter);
        return counter.count;
    }
}
