/**
 * Tells what a server does. {@link dev.varve.insight.reports.HistoryRecorder} keeps the history of its load and state.
 * {@link dev.varve.insight.reports.Insight} collects the reports of this node and of the others, and hides the keys
 * that the asking user may not read.
 */
@NullMarked
package dev.varve.insight.reports;

import org.jspecify.annotations.NullMarked;
