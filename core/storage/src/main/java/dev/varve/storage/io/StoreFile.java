package dev.varve.storage.io;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;

/**
 * An open file. Callers pass the position of each read and write. Thread-safe: reads and writes may run concurrently.
 */
public interface StoreFile extends Closeable {

    /**
     * Reads from {@code position} until {@code target} is full or the file ends.
     *
     * @return the number of bytes read, 0 at or after the end of the file
     */
    int read(ByteBuffer target, long position) throws IOException;

    /**
     * Like {@link #read}, but only if the operating system has all the bytes in memory. Never waits for the device.
     * In an attempt of {@link DirectReads}, it also finds the bytes of these, and may note a miss there.
     *
     * @return false, with the contents of {@code target} unspecified and its position unchanged, if the bytes are not
     *     in memory or the system cannot tell
     */
    boolean readResident(ByteBuffer target, long position) throws IOException;

    /**
     * Hint: this file is read in small random pieces, such as values, that are rarely read twice. While such files
     * exceed the memory for them, the page cache does not keep pages that {@link #read} and {@link #readResident} load,
     * unless they were read recently before. So these reads do not evict pages that are used more often. Has no effect
     * where the system does not support it.
     */
    default void expectSeldomReads() {}

    /**
     * Hint: this file is read in small random pieces, and all of it is read again and again. While such files together
     * fit in half of the memory outside the heap, a {@link #read} that waits for the device also loads the surrounding
     * bytes. Has no effect where the system does not support it.
     */
    default void expectFrequentReads() throws IOException {}

    /**
     * Hint: these bytes will be read soon. The system may start to read them; the caller does not wait. They may lie
     * beyond the end of the file.
     *
     * @return false if the system takes no such hints
     */
    default boolean readAhead(long position, long bytes) throws IOException {
        return false;
    }

    /**
     * Reads a small piece through a mapping. This needs no system call if the operating system has the bytes in memory;
     * otherwise it waits for the device.
     *
     * <p>If the device fails, the JVM throws an {@link InternalError}, not always in this method but possibly at the
     * next call into the JVM. So the caller verifies the bytes, and expects the error until it has done so.
     *
     * @param target receives {@code length} bytes from index {@code from} on
     * @return false, with nothing read, if these bytes are not mapped or a mapping is not worthwhile; then use
     *     {@link #read}
     */
    default boolean readMapped(byte[] target, int from, int length, long position) throws IOException {
        return false;
    }

    /** Writes all remaining bytes of {@code source} at {@code position}, and extends the file if needed. */
    void write(ByteBuffer source, long position) throws IOException;

    /**
     * Like {@link #write}, for small pieces that are not synced at once. Within the preallocated part they may go
     * through a mapping, which needs no system call. Syncing each of them would be expensive, since the system then
     * writes the large pages that contain them.
     */
    default void writeLazily(ByteBuffer source, long position) throws IOException {
        write(source, position);
    }

    /**
     * Makes everything written, and the size, durable (fdatasync). After a failure the state of all writes since the
     * last success is unknown. The caller must not repeat a failed sync.
     */
    void sync() throws IOException;

    /** Returns the size in bytes. */
    long size() throws IOException;

    /**
     * Returns the first offset, from {@code position} on, where the file may have bytes other than zero, or
     * {@link Long#MAX_VALUE} if there is none. So a reader can skip preallocated space that was never written.
     */
    default long nextData(long position) throws IOException {
        return position;
    }

    /** Truncates the file to {@code size} bytes. Does nothing if it is shorter. */
    void truncate(long size) throws IOException;

    /**
     * True if nobody else can read this file: it has no name, and no process has another descriptor or a mapping from
     * one. False if the system cannot tell. Only for writable files where the file system {@linkplain
     * FileSystem#countsReferences counts references}.
     */
    default boolean isLastReference() throws IOException {
        return false;
    }

    /**
     * True if all blocks of the file are allocated, as far as the system can tell. File systems that never overwrite in
     * place allocate new blocks for each write, even after {@link #preallocate}. There any write may fail for lack of
     * space.
     */
    default boolean hasBlocks() throws IOException {
        return true;
    }

    /**
     * Extends the file to at least {@code size} bytes with allocated blocks, so that writes within them cannot fail for
     * lack of space. New bytes read as zero. After a failure the file may have any size up to {@code size}.
     *
     * @throws IOException for lack of space: see {@link IoErrors#isDiskFull}
     */
    void preallocate(long size) throws IOException;

    @Override
    void close() throws IOException;
}
