package dev.varve.systemtests.chaos;

import java.io.IOException;

/** A client with its own keys and checks. Any thread may count. */
interface Workload {

    /** Takes one step. One thread calls this until the run is stopped. */
    void step(Session session) throws InterruptedException;

    /** Makes the last checks, after the last step. */
    void finish(Session session) throws IOException, InterruptedException;

    /** Returns whether it has done enough to show anything. */
    boolean hasWorked();

    String summary();
}
