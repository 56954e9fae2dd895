/**
 * What features need to report findings. A feature adds its {@link dev.varve.server.checks.Checks} to the node, and
 * words them with {@link dev.varve.server.checks.FindingText}. The core runs no check itself.
 */
@NullMarked
package dev.varve.server.checks;

import org.jspecify.annotations.NullMarked;
