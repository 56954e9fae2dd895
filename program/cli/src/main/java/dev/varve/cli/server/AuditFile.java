package dev.varve.cli.server;

import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.Appender;
import ch.qos.logback.core.AppenderBase;
import dev.varve.cli.ErrorMessage;
import dev.varve.cli.Usage;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileAttribute;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The file of the audit log. It is opened for each line, of which there are few. So it can be moved, deleted or
 * truncated at any time, as logrotate does. A line that does not fit on the disk goes to standard error.
 */
final class AuditFile extends AppenderBase<ILoggingEvent> {

    private static final Logger logger = LoggerFactory.getLogger(AuditFile.class);
    private static final Set<StandardOpenOption> APPEND =
            Set.of(StandardOpenOption.CREATE, StandardOpenOption.WRITE, StandardOpenOption.APPEND);

    private final Path file;
    private final FileAttribute<?>[] mode;
    private final Appender<ILoggingEvent> standardError;

    /** True if the last line could not be written. Guarded by the lock of {@link #doAppend}. */
    private boolean failing;

    /**
     * @param standardError takes the lines that cannot be written
     * @throws Usage if the file can never be written
     */
    AuditFile(Path file, Appender<ILoggingEvent> standardError) {
        this.file = file.toAbsolutePath();
        this.standardError = standardError;
        Path directory = this.file.getParent();
        if (Files.isDirectory(file) || directory == null || !Files.isDirectory(directory)) {
            throw new Usage("--audit-log " + file + ": this is no file in an existing directory.");
        }
        if (!Files.isWritable(Files.exists(file) ? this.file : directory)) {
            throw new Usage("--audit-log " + file + ": the user of the server may not write there.");
        }
        this.mode = directory.getFileSystem().supportedFileAttributeViews().contains("posix")
                ? new FileAttribute<?>[] {
                    PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-r-----"))
                }
                : new FileAttribute<?>[0];
    }

    @Override
    protected void append(ILoggingEvent event) {
        boolean isInterrupted = Thread.interrupted(); // As a cancelled task is. That would close the channel.
        try {
            write((event.getFormattedMessage() + "\n").getBytes(StandardCharsets.UTF_8));
            if (failing) {
                logger.warn("The audit log is written to {} again; earlier lines are on standard error only", file);
            }
            failing = false;
        } catch (IOException e) {
            if (!failing) {
                logger.error(
                        "Cannot write the audit log; until that succeeds, its lines are only here: {}",
                        ErrorMessage.of(e));
            }
            failing = true;
            standardError.doAppend(event);
        } finally {
            if (isInterrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** Appends a line or nothing: half a line would spoil the next one. */
    private void write(byte[] line) throws IOException {
        try (FileChannel channel = FileChannel.open(file, APPEND, mode)) {
            long end = channel.size();
            try {
                for (ByteBuffer left = ByteBuffer.wrap(line); left.hasRemaining(); ) {
                    channel.write(left);
                }
            } catch (IOException e) {
                channel.truncate(end);
                throw e;
            }
        }
    }
}
