package dev.varve.cli.transfer;

import picocli.CommandLine.Option;

/** The options of a move from a Redis that keeps running. */
final class FollowOptions {

    @Option(
            names = "--follow",
            description = "Redis: act as a replica. Copy all keys, and then apply each write until Ctrl-C or SIGTERM."
                    + " No key expires until then. Varve needs a port for Redis clients.")
    private boolean follows;

    @Option(
            names = "--finish",
            description = "Take only the last step of an unfinished --follow or import of an AOF, without its source:"
                    + " set the deadlines of the keys as they are.")
    private boolean finishes;

    boolean isGiven() {
        return follows || finishes;
    }

    boolean follows() {
        return follows;
    }

    boolean finishes() {
        return finishes;
    }
}
