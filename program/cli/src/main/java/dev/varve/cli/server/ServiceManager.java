package dev.varve.cli.server;

import dev.varve.storage.io.UnixDatagram;
import java.io.IOException;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The service manager that has started the process, such as systemd, if it wants to know when the server answers.
 * Thread-safe.
 *
 * @param socket receives datagrams as sd_notify(3) describes them; null if there is no such manager
 */
record ServiceManager(@Nullable String socket) {

    private static final Logger logger = LoggerFactory.getLogger(ServiceManager.class);

    static ServiceManager of(Map<String, String> environment) {
        return new ServiceManager(environment.get("NOTIFY_SOCKET"));
    }

    /** Tells that probes are answered. */
    void live() {
        tell("READY=1");
    }

    /** Tells that the server has begun to stop. */
    void stopping() {
        tell("STOPPING=1");
    }

    private void tell(String state) {
        if (socket == null || socket.isEmpty()) {
            return;
        }
        try {
            UnixDatagram.send(socket, state);
        } catch (IOException e) {
            logger.warn("The service manager does not get {}: {}", state, e.getMessage());
        }
    }
}
