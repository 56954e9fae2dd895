package dev.varve.transfer;

/** Shows the user how a transfer advances. Thread-safe. */
public interface Meter {

    /** So much more is done. */
    void step(long steps);

    /** Shows a line of text. */
    void say(String line);
}
