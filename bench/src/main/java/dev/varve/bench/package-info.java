/** Benchmarks of the engine and of the server. The results are in docs/manual/performance.md. */
@NullMarked
package dev.varve.bench;

import org.jspecify.annotations.NullMarked;
