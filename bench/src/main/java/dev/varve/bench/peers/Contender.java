package dev.varve.bench.peers;

import java.util.Set;

/**
 * A server, accessed through one of its interfaces.
 *
 * @param name the name in the report
 * @param operations the supported operations
 * @param load the load generator
 */
record Contender(String name, Set<Operation> operations, Load load) {

    static final String VARVE = "Varve";
    static final String ETCD_GRPC = "etcd, gRPC";
    static final String ETCD_JSON = "etcd, JSON";
    static final String NETTY = "bare Netty";

    boolean isEtcd() {
        return name.equals(ETCD_GRPC) || name.equals(ETCD_JSON);
    }

    /** Generates load on a server. */
    @FunctionalInterface
    interface Load {
        /**
         * Runs one workload.
         *
         * @throws dev.varve.cli.Failure if a request or the load generator failed
         */
        Sample run(Workload workload, int seconds);
    }
}
