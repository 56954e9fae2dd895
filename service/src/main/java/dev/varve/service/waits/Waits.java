package dev.varve.service.waits;

import dev.varve.replication.node.ServedStore;
import dev.varve.service.AuditLog;
import dev.varve.service.LocalKeys;
import dev.varve.service.ReadPool;
import dev.varve.service.admin.Questions;

/** The blocked commands and the subscribers of a node, and the memory that they share. */
public record Waits(Waiters waiters, Channels channels, ChannelCensus census, WaitingMemory memory)
        implements AutoCloseable {

    /**
     * Creates all parts.
     *
     * @param databases the number of Redis databases
     */
    public static Waits of(
            ServedStore served,
            ReadPool pool,
            AuditLog audit,
            Questions questions,
            WaitingMemory memory,
            int databases) {
        Channels channels = new Channels(served, memory, databases);
        ChannelCensus census = ChannelCensus.of(channels, questions, pool, served::nanos);
        return new Waits(new Waiters(served, new LocalKeys(served, pool, audit), memory), channels, census, memory);
    }

    @Override
    public void close() {
        waiters.close();
        channels.close();
    }
}
