package dev.varve.sharding.leader;

import dev.varve.sequencer.SequencerMemory;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sharding.protocol.LockMemory;

/** The memory for the keys that commands across shards lock. All shards of a node share it. Thread-safe. */
public final class LockBudgets {

    final LockMemory limit;

    /** For the keys of spanning writes in their homes: see {@link HomeMemory}. */
    final FairBudget homeKeys;

    /** For the keys of participants' locks. Nobody waits for it, and the homes on this node cannot use it up. */
    final FairBudget lockedKeys;

    /** Creates budgets of which nothing is used. */
    public LockBudgets(SequencerMemory node) {
        this.limit = LockMemory.ofHeap(node.heapBytes());
        long reserveBytes = limit.bytesMax() / 8; // The largest command fits beside some small ones.
        this.homeKeys = node.addKeyBudget(limit.bytesMax() + reserveBytes, reserveBytes);
        this.lockedKeys = node.addKeyBudget(limit.bytesMax() + reserveBytes, reserveBytes);
    }
}
