package dev.varve.testkit.network;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.random.RandomGenerator;

/** Examples of the documentation, which must compile. {@code ManualExamplesTest} compares their texts. */
@SuppressWarnings({"UnusedVariable", "unused"})
final class ManualExamples {

    void proxy(InetSocketAddress address, RandomGenerator random, Runnable workload) throws IOException {
        // @start region=proxy :
        try (FaultProxy proxy = new FaultProxy(address, Framing.NONE, random)) {
            proxy.toTarget().set(Conditions.CUT);
            workload.run(); // It connects to proxy.address().
            proxy.toTarget().set(Conditions.GOOD);
            proxy.reset();
        }
        // @end
    }
}
