/**
 * Encrypts the objects of a repository with an {@link dev.varve.backup.encryption.EncryptionKey}.
 *
 * <p>The format is AES-GCM-HKDF streaming, as the library Tink defines it. {@code SegmentCipher} has the layout and the
 * cryptography. {@code EncryptingStream} and {@code DecryptingStream} cut a stream into segments, so an object of any
 * size needs 128 KiB of memory. A key is thread-safe, and each stream is for one thread.
 */
@NullMarked
package dev.varve.backup.encryption;

import org.jspecify.annotations.NullMarked;
