package dev.varve.storage.compaction;

import java.util.Set;

/**
 * The next step of collecting dead space.
 *
 * @param victims ids of the segments whose values are moved, by this step and by every other merge until the segments
 *     are deleted
 * @param step a table to rewrite, or a merge of level 0 before it is due
 */
public record CollectionStep(Set<Long> victims, Compaction step) {}
