package dev.varve.replication.node;

import dev.varve.replication.group.RaftProposer;
import dev.varve.storage.WriteBatch;

/** Disks that have space for everything. */
public final class Unbounded implements RaftProposer.Admission {

    @Override
    public void admit(WriteBatch batch, int logBytes) {}

    @Override
    public void ended(long logBytes) {}
}
