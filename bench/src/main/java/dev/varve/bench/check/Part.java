package dev.varve.bench.check;

import java.io.IOException;
import java.util.List;

/** A way to compare two builds. */
interface Part {

    /** Starts servers for the workloads that are compared. */
    interface Starter {

        /** Returns when the servers are ready. The further options for their JVMs are separated by spaces. */
        Deployment start(Build build, String javaOptions, List<String> serverOptions, Requests requests)
                throws IOException;

        default Deployment start(Build build, String javaOptions, Requests requests) throws IOException {
            return start(build, javaOptions, List.of(), requests);
        }
    }

    /** Compares the builds in workloads that all have the same number of nodes. */
    List<Comparison> compare(List<Workload> workloads, Build other, Build ours, Starter starter) throws IOException;
}
