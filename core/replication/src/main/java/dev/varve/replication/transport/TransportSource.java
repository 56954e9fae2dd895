package dev.varve.replication.transport;

/** Provides the transport of a Raft node to {@link NettyRpcFactory}. The service factory of the node implements it. */
public interface TransportSource {

    /** Returns the transport for the node's calls. */
    RaftTransport transport();
}
