/** The keyspace events of Redis, and the setting that says which of them a write lists. */
@NullMarked
package dev.varve.sequencer.events;

import org.jspecify.annotations.NullMarked;
