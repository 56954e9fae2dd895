package dev.varve.redisserver.resp;

import dev.varve.http.net.BodyUpload;
import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.EmptyKey;
import dev.varve.redis.Plan;
import dev.varve.redis.RedisCommands;
import dev.varve.redis.Task;
import dev.varve.sequencer.operations.Operation;
import dev.varve.service.ServiceException;
import dev.varve.service.SizeLimits;
import dev.varve.service.WriteTerms;
import dev.varve.service.uploads.Upload;
import dev.varve.service.uploads.UploadSizes;
import io.netty.buffer.ByteBuf;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Stores the long value of a {@code SET}, {@code SETNX}, {@code SETEX} or {@code PSETEX} while it arrives. The command
 * then runs with a placeholder, which the chunks replace in the same write. So all its options work as usual. After a
 * failure the rest of the value is skipped, and the connection stays open. Used only on the connection's event loop.
 */
final class SetUpload {

    private final RespConnection connection;
    private final int length;
    private int receivedBytes;

    /** Null unless pieces are being stored. */
    private @Nullable BodyUpload body;

    /** Null until all pieces are stored. */
    private @Nullable Upload stored;

    /** Null unless the command is refused. */
    private @Nullable RuntimeException failure;

    /** Whether the store has kept the client waiting for longer than some clients wait. */
    private boolean hasStalled;

    SetUpload(RespConnection connection, int length) {
        this.connection = connection;
        this.length = length;
    }

    /**
     * Begins to read the value, when all earlier commands are answered. Returns false if it must be read whole.
     *
     * @param arguments those before the value
     */
    boolean start(Arguments arguments) {
        try {
            BodyUpload.Target target = target(arguments);
            if (target != null) {
                begin(target);
            }
            return target != null;
        } catch (CommandException | ServiceException e) {
            failure = e;
            connection.reader().awaitBody();
            return true;
        }
    }

    private BodyUpload.@Nullable Target target(Arguments arguments) {
        RespServer server = connection.server();
        SizeLimits limits = server.limits();
        if (connection.queue().isOpen()
                || (connection.isSubscribed() && !connection.session().version3())) {
            return null;
        } else if (length > limits.stringBytesMax()) {
            throw new CommandException("ERR " + tooLong(length, limits.stringBytesMax()));
        } else if (server.awaited() != null) {
            throw new CommandException(Errors.LOADING + server.awaited());
        }
        EmptyKey.check(Objects.requireNonNull(RedisCommands.find(arguments.bytes(0))), arguments);
        byte[] key = arguments.key(1);
        String refusal = UploadSizes.refusalOfKey(key, length, limits);
        if (refusal != null) {
            throw new CommandException("ERR " + refusal);
        }
        UploadSizes sizes = UploadSizes.of(key, limits);
        if (sizes == null || length <= sizes.plainBytesMax()) {
            return null;
        }
        WriteTerms terms = new WriteTerms(null, null, 0);
        return new BodyUpload.Target(connection.login().caller(), key, sizes, terms, connection.requestNanos());
    }

    /** Says that a value exceeds the limit of strings. */
    static String tooLong(long length, int bytesMax) {
        return "the value has " + length + " bytes, the limit is " + bytesMax + " (--max-string-bytes)";
    }

    private void begin(BodyUpload.Target target) {
        body = new BodyUpload(connection, connection.server().keys(), target, this::proceed);
        connection.reader().awaitBody();
    }

    int length() {
        return length;
    }

    int receivedBytes() {
        return receivedBytes;
    }

    /** Reads bytes of the value, as far as there is room for them. */
    void take(ByteBuf bytes) {
        int count = Math.min(bytes.readableBytes(), length - receivedBytes);
        if (body == null) {
            bytes.skipBytes(count);
            receivedBytes += count;
        } else {
            receivedBytes += body.take(bytes, count);
        }
        proceed();
    }

    private void proceed() {
        if (body != null && body.upload().failure() != null) {
            failure = body.upload().failure();
            body.abandon();
            body = null;
        } else if (body != null && receivedBytes == length && body.tryEnd()) {
            stored = body.upload();
            hasStalled = body.longestPauseNanos() > connection.plans().writeNanos();
            body = null;
        }
        connection.advanced(connection.loop().now()); // The rest of the command has the full time.
    }

    /** Runs the complete command as a pipeline of its own, or throws the failure of the upload. */
    void run(Request request, RespCommand command, Arguments arguments) {
        Plan set = Objects.requireNonNull(command.planner())
                .plan(connection, arguments)
                .plan(Task.Form.CALL);
        if (failure != null) {
            throw failure;
        } else if (hasStalled && connection.clientLeft()) { // It may have written the key again since.
            throw new CommandException(
                    Errors.LOADING + "the client has left while its value waited for the store; nothing was written");
        }
        Upload upload = Objects.requireNonNull(stored);
        List<Operation> operations = List.of(set.operations().getFirst(), upload.finishAfterSet());
        connection.plans().run(request, new Plan(operations, (results, times, out) -> {
            upload.finished();
            set.reply().write(results.subList(0, 1), times, out);
        }));
    }

    /** Called when the command is answered or given up. */
    void close() {
        if (stored != null) {
            stored.close(() -> {});
        }
    }
}
