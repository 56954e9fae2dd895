package dev.varve.service;

import dev.varve.storage.Durability;
import org.jspecify.annotations.Nullable;

/**
 * What a write demands besides its changes.
 *
 * @param durability how far the write must have come when its outcome is reported; null for {@link Durability#MAJORITY}
 * @param idempotencyKey the client's name for the request: a repetition under this name has no effect, and gets the
 *     first outcome; null for none
 * @param deadlineNanos until when the write may wait for a leader, on the ticker of the server. Later it fails, and
 *     nothing was written
 */
@SuppressWarnings("ArrayRecordComponent") // It is never compared.
public record WriteTerms(@Nullable Durability durability, byte @Nullable [] idempotencyKey, long deadlineNanos) {}
