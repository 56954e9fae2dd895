/** What a node can tell about itself: {@link dev.varve.insight.space.SpaceCounter} finds what takes its space. */
@NullMarked
package dev.varve.insight.space;

import org.jspecify.annotations.NullMarked;
