/**
 * The checks of {@code varve doctor} and of {@code /v1/admin/findings}.
 *
 * <p>A check is a function from measurements to findings, and touches nothing itself. {@link
 * dev.varve.insight.findings.Machine} measures, and {@link dev.varve.insight.findings.Findings} runs the checks for a
 * running server. {@code docs/reference/findings.md} lists the findings and their limits.
 *
 * <p>The checks of other features are in those features, behind {@link dev.varve.http.checks.Checks}.
 */
@NullMarked
package dev.varve.insight.findings;

import org.jspecify.annotations.NullMarked;
