/** What a node can tell about itself: {@link dev.varve.service.insight.SpaceCounter} finds what takes its space. */
@NullMarked
package dev.varve.service.insight;

import org.jspecify.annotations.NullMarked;
