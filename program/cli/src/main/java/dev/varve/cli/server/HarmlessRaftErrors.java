package dev.varve.cli.server;

import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.IThrowableProxy;
import java.util.List;
import java.util.concurrent.RejectedExecutionException;

/**
 * Recognizes normal events that JRaft logs as errors. Each is recognized by its cause, so the same message with another
 * cause stays an error.
 */
final class HarmlessRaftErrors {

    /** Beginnings of messages that only say that a node is unreachable. The leader reports that itself, and why. */
    private static final List<String> UNREACHABLE = List.of(
            "Fail to connect",
            "Fail to init sending channel",
            "Fail to check install snapshot connection",
            "Fail to check replicator connection",
            "Fail to start replicator",
            "Fail to add a replicator",
            "Fail to add a learner replicator",
            "Node {} start the replicator failed",
            "Node {} start the learner replicator failed");

    /** A leader has stepped down before its first entry, or a change of members, was committed. */
    private static final String STEPPED_DOWN = "Fail to run ConfigurationChangeDone, status: Status[EPERM";

    /** The module {@code replication} names this missing class so that JRaft leaves SIGUSR2 to the JVM. */
    private static final String NO_SIGNAL_HANDLER = "dev.varve.replication.raft.NoSignalHandler";

    private HarmlessRaftErrors() {}

    static boolean includes(ILoggingEvent error) {
        String pattern = String.valueOf(error.getMessage());
        if (UNREACHABLE.stream().anyMatch(pattern::startsWith)
                || String.valueOf(error.getFormattedMessage()).startsWith(STEPPED_DOWN)) {
            return true;
        }
        for (IThrowableProxy cause = error.getThrowableProxy(); cause != null; cause = cause.getCause()) {
            if (isStop(cause) || String.valueOf(cause.getMessage()).contains(NO_SIGNAL_HANDLER)) {
                return true;
            }
        }
        return false;
    }

    /** A stopping node interrupts its timers, and closes its pools and its client while tasks still use them. */
    private static boolean isStop(IThrowableProxy cause) {
        String type = cause.getClassName();
        String message = String.valueOf(cause.getMessage());
        return type.equals(InterruptedException.class.getName())
                || message.equals("Client service is uninitialized.")
                || (type.equals(RejectedExecutionException.class.getName())
                        && (message.contains("[Shutting down,") || message.contains("[Terminated,")));
    }
}
