package dev.varve.redisserver.resp;

import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Refuses the rest of a pipeline whose {@link Backlog} has become too large. Each command gets an error, since clients
 * such as redis-py show an error only when they have all replies. Until then, the commands are only counted.
 *
 * <p>No later command of the connection runs: it could be the end of a transaction whose beginning was refused.
 */
final class PipelineRefusal {

    private static final Logger logger = LoggerFactory.getLogger(PipelineRefusal.class);

    /** The connection is closed when all errors are sent, and no command has come for so long. */
    private static final long QUIET_NANOS = TimeUnit.SECONDS.toNanos(1);

    private final RespConnection connection;
    private final String error;
    private long unanswered;
    private long lastNanos;

    PipelineRefusal(RespConnection connection) {
        long bytes = connection.server().shareBytes();
        this.connection = connection;
        this.error = "ERR not run: the pipeline is too long. Its commands and unread replies may take " + bytes
                + " bytes (--memory). Send shorter pipelines";
        this.lastNanos = connection.loop().now();
        logger.warn(
                "Refusing the rest of a pipeline from {}: its commands and unread replies may take {} bytes, and less while other clients need memory. Send shorter pipelines, or raise --memory",
                connection.login().client().address(),
                bytes);
    }

    /** Counts a command that has been read. */
    void add() {
        unanswered++;
    }

    /** Sends as many errors as the client takes. */
    void answer() {
        while (unanswered > 0 && connection.canBegin()) {
            unanswered--;
            lastNanos = connection.loop().now();
            connection.answerError(error);
        }
    }

    boolean isAnswered() {
        return unanswered == 0;
    }

    /** Returns whether the client has all replies, and sends no more. A streamed reply may precede the errors. */
    boolean isOver(long now) {
        return unanswered == 0
                && connection.allAnswered()
                && connection.unsentBytes() == 0
                && now - lastNanos > QUIET_NANOS;
    }
}
