package dev.varve.sequencer.operations;

import dev.varve.storage.KeyRange;

/**
 * The question whether no key of a range was put or deleted after a revision, and none has expired.
 *
 * @param isAbsent whether the range is one key, which the asking run has seen as absent
 */
public record UnchangedSince(KeyRange range, long revision, boolean isAbsent) {}
