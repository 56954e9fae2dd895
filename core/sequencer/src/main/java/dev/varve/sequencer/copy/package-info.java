/**
 * Copies a range of keys with their rows and deadlines, in pages. A merge of shards and a restore both do that, and the
 * backup library must not depend on Raft. The sequencer does not use this package.
 */
@NullMarked
package dev.varve.sequencer.copy;

import org.jspecify.annotations.NullMarked;
