/**
 * Tells what a server does. {@link dev.varve.server.insight.HistoryRecorder} keeps the history of its load and state.
 * {@link dev.varve.server.insight.Insight} collects the reports of this node and of the others, and hides the keys that
 * the asking user may not read.
 */
@NullMarked
package dev.varve.server.insight;

import org.jspecify.annotations.NullMarked;
