package dev.varve.quotas;

import dev.varve.sequencer.quotas.Quota;
import dev.varve.sequencer.quotas.QuotaMeter;

/**
 * The state of a quota, as one node knows it.
 *
 * @param isCounted false while a part of the prefix has no count. The size and the keys are then too low
 * @param isOverdue whether that has lasted longer than an election and a count should take
 * @param lastingBytes the bytes without a deadline, if the quota evicts only keys with one; otherwise 0
 * @param own what this node has done
 * @param all the sum over the nodes that have reported lately
 */
public record QuotaUse(
        Quota quota,
        boolean isCounted,
        boolean isOverdue,
        long bytes,
        long lastingBytes,
        long keys,
        QuotaMeter.Tally own,
        QuotaMeter.Tally all) {

    /** Returns the bytes that no eviction can free. */
    public long keptBytes() {
        return quota.keptBytes(bytes, lastingBytes);
    }

    public long evictableBytes() {
        return bytes - keptBytes();
    }
}
