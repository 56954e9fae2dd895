package dev.varve.bench.check;

import dev.varve.cli.Failure;
import java.util.Arrays;
import java.util.stream.Collectors;

/** A kind of request. A whole pipeline counts as one request. */
enum Workload {
    PUT("put", 1, 20_000),
    GET("get", 1, 30_000),
    SET("SET", 1, 20_000),
    PIPELINED_GET("GET", 1, 10_000),
    INCR("INCR", 1, 20_000),
    SCRIPT("script", 1, 8_000),
    CLUSTER_PUT("cluster", 3, 5_000);

    /** The name in options and in JSON. */
    final String id;

    final int nodes;

    /** The requests of a timed turn: about half a second of processor time. */
    final int turnRequests;

    Workload(String id, int nodes, int turnRequests) {
        this.id = id;
        this.nodes = nodes;
        this.turnRequests = turnRequests;
    }

    static Workload named(String id) {
        return Arrays.stream(values())
                .filter(workload -> workload.id.equals(id))
                .findAny()
                .orElseThrow(() -> new Failure("There is no workload '" + id + "'. The workloads are: "
                        + Arrays.stream(values()).map(workload -> workload.id).collect(Collectors.joining(", "))));
    }

    String title() {
        return switch (this) {
            case PUT, GET, SET, INCR -> id;
            case PIPELINED_GET -> Requests.PIPELINE + " pipelined GETs";
            case SCRIPT -> "HSET in a script";
            case CLUSTER_PUT -> "put on three nodes";
        };
    }

    boolean isHttp() {
        return this == PUT || this == GET || this == CLUSTER_PUT;
    }

    /** Returns the number of replies to one request. */
    int replies() {
        return this == PIPELINED_GET ? Requests.PIPELINE : 1;
    }
}
