/**
 * What features need to report findings. A feature adds its {@link dev.varve.http.checks.Checks} to the node, and
 * words them with {@link dev.varve.http.checks.FindingText}. The core runs no check itself.
 */
@NullMarked
package dev.varve.http.checks;

import org.jspecify.annotations.NullMarked;
