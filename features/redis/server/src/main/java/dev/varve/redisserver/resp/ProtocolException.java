package dev.varve.redisserver.resp;

/** The bytes of a client are no command. The connection ends, since nobody knows where the next command begins. */
final class ProtocolException extends Exception {

    private static final long serialVersionUID = 1L;

    ProtocolException(String message) {
        super(message, null, false, false);
    }
}
