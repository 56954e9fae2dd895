/**
 * The formats of all files, as pure code: nothing here opens a file.
 *
 * <p>All integers are little-endian. All trusted bytes are covered by a CRC32C
 * ({@link dev.varve.storage.format.Checksum}). Every file starts with a {@link dev.varve.storage.format.FileHeader}.
 * The log consists of records ({@link dev.varve.storage.format.RecordHeader}) that hold frames
 * ({@link dev.varve.storage.format.Frames}). Tables consist of blocks ({@link dev.varve.storage.format.BlockBuilder}).
 * Only {@link dev.varve.storage.format.FileName} builds and parses file names. {@code docs/formats} has the grammar of
 * each file.
 *
 * <p>A reader trusts a length only after its checksum has been verified, or limits it by the available bytes. Invalid
 * data leads to a {@link dev.varve.storage.format.CorruptionException} or
 * {@link dev.varve.storage.format.UnsupportedVersionException} that names file and offset.
 *
 * <p>Threads: every class is either immutable or confined to one thread at a time.
 */
@NullMarked
package dev.varve.storage.format;

import org.jspecify.annotations.NullMarked;
