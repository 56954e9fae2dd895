/**
 * Shows what a server does, and what is wrong with it. {@link dev.varve.insight.InsightFeature} plugs in the routes of
 * the {@linkplain dev.varve.insight.reports reports}, the {@linkplain dev.varve.insight.findings findings} and the
 * {@linkplain dev.varve.insight.console console}. The counters that a request writes are in the core.
 */
@NullMarked
package dev.varve.insight;

import org.jspecify.annotations.NullMarked;
