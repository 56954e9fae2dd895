/**
 * The static files of the web console: plain ES modules and CSS among the resources of this package, and uPlot from its
 * WebJar. {@link dev.varve.insight.console.ConsoleFiles} finds them by name, and the server sends them under {@code
 * /console/}.
 */
@NullMarked
package dev.varve.insight.console;

import org.jspecify.annotations.NullMarked;
