package dev.varve.redisserver.resp;

import dev.varve.http.net.TransferLease;
import dev.varve.protocol.LongValue;
import dev.varve.protocol.Problem;
import dev.varve.redis.Slice;
import dev.varve.sequencer.operations.Operation;
import dev.varve.service.ReadTerms;
import dev.varve.service.ServiceException;
import dev.varve.service.keys.Download;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends a chunked string, or a part of it, while the client receives it. The next piece is read only when the socket is
 * writable, so a slow client occupies one piece and no thread. Later commands and pushes wait behind the reply.
 *
 * <p>A failure before the first piece becomes an error reply. A later one resets the connection.
 */
final class StreamedRead extends ReadPipeline {

    static final Set<String> COMMANDS = Set.of("get", "getrange", "substr");

    private static final byte[] LINE_END = {'\r', '\n'};
    private static final Logger logger = LoggerFactory.getLogger(StreamedRead.class);

    private final PipedCommand command;
    private final Slice slice;
    private final TransferLease memory;

    private @Nullable Download download;
    private @Nullable LongValue chunks;

    /** The revision of the plain string that the last snapshot had instead of chunks; otherwise 0. */
    private long plainRevision;

    // The part that is not sent yet.
    private int offset;
    private int end;

    private boolean isReading;

    StreamedRead(RespConnection connection, List<PipedCommand> commands, long deadlineNanos) {
        super(connection, commands, deadlineNanos);
        this.command = commands.getFirst();
        this.memory = new TransferLease(connection);
        Operation read = command.direct.operations().getFirst();
        this.slice = read instanceof Slice part ? part : new Slice(read.keys().getFirst(), 0, -1);
    }

    @Override
    void download(ServiceException tooLarge) {
        connection.backlog().arrived(); // No whole reply will come.
        connection.backlog().trim();
        if (memory.tryHold(Download.MEMORY_BYTES)) {
            open(tooLarge);
        } else {
            memory.await(Download.MEMORY_BYTES, () -> open(tooLarge));
        }
    }

    private void open(ServiceException tooLarge) {
        ReadTerms terms = new ReadTerms(command.consistency, null, null, deadlineNanos);
        connection.server().keys().download(command.caller, slice.key(), terms, this, begun -> {
            download = begun;
            begun.open(connection::later, found -> opened(found, tooLarge));
        });
    }

    private void opened(Download.Found found, ServiceException tooLarge) {
        chunks = found.chunks();
        if (chunks != null) {
            memory.reduce(Objects.requireNonNull(download).memoryBytes());
            lookedUp(1, 0);
            offset = slice.offset(chunks.length());
            end = offset + slice.size(chunks.length());
            readPiece();
        } else if (plainRevision != 0 && plainRevision == found.keyRevision()) { // The plain string is too large.
            refuse(tooLarge);
        } else { // The key may have been replaced since the first read.
            plainRevision = found.keyRevision();
            Objects.requireNonNull(download).close();
            memory.close();
            start();
        }
    }

    /** Reads the next piece if the socket is writable. */
    void goOn() {
        if (!isReading && connection.channel().isWritable()) {
            readPiece();
        }
    }

    private void readPiece() {
        LongValue value = Objects.requireNonNull(chunks);
        isReading = true;
        Objects.requireNonNull(download).step(connection::later, () -> value.piece(offset, end), this::send);
    }

    private void send(byte[] piece) {
        if (!connection.isStreaming()) {
            connection.beginStream(this);
            connection.stream(("$" + (end - offset) + "\r\n").getBytes(StandardCharsets.US_ASCII));
        }
        connection.stream(piece);
        offset += piece.length;
        if (offset < end) {
            connection.channel().flush();
            isReading = false;
            goOn();
        } else {
            connection.stream(LINE_END);
            connection.endStream();
            command.isStreamed = true;
            succeed(null);
        }
    }

    @Override
    public void failed(ServiceException failure) {
        if (connection.isStreaming()) {
            logger.warn("Resetting a connection because its reply cannot be completed: {}", failure.getMessage());
            connection.abort();
        } else {
            super.failed(failure);
        }
    }

    @Override
    Problem ifLate() {
        return memory.isWaiting() ? TransferLease.noMemory() : super.ifLate();
    }

    @Override
    void leave() {
        memory.close();
        super.leave();
        if (download != null) {
            download.close();
        }
    }
}
