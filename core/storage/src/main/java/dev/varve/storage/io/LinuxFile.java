package dev.varve.storage.io;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * A file that is accessed by its descriptor. Interrupts affect neither the interrupted thread's reads and writes nor
 * those of other threads.
 *
 * <p>The kernel's readahead is off. It cannot predict reads of values, and sequential readers already read large
 * pieces. Mapped reads also load the surrounding pages, since mapped files fit in memory.
 *
 * <p>The descriptor is closed when no call uses it any more, since the system may then give its number to another file.
 */
final class LinuxFile implements StoreFile {

    private static final int CLOSED = 1 << 30;
    /** Shorter reads are the head of an item that is read next. */
    private static final int HEAD_BYTES = 128;

    /** Size of the aligned part that is read around a small piece. The device hardly needs longer for it. */
    private static final int AROUND_BYTES = 64 << 10;

    /** Bytes that frequently read files may still take in this process. Below 0, nothing is read around a piece. */
    private static final AtomicLong FITTING =
            new AtomicLong((MachineMemory.bytes() - Runtime.getRuntime().maxMemory()) / 2);

    private static final AtomicLong OPENED = new AtomicLong();

    private final LinuxCalls calls;
    private final LinuxCalls.Descriptor descriptor;

    /** Number of calls that use the descriptor, plus {@link #CLOSED} once the file is closed. */
    private final AtomicInteger uses = new AtomicInteger();

    /** Maps the part that this process preallocated, until the file is truncated or closed. */
    private final AtomicReference<@Nullable FileMapping> writeMapping = new AtomicReference<>();

    private final ReadMapping readMapping;
    final DirectFile direct;

    /** Identifies this file among all that this process opened. */
    private final long id = OPENED.getAndIncrement();

    private volatile boolean readSeldom;

    private final AtomicLong fitting;

    /** This file's share of {@link #fitting}: its size if it is read frequently. */
    private final AtomicLong frequentBytes = new AtomicLong();

    private LinuxFile(LinuxCalls calls, LinuxCalls.Descriptor descriptor, AtomicLong mappable, AtomicLong fitting) {
        this.calls = calls;
        this.descriptor = descriptor;
        this.readMapping = new ReadMapping(this, mappable);
        this.direct = new DirectFile(calls, this, descriptor);
        this.fitting = fitting;
    }

    /** @param flags flags of open(2) */
    static LinuxFile open(LinuxCalls calls, Path file, int flags) throws IOException {
        return open(calls, file, flags, ReadMapping.MAPPABLE, FITTING);
    }

    /**
     * @param mappable bytes that may be read through mappings
     * @param fitting bytes that frequently read files may take
     */
    static LinuxFile open(LinuxCalls calls, Path file, int flags, AtomicLong mappable, AtomicLong fitting)
            throws IOException {
        LinuxCalls.Descriptor descriptor = calls.open(file, flags);
        calls.adviseRandom(descriptor);
        return new LinuxFile(calls, descriptor, mappable, fitting);
    }

    /** Returns a file that uses an open descriptor, and closes it. */
    static LinuxFile of(LinuxCalls calls, LinuxCalls.Descriptor descriptor) {
        return new LinuxFile(calls, descriptor, ReadMapping.MAPPABLE, FITTING);
    }

    long id() {
        return id;
    }

    @Override
    public int read(ByteBuffer target, long position) throws IOException {
        boolean keep = !isScarce(target) || RecentReads.ofProcess().add(id, position);
        int length = target.remaining();
        begin();
        try {
            if (bringsSurroundings(length)) {
                if (calls.readResident(descriptor, target, position, keep)) {
                    return length;
                }
                long from = position - position % AROUND_BYTES;
                calls.adviseWillNeed(descriptor, from, Math.max(AROUND_BYTES, position + length - from));
            }
            return calls.read(descriptor, target, position, keep);
        } finally {
            end();
        }
    }

    @Override
    public boolean readResident(ByteBuffer target, long position) throws IOException {
        boolean isScarce = isScarce(target);
        begin();
        try {
            DirectReads request = isScarce ? DirectReads.ofAttempt() : null;
            if (request != null && direct.accepts(target.remaining())) {
                readMapping.count(); // Otherwise the store would seem to fit in memory once its old files are gone.
                return direct.read(request, target, position);
            }
            boolean keep = !isScarce || RecentReads.ofProcess().contains(id, position);
            boolean found = calls.readResident(descriptor, target, position, keep);
            if (found && !keep) { // A miss is not recorded, since the same request reads the page again.
                RecentReads.ofProcess().add(id, position);
            }
            return found;
        } finally {
            end();
        }
    }

    @Override
    public void expectSeldomReads() {
        readSeldom = true;
    }

    @Override
    public boolean readAhead(long position, long bytes) throws IOException {
        begin();
        try {
            calls.adviseWillNeed(descriptor, position, bytes);
            return true;
        } finally {
            end();
        }
    }

    @Override
    public void expectFrequentReads() throws IOException {
        long size = size();
        fitting.addAndGet(frequentBytes.getAndSet(size) - size);
    }

    private boolean bringsSurroundings(int length) {
        return frequentBytes.get() > 0 && length < AROUND_BYTES && fitting.get() >= 0;
    }

