package dev.varve.cli.server;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.encoder.PatternLayoutEncoder;
import ch.qos.logback.classic.spi.Configurator;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.Appender;
import ch.qos.logback.core.ConsoleAppender;
import ch.qos.logback.core.spi.ContextAwareBase;
import java.io.Closeable;
import java.nio.file.Path;
import org.slf4j.LoggerFactory;

/**
 * The log: one line an event on standard error. Lines of the audit log stand alone, as JSON. Found by Logback as a
 * service, so that no XML is parsed at the start.
 */
public final class LogConfiguration extends ContextAwareBase implements Configurator {

    /**
     * The consensus engine warns of much that mends itself, such as a peer that is away; our own lines tell of what
     * matters. Of what it takes for an error it says the same twenty times a second.
     */
    private static final String ENGINE = "com.alipay.sofa.jraft";

    private static final String PATTERN = "%d{yyyy-MM-dd HH:mm:ss.SSS} %-5level %logger{0}: %msg%n";

    /** The logger of {@code dev.varve.service.AuditLog}. */
    static final String AUDIT = "varve.audit";

    private static final String STANDARD_ERROR = "standard error";

    @Override
    public ExecutionStatus configure(LoggerContext context) {
        ConsoleAppender<ILoggingEvent> appender = standardError(context, PATTERN);
        appender.addFilter(new RepeatedMessages(ENGINE, HarmlessRaftErrors::includes));
        appender.start();
        ch.qos.logback.classic.Logger root = context.getLogger(org.slf4j.Logger.ROOT_LOGGER_NAME);
        root.addAppender(appender);
        root.setLevel(Level.INFO);
        context.getLogger(ENGINE).setLevel(Level.ERROR);
        ConsoleAppender<ILoggingEvent> audited = standardError(context, "%msg%n");
        audited.start();
        ch.qos.logback.classic.Logger audit = context.getLogger(AUDIT);
        audit.setAdditive(false);
        audit.setLevel(Level.INFO); // Whatever the level of everything else is.
        audit.addAppender(audited);
        return ExecutionStatus.DO_NOT_INVOKE_NEXT_IF_ANY;
    }

    private static ConsoleAppender<ILoggingEvent> standardError(LoggerContext context, String pattern) {
        PatternLayoutEncoder encoder = new PatternLayoutEncoder();
        encoder.setContext(context);
        encoder.setPattern(pattern);
        encoder.start();
        ConsoleAppender<ILoggingEvent> appender = new ConsoleAppender<>();
        appender.setContext(context);
        appender.setName(STANDARD_ERROR);
        appender.setTarget("System.err");
        appender.setEncoder(encoder);
        return appender;
    }

    /**
     * Writes the audit log to a file in place of standard error.
     *
     * @throws dev.varve.cli.Usage if the file can never be written
     */
    static void setAuditLog(Path file) {
        if (LoggerFactory.getILoggerFactory() instanceof LoggerContext context) {
            ch.qos.logback.classic.Logger audit = context.getLogger(AUDIT);
            Appender<ILoggingEvent> console = audit.getAppender(STANDARD_ERROR);
            AuditFile appender = new AuditFile(file, console);
            appender.setContext(context);
            appender.start();
            audit.detachAppender(console);
            audit.addAppender(appender);
        }
    }

    /** Logs only the warnings and errors of stores, until the result is closed. For commands that open a store. */
    public static Closeable hideStorageInfo() {
        if (!(LoggerFactory.getLogger("dev.varve.storage") instanceof ch.qos.logback.classic.Logger storage)) {
            return () -> {};
        }
        Level before = storage.getLevel();
        storage.setLevel(Level.WARN);
        return () -> storage.setLevel(before);
    }

    /** Sets the level of everything. */
    static void setLevel(LogLevel level) {
        if (LoggerFactory.getILoggerFactory() instanceof LoggerContext context) {
            context.getLogger(org.slf4j.Logger.ROOT_LOGGER_NAME).setLevel(Level.toLevel(level.name()));
            boolean detailed = level == LogLevel.DEBUG || level == LogLevel.TRACE;
            context.getLogger(ENGINE).setLevel(detailed ? Level.toLevel(level.name()) : Level.ERROR);
        }
    }
}
