package dev.varve.testkit;

/** The simulated machine has stopped. The call at which it stopped and every later call throw this error. */
public final class SimulatedCrash extends Error {

    private static final long serialVersionUID = 1L;

    SimulatedCrash(String message) {
        super(message);
    }
}
