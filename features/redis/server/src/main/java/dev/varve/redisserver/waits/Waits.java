package dev.varve.redisserver.waits;

import dev.varve.service.AuditLog;
import dev.varve.service.LocalKeys;
import dev.varve.service.admin.Questions;
import dev.varve.service.feeds.LeaderContact;
import dev.varve.service.feeds.NodeLogs;
import java.time.Duration;

/** The blocked commands, the subscribers and the caching clients of a node, and the memory that they share. */
public record Waits(
        Waiters waiters,
        Channels channels,
        ChannelCensus census,
        Tracking tracking,
        ShardCopies copies,
        WaitingMemory memory)
        implements AutoCloseable {

    /** How long a client waits on a node that has no leader; see {@link LeaderContact}. */
    static final Duration PATIENCE = Duration.ofSeconds(10);

    /**
     * Creates all parts.
     *
     * @param databases the number of Redis databases
     */
    public static Waits of(NodeLogs logs, AuditLog audit, Questions questions, WaitingMemory memory, int databases) {
        Channels channels = new Channels(logs, memory, databases);
        ChannelCensus census = ChannelCensus.of(channels, questions, logs.pool(), logs::nanos);
        LocalKeys keys = new LocalKeys(logs.served(), logs.pool(), audit);
        return new Waits(
                new Waiters(logs, keys, memory),
                channels,
                census,
                new Tracking(logs, memory, databases),
                new ShardCopies(logs),
                memory);
    }

    @Override
    public void close() {
        waiters.close();
        channels.close();
        tracking.close();
    }
}
