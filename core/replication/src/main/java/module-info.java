/**
 * Storage on Raft.
 *
 * <p>JRaft stands on the class path, not the module path: its jar holds classes of the package
 * {@code com.google.protobuf}, which protobuf's own jar holds too. It is therefore not required here; the compiler is
 * told to let this module read the class path.
 */
module dev.varve.replication {
    requires transitive dev.varve.sequencer;
    requires transitive dev.varve.storage;
    requires static com.google.errorprone.annotations;
    requires io.netty.buffer;
    requires io.netty.codec;
    requires io.netty.common;
    requires io.netty.handler;
    requires io.netty.transport;
    requires java.naming;
    requires org.slf4j;
    requires static transitive org.jspecify;

    exports dev.varve.replication.group;
    exports dev.varve.replication.levels;
    exports dev.varve.replication.members;
    exports dev.varve.replication.messages;
    exports dev.varve.replication.node;
    exports dev.varve.replication.raft;
    exports dev.varve.replication.reconfiguration;
    exports dev.varve.replication.repair;
    exports dev.varve.replication.rpc;
    exports dev.varve.replication.scans;
    exports dev.varve.replication.tls;
    exports dev.varve.replication.transfer;
    exports dev.varve.replication.transport;
    exports dev.varve.replication.users;
}
