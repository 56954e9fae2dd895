package dev.varve.service.journal;

import dev.varve.storage.format.Checksum;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The contents of the file {@value FileName#JOURNAL}. {@code docs/formats/journal.md} has the format.
 *
 * @param incarnation the store that the status of backups is about
 * @param parts the encoded parts; an empty one stands for nothing
 */
record JournalFile(long incarnation, State state, List<byte[]> parts) {

    private static final int MAGIC = 0x4c4e4a56; // "VJNL"
    private static final byte VERSION = 1;
    private static final int HEADER_BYTES = 14;
    private static final int BYTES_MAX = 64 << 20;

    /** What the server did when it wrote the file. The order is stored. */
    enum State {
        NEVER_STARTED,
        RUNNING,
        STOPPED
    }

    /** Replaces the file atomically and durably. After a failure, the old or the new file is there. */
    void write(FileSystem files, Path directory) throws IOException {
        byte[] body = join(parts);
        ByteBuffer bytes =
                ByteBuffer.allocate(HEADER_BYTES + body.length + Integer.BYTES).order(ByteOrder.LITTLE_ENDIAN);
        bytes.putInt(MAGIC).put(VERSION).put(number(state)).putLong(incarnation).put(body);
        bytes.putInt(Checksum.of(bytes.array(), 0, bytes.position()));
        Path temporary = directory.resolve(FileName.JOURNAL + FileName.TEMPORARY_SUFFIX);
        if (files.exists(temporary)) {
            files.delete(temporary);
        }
        try (StoreFile file = files.create(temporary)) {
            file.write(bytes.flip(), 0);
            file.sync();
        }
        files.rename(temporary, directory.resolve(FileName.JOURNAL));
        files.syncDirectory(directory);
    }

    private static byte number(State state) {
        return (byte) List.of(State.values()).indexOf(state);
    }

    /** Returns null if the directory has no journal. */
    static @Nullable JournalFile read(FileSystem files, Path directory) throws IOException {
        Path path = directory.resolve(FileName.JOURNAL);
        if (!files.exists(path)) {
            return null;
        }
        ByteBuffer bytes;
        try (StoreFile file = files.openForRead(path)) {
            bytes = ByteBuffer.allocate((int) Math.min(file.size(), BYTES_MAX)).order(ByteOrder.LITTLE_ENDIAN);
            while (bytes.hasRemaining()) {
                if (file.read(bytes, bytes.position()) <= 0) {
                    throw new IOException("it ends early");
                }
            }
        }
        int end = bytes.capacity() - Integer.BYTES;
        if (end < HEADER_BYTES || bytes.getInt(end) != Checksum.of(bytes.array(), 0, end)) {
            throw new IOException("its checksum is wrong");
        }
        bytes.position(0).limit(end);
        boolean known = bytes.getInt() == MAGIC && bytes.get() == VERSION;
        int state = bytes.get();
        if (!known || state < 0 || state >= State.values().length) {
            throw new IOException("it has an unknown format");
        }
        return new JournalFile(bytes.getLong(), State.values()[state], split(bytes));
    }

    /** Puts each part behind its length. Answers to other nodes have this form, too. */
    static byte[] join(List<byte[]> parts) {
        ByteBuffer bytes = ByteBuffer.allocate(parts.stream()
                        .mapToInt(part -> Integer.BYTES + part.length)
                        .sum())
                .order(ByteOrder.LITTLE_ENDIAN);
        parts.forEach(part -> bytes.putInt(part.length).put(part));
        return bytes.array();
    }

    /** @throws BufferUnderflowException if the bytes are not the result of {@link #join} */
    static List<byte[]> split(ByteBuffer bytes) {
        List<byte[]> parts = new ArrayList<>();
        bytes.order(ByteOrder.LITTLE_ENDIAN);
        while (bytes.hasRemaining()) {
            int length = bytes.getInt();
            if (length < 0 || length > bytes.remaining()) {
                throw new BufferUnderflowException();
            }
            byte[] part = new byte[length];
            bytes.get(part);
            parts.add(part);
        }
        return parts;
    }
}
