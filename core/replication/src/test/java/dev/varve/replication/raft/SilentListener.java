package dev.varve.replication.raft;

import dev.varve.storage.format.RaftConfiguration;

/** Receives the events of a member, and does nothing. */
public class SilentListener implements ReplicaNode.Listener {

    @Override
    public void leading(long term) {}

    @Override
    public void following() {}

    @Override
    public void leader(String node) {}

    @Override
    public void members(RaftConfiguration members) {}

    @Override
    public void applied() {}

    @Override
    public void behind() {}

    @Override
    public void failed(Throwable cause) {}
}
