/**
 * Stores a long string while it arrives, whatever the protocol. {@link dev.varve.service.uploads.UploadSizes} decides
 * whether a value is uploaded. An {@link dev.varve.service.uploads.Upload} then takes its bytes, sends them as ordinary
 * writes, and returns the operation that sets the key. It belongs to the event loop of its connection.
 */
@NullMarked
package dev.varve.service.uploads;

import org.jspecify.annotations.NullMarked;
