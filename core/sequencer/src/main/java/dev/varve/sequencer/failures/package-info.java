/** Tells programs why a request has failed, so that none has to read the message. */
@NullMarked
package dev.varve.sequencer.failures;

import org.jspecify.annotations.NullMarked;
