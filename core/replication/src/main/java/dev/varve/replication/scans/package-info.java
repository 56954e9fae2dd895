/**
 * The cursors of scans, such as Redis's {@code SCAN}.
 *
 * <p>{@link dev.varve.replication.scans.ScanCursors} remembers the key at which each unfinished scan continues. A
 * client may continue on another node, which gets the key through {@link dev.varve.replication.scans.CursorQuestions}.
 */
@NullMarked
package dev.varve.replication.scans;

import org.jspecify.annotations.NullMarked;
