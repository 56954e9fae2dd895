package dev.varve.backupserver;

import dev.varve.storage.files.HeldFiles;
import dev.varve.storage.files.ShippedState.ShippedFile;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;

/** The rest of a held file. */
final class HeldFileBody implements BackupBody {

    private final HeldFiles held;
    private final ShippedFile file;
    private final BackupRate.Pace pace;
    private final long sizeBytes;
    private long position;
    private long delayNanos;

    HeldFileBody(HeldFiles held, ShippedFile file, long offset, BackupRate.Pace pace) {
        this.held = held;
        this.file = file;
        this.pace = pace;
        this.sizeBytes = file.sizeBytes() - offset;
        this.position = offset;
    }

    @Override
    public boolean fill(ByteBuffer out) {
        int length = (int) Math.min(out.remaining(), file.sizeBytes() - position);
        try {
            if (held.read(file.name(), position, out.slice(out.position(), length)) < length) {
                throw new EOFException("the file has become shorter");
            }
        } catch (IOException e) {
            throw BackupFailures.of("cannot read " + file.name(), e);
        }
        out.position(out.position() + length);
        position += length;
        delayNanos = pace.sent(length);
        return position == file.sizeBytes();
    }

    @Override
    public long sizeBytes() {
        return sizeBytes;
    }

    @Override
    public long revision() {
        return held.contents().state().madeCheckpoint().revision();
    }

    @Override
    public long delayNanos() {
        return delayNanos;
    }
}
