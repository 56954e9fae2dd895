package dev.varve.replication.transport;

/** The two sides of a connection cannot communicate. The message explains why, for the operators of the nodes. */
final class GreetingException extends Exception {

    private static final long serialVersionUID = 1L;

    GreetingException(String words) {
        super(words);
    }
}
