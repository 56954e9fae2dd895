package dev.varve.service;

/**
 * A key that exists.
 *
 * @param value the stored bytes, which belong to the receiver; empty if they were not asked for
 * @param revision the revision of the write that set the value
 * @param deadlineMicros when the key expires, in cluster time; 0 for never
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public record KeyState(byte[] value, long revision, long deadlineMicros) {}
