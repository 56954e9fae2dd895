/** The libraries of Redis functions, as rows of the system. They are replicated and changed as users are. */
@NullMarked
package dev.varve.sequencer.functions;

import org.jspecify.annotations.NullMarked;
