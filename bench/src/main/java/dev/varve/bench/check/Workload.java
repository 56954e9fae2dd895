package dev.varve.bench.check;

import dev.varve.cli.Failure;
import java.util.Arrays;
import java.util.stream.Collectors;

/** A kind of request. A whole pipeline counts as one request, and so does one second of an idle node. */
enum Workload {
    PUT("put", 1, 20_000),
    GET("get", 1, 30_000),
    SET("SET", 1, 20_000),
    PIPELINED_GET("GET", 1, 10_000),
    INCR("INCR", 1, 20_000),
    SCRIPT("script", 1, 8_000),
    TRIM("trim", 1, 4_000),
    CLUSTER_PUT("cluster", 3, 5_000),

    /** It is only counted, since its time is that of the device. */
    COLD_MGET("cold-MGET", 1, 1),

    // The workloads of the part "cluster". They run in this order, and a cluster cannot return to fewer shards.
    LONE_GET("lone-GET", new Setting(1, 0, false)),
    LONE_SET("lone-SET", new Setting(1, 0, false)),
    MANY_SETS("many-SET", new Setting(64, 0, false)),
    IDLE("idle", new Setting(0, 0, false)),
    SHARDED_SETS("shards-SET", new Setting(64, 4, false)),
    IDLE_SHARDS("shards-idle", new Setting(0, 16, false)),
    LEASE_GET("lease-GET", new Setting(1, 0, true)),
    FOLLOWER_GET("follower-GET", new Setting(1, 0, true));

    /**
     * How a workload of the part "cluster" runs.
     *
     * @param shards 0 for a cluster without shards
     * @param lease whether the nodes get {@code --reads=lease}
     */
    record Setting(int clients, int shards, boolean lease) {
        static final Setting NONE = new Setting(0, 0, false);
    }

    /** The name in options and in JSON. */
    final String id;

    final int nodes;

    /** The requests of a timed turn: about half a second of processor time. 0 in the part "cluster". */
    final int turnRequests;

    @SuppressWarnings("ImmutableEnumChecker") // It is a record of primitives.
    final Setting setting;

    Workload(String id, int nodes, int turnRequests) {
        this(id, nodes, turnRequests, Setting.NONE);
    }

    Workload(String id, Setting setting) {
        this(id, 3, 0, setting);
    }

    Workload(String id, int nodes, int turnRequests, Setting setting) {
        this.id = id;
        this.nodes = nodes;
        this.turnRequests = turnRequests;
        this.setting = setting;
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
            case TRIM -> "ZADD and trim in a script";
            case COLD_MGET -> "cold MGET of " + Requests.MGET_KEYS;
            case CLUSTER_PUT -> "put on three nodes";
            case LONE_GET -> "lone GET at the leader";
            case LONE_SET -> "lone SET at the leader";
            case MANY_SETS -> "SET, 64 clients";
            case IDLE -> "idle node, 1 s";
            case SHARDED_SETS -> "SET, 64 clients, 4 shards";
            case IDLE_SHARDS -> "idle node, 16 shards, 1 s";
            case LEASE_GET -> "lone GET, lease, leader";
            case FOLLOWER_GET -> "lone GET, lease, follower";
        };
    }

    /** Returns whether the workload belongs to the part "cluster", and not to the two others. */
    boolean isOfClusterPart() {
        return turnRequests == 0;
    }

    boolean isHttp() {
        return this == PUT || this == GET || this == CLUSTER_PUT;
    }

    /** Returns the number of replies to one request. */
    int replies() {
        return this == PIPELINED_GET ? Requests.PIPELINE : 1;
    }
}
