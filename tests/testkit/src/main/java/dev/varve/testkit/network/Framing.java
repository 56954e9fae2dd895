package dev.varve.testkit.network;

/** The structure of the data that a proxy forwards. */
public enum Framing {
    /** None that the proxy knows. */
    NONE,
    /** Each frame starts with its length as a little-endian u32, which does not include the length field. */
    LENGTH_PREFIXED
}
