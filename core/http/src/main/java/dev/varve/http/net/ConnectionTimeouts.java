package dev.varve.http.net;

import dev.varve.http.options.Timeouts;
import dev.varve.protocol.Problem;
import io.netty.channel.ChannelOutboundBuffer;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The timeouts of one connection: deadlines of requests, and limits for clients that send or receive too slowly. All
 * times are from {@link NetworkContext#now}. Used only on the connection's event loop.
 */
final class ConnectionTimeouts {

    private static final Logger logger = LoggerFactory.getLogger(ConnectionTimeouts.class);

    /** A longer time between two checks is a pause of the server, and does not count against a client. */
    private static final long CHECK_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(500);

    private final Timeouts timeouts;
    private final long requestNanos;

    private long lastReceivedNanos;
    private long lastAnsweredNanos;

    /** When the current request head began to arrive. Valid only while {@link #headArriving} is true. */
    private long headBeganNanos;

    private boolean headArriving;
    private long bodyBeganNanos;
    private long lingerNanos;
    private long lingerBeganNanos;

    /** The bytes of a refused body that may still prolong the lingering. */
    private long drainBytes;

    /** No request is late before this time, since an earlier one has advanced. */
    private long patientUntilNanos;

    private long pendingBytes;
    private long pendingProgress;
    private long stalledSinceNanos;
    private long checkedNanos;

    ConnectionTimeouts(Timeouts timeouts, long now) {
        this.timeouts = timeouts;
        this.requestNanos = timeouts.request().toNanos();
        this.lastReceivedNanos = now;
        this.lastAnsweredNanos = now;
        this.stalledSinceNanos = now;
        this.checkedNanos = now;
        this.patientUntilNanos = now;
    }

    /** The default time from the start of a request to its deadline. */
    long requestNanos() {
        return requestNanos;
    }

    /** See {@link Connection#advanced}. */
    void advanced(long nanos) {
        patientUntilNanos = Math.max(patientUntilNanos, nanos + requestNanos);
    }

    /** See {@link Connection#deadlineNanos}. */
    long deadlineNanos(TimedRequest request) {
        return Math.max(request.deadlineNanos(), patientUntilNanos);
    }

    /** The time for the head of a request. */
    long headerNanos() {
        return timeouts.header().toNanos();
    }

    void received(long now, int bytes) {
        if (bytes > 0) {
            lastReceivedNanos = now;
            if (drainBytes > 0) {
                drainBytes -= bytes;
                long earnedNanos = TimeUnit.SECONDS.toNanos(bytes) / Timeouts.BODY_BYTES_PER_SECOND_MIN;
                lingerBeganNanos += Math.min(earnedNanos, now - lingerBeganNanos);
            }
            if (!headArriving) {
                headArriving = true;
                headBeganNanos = now;
            }
        }
    }

    /** When the current request began to arrive, but not before the last answer. */
    long arrivingSinceNanos() {
        return Math.max(headBeganNanos, lastAnsweredNanos);
    }

    long lastReceivedNanos() {
        return lastReceivedNanos;
    }

    /** When the connection last received bytes or answered a request. */
    long lastActiveNanos() {
        return Math.max(lastReceivedNanos, lastAnsweredNanos);
    }

    /** Starts the time for a request body. */
    void awaitsBody(long now) {
        bodyBeganNanos = now;
    }

    /** See {@link Intake#resumeBody}. */
    void resumesBody(long pausedNanos, long now) {
        bodyBeganNanos += now - pausedNanos;
        lastReceivedNanos = now;
    }

    /** See {@link Intake#drainBody}. */
    void drains(long bytes) {
        drainBytes = bytes;
    }

    /** Starts the time for the next request head, which may have partly arrived. */
    void awaitsHead(boolean arriving) {
        headArriving = arriving;
        headBeganNanos = lastActiveNanos();
    }

    /** For how long the client had taken none of its pending bytes at the last check. */
    long stalledNanos(long now) {
        return pendingBytes == 0 ? 0 : now - stalledSinceNanos;
    }

    void answered(long now) {
        lastAnsweredNanos = now;
    }

    /** Sets how long the connection stays open after the last answer has been sent, whatever still arrives. */
    void lingering(long now, long nanos) {
        lingerNanos = nanos;
        lingerBeganNanos = now;
    }

    /** Refuses or closes whatever exceeded its time. */
    void check(Connection connection, long now) {
        Intake intake = connection.intake();
        if ((isStalled(connection, now) || (connection.isAnswering() && intake.isRevoked()))
                && !connection.isEndless()) {
            connection.abort();
            return;
        }
        long passedNanos = Math.min(now - checkedNanos, CHECK_NANOS_MAX);
        checkedNanos = now;
        if (pendingBytes > 0 && intake.delaysOthers(passedNanos)) {
            logger.info(
                    "Closed a connection from {} that read a large value too slowly, because other requests waited"
                            + " for its {} bytes (--memory)",
                    connection.channel().remoteAddress(),
                    intake.leaseBytes());
            connection.abort();
            return;
        }
        checkUnanswered(connection, now);
        if (connection.isPaused()) {
            headBeganNanos = now;
            bodyBeganNanos = now;
        }
        switch (intake.state()) {
            case HEAD -> checkHead(connection, now);
            case BODY -> checkBody(intake, now);
            case MEMORY -> {
                if (isPastDeadline(intake, now) && !connection.isAnswering()) {
                    connection.abandonWork();
                    intake.refuse(Refusals.overloaded("No memory became free for the request before its deadline."));
                }
            }
            case TURN -> {
                if (isPastDeadline(intake, now)) {
                    intake.refuse(Refusals.deadlineExceeded());
                }
            }
            case WORK -> {
                Problem late = isPastDeadline(intake, now) ? connection.abandonWork() : null;
                if (late != null) {
                    intake.refuse(late);
                } else if (intake.upload != null && intake.upload.isLate(now)) {
                    intake.refuse(intake.upload.ifLate());
                }
            }
            case LINGER -> {
                if (pendingBytes > 0) { // A slow client is still taking the last answer.
                    lingerBeganNanos = now;
                } else if (now - lingerBeganNanos > lingerNanos) {
                    Sockets.close(connection.channel());
                }
            }
            case CLOSED -> {}
        }
    }

    /** Answers writes that missed their deadline. They may still be applied. */
    private void checkUnanswered(Connection connection, long now) {
        boolean late = false;
        for (PendingAnswer answer : connection.unanswered()) {
            if (!answer.answerable() && answer.isLate(now)) {
                answer.settle(Refusals.outcomeUnknown());
                late = true;
            }
        }
        if (late) {
            connection.sendAnswers();
        }
    }

    private void checkHead(Connection connection, long now) {
        Intake intake = connection.intake();
        if (!connection.allAnswered() || !connection.canBegin()) {
            // The server is not reading now, so the time does not count against the client.
            headBeganNanos = now;
            return;
        }
        if (headArriving) {
            if (now - headBeganNanos > timeouts.header().toNanos()) {
                intake.refuse(Refusals.tooSlow("The head of the request took longer than "
                        + timeouts.header().toMillis() + " ms to arrive."));
            }
        } else if (now - lastActiveNanos() > timeouts.idle().toNanos() && connection.closesWhenIdle()) {
            Sockets.close(connection.channel());
        }
    }

    private void checkBody(Intake intake, long now) {
        long graceNanos = timeouts.body().toNanos();
        long received = intake.bodyBytes();
        double dueBytes = (now - bodyBeganNanos - graceNanos) / 1e9 * Timeouts.BODY_BYTES_PER_SECOND_MIN;
        if (now - Math.max(lastReceivedNanos, bodyBeganNanos) > graceNanos || received < dueBytes) {
            intake.refuse(Refusals.tooSlow("The body of the request arrived too slowly: " + received + " bytes in "
                    + (now - bodyBeganNanos) / 1_000_000 + " ms."));
        } else if (isPastDeadline(intake, now)) {
            intake.refuse(Refusals.deadlineExceeded());
        }
    }

    private boolean isPastDeadline(Intake intake, long now) {
        TimedRequest request = intake.request();
        return request != null && intake.upload == null && now - deadlineNanos(request) > 0;
    }

    /** Returns whether the client has accepted none of its pending bytes for too long. */
    private boolean isStalled(Connection connection, long now) {
        ChannelOutboundBuffer pending = connection.channel().unsafe().outboundBuffer();
        if (pending == null) { // The output side is closed: everything has been sent.
            pendingBytes = 0;
            return false;
        }
        long bytes = pending.totalPendingWriteBytes();
        long progress = pending.currentProgress() + connection.passedSliceBytes();
        if (bytes == 0 || bytes != pendingBytes || progress != pendingProgress) {
            pendingBytes = bytes;
            pendingProgress = progress;
            stalledSinceNanos = now;
            return false;
        }
        return now - stalledSinceNanos > timeouts.write().toNanos();
    }
}