    /** True if this read should not evict other pages from the page cache. */
    private boolean isScarce(ByteBuffer target) {
        return readSeldom && target.remaining() > HEAD_BYTES && readMapping.isBeyondMemory();
    }

    @Override
    public boolean readMapped(byte[] target, int from, int length, long position) throws IOException {
        return readMapping.read(target, from, length, position);
    }

    @Override
    public void write(ByteBuffer source, long position) throws IOException {
        begin();
        try {
            calls.write(descriptor, source, position);
        } finally {
            end();
        }
    }

    @Override
    public void writeLazily(ByteBuffer source, long position) throws IOException {
        FileMapping mapping = writeMapping.get();
        int begin = source.position();
        if (mapping == null || !mapping.write(source, position)) {
            write(source, position + source.position() - begin);
        }
    }

    @Override
    public void sync() throws IOException {
        if (Thread.currentThread().isVirtual()) {
            PlatformSync.run(this::force);
        } else {
            force();
        }
    }

    private void force() throws IOException {
        begin();
        try {
            calls.forceData(descriptor);
        } finally {
            end();
        }
    }

    @Override
    public long size() throws IOException {
        begin();
        try {
            return calls.size(descriptor);
        } finally {
            end();
        }
    }

    @Override
    public long nextData(long position) throws IOException {
        begin();
        try {
            return calls.nextData(descriptor, position);
        } finally {
            end();
        }
    }

    @Override
    public void truncate(long size) throws IOException {
        endLazyWrites(); // A mapped page beyond the end must not be accessed.
        readMapping.cut(size);
        begin();
        try {
            if (calls.size(descriptor) > size) {
                calls.truncate(descriptor, size);
            }
        } finally {
            end();
        }
    }

    /** The names come first: a file without a name can get neither a new name nor, by a name, a new descriptor. */
    @Override
    public boolean isLastReference() throws IOException {
        begin();
        try {
            return calls.hasNoName(descriptor) && calls.isOnlyDescriptor(descriptor);
        } finally {
            end();
        }
    }

    @Override
    public void preallocate(long size) throws IOException {
        begin();
        try {
            if (calls.allocate(descriptor, size)) {
                if (hasBlocks()) { // Otherwise a full disk could end the process at a mapped write.
                    writeMapping.compareAndSet(null, new FileMapping(this, size));
                }
                return;
            }
        } finally {
            end();
        }
        DiskFileSystem.fillWithZeroes(this, size);
    }

    @Override
    public boolean hasBlocks() throws IOException {
        begin();
        try {
            return calls.blockBytes(descriptor) >= calls.size(descriptor);
        } finally {
            end();
        }
    }

    /**
     * Maps a part of the file.
     *
     * @param from offset of the part: a multiple of the system's page size
     * @param size more than 0
     * @param arena unmaps the part when it is closed
     * @return null if the system refuses
     */
    @Nullable
    MemorySegment map(boolean writable, long from, long size, Arena arena) throws IOException {
        begin();
        try {
            return calls.map(descriptor, writable, from, size, arena);
        } finally {
            end();
        }
    }

    /**
     * Replaces the result of {@link #map} by a writable mapping of another part of the file. Its arena must stay open
     * during the call.
     *
     * @param from offset of the new part: a multiple of the system's page size
     * @return false if the system refuses; then the old part may be unmapped
     */
    boolean remap(MemorySegment mapped, long from) throws IOException {
        begin();
        try {
            return calls.remap(descriptor, mapped, from);
        } finally {
            end();
        }
    }

    private void begin() throws IOException {
        if (!tryBegin()) {
            throw new ClosedChannelException();
        }
    }

    /** Keeps the descriptors open until {@link #end}. Returns false if the file is closed. */
    boolean tryBegin() {
        return uses.getAndUpdate(n -> n >= CLOSED ? n : n + 1) < CLOSED;
    }

    void end() throws IOException {
        if (uses.decrementAndGet() == CLOSED) {
            closeDescriptors();
        }
    }

    private void closeDescriptors() throws IOException {
        try {
            direct.close();
        } finally {
            calls.close(descriptor);
        }
    }

    private void endLazyWrites() {
        FileMapping mapping = writeMapping.getAndSet(null);
        if (mapping != null) {
            mapping.close();
        }
    }

    /** Counts this file among those that are read through mappings, without mapping it. */
    void countAsMapped() throws IOException {
        readMapping.count();
    }

    /** Takes over the shares of memory of an {@linkplain #evict evicted} instance of this file, before any read. */
    void succeed(LinuxFile evicted) {
        readMapping.succeed(evicted.readMapping);
        frequentBytes.set(evicted.frequentBytes.getAndSet(0));
    }

    @Override
    public void close() throws IOException {
        readMapping.close();
        fitting.addAndGet(frequentBytes.getAndSet(0));
        evict();
    }

    /**
     * Closes the descriptor and the mappings, but keeps the file's shares of memory until {@link #close}. Otherwise a
     * store with more files than descriptors would seem to fit in memory.
     */
    void evict() throws IOException {
        endLazyWrites();
        readMapping.unmap();
        if (uses.getAndUpdate(n -> n >= CLOSED ? n : n + CLOSED) == 0) {
            closeDescriptors();
        }
    }
}
