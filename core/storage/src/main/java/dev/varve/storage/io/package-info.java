/**
 * The interface to the operating system: files, directories and time, replaceable in tests.
 *
 * <p>{@link dev.varve.storage.io.FileSystem} opens {@link dev.varve.storage.io.StoreFile}s and changes directories.
 * {@link dev.varve.storage.io.DiskFileSystem} is the real implementation. It and its files are the only code that uses
 * {@code java.nio.file.Files}, file channels and, on Linux, direct system calls. Interrupts of threads do not affect
 * them. {@link dev.varve.storage.io.Environment} bundles what a store needs of the outside world.
 *
 * <p>{@link dev.varve.storage.io.PrivateFiles} decides the modes of all new files. An open store reaches its files
 * through {@link dev.varve.storage.io.OwnedFiles}, which checks that its directory has not been moved or replaced.
 *
 * <p>Tables and segments are {@link dev.varve.storage.io.CachedFile}s, so that a {@link dev.varve.storage.io.FileCache}
 * bounds their descriptors.
 *
 * <p>An event loop reads files beyond memory through its {@link dev.varve.storage.io.DeviceQueue}, for the
 * {@link dev.varve.storage.io.DirectReads} of its requests.
 *
 * <p>A running store deletes its large files through {@link dev.varve.storage.io.DeletedFiles}, which frees their space
 * in steps.
 *
 * <p>Every implementation keeps these durability rules, and every user relies on them:
 *
 * <ul>
 * <li>Written bytes are durable once a later {@link dev.varve.storage.io.StoreFile#sync} has returned.
 * <li>A creation, deletion or rename of a file is durable once a later
 *     {@link dev.varve.storage.io.FileSystem#syncDirectory} has returned.
 * <li>A failed sync is never repeated: the state of the bytes that it should have made durable is unknown from then on.
 * </ul>
 */
@NullMarked
package dev.varve.storage.io;

import org.jspecify.annotations.NullMarked;
