package dev.varve.service;

/** Receives keys without their values, on threads that may wait for the disk, one thread at a time. */
public interface KeysReader extends ReadRequest {

    /**
     * Receives the next key. Keys come in order, as of one revision for each right of the caller.
     *
     * @return false if the reader does not take this key, and wants no more
     */
    boolean key(byte[] key);

    /**
     * There are no more keys, or the reader wants no more.
     *
     * @return the next step, which runs on the thread of the request
     */
    Runnable end();
}
