package dev.varve.systemtests.chaos;

import java.util.List;
import java.util.stream.Collectors;

/** Some {@link Workload}s that run side by side. */
record Workloads(Chaos chaos, Clients clients, List<Workload> all) {

    /** @param threads gets those that end with the faults */
    void start(List<Thread> threads) {
        all.forEach(workload -> threads.add(clients.repeat(workload::step)));
    }

    boolean haveWorked() {
        return all.stream().allMatch(Workload::hasWorked);
    }

    /** Makes the last checks. The threads of {@link #start} must have ended. */
    void finish() {
        Session session = clients.newSession();
        all.forEach(workload -> chaos.attempt(Check.LOST_WRITES, () -> workload.finish(session)));
    }

    String summary() {
        return all.stream().map(Workload::summary).collect(Collectors.joining("; "));
    }
}
