/**
 * Lets long work report its progress, wait, and be interrupted.
 */
@NullMarked
package dev.varve.backup.progress;

import org.jspecify.annotations.NullMarked;
