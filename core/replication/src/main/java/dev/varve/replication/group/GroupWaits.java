package dev.varve.replication.group;

import dev.varve.storage.io.Periods;

/**
 * When a member waited for other nodes, within some period.
 *
 * @param following when it did not decide commands: another node was the leader, or none
 * @param entries when entries that it had proposed were not applied yet
 * @param rounds when ReadIndex rounds were in flight, or waited to be repeated
 */
public record GroupWaits(Periods following, Periods entries, Periods rounds) {}
