package dev.varve.systemtests;

/** The stores of version 0.2.0. */
class SecondReleasedStoresTest extends ReleasedStoresContract {

    SecondReleasedStoresTest() {
        super("0.2.0");
    }
}
