package dev.varve.replication;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.LoggerContext;
import org.slf4j.LoggerFactory;

/** Gives tests the loggers of Logback. */
public final class Loggers {

    private Loggers() {}

    /** Waits while another test starts SLF4J, which hands out substitutes meanwhile. */
    public static Logger of(Class<?> type) {
        while (!(LoggerFactory.getILoggerFactory() instanceof LoggerContext context)) {
            Thread.onSpinWait();
        }
        return context.getLogger(type);
    }
}
