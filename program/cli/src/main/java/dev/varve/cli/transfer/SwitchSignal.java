package dev.varve.cli.transfer;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jline.utils.Signals;

/**
 * SIGINT and SIGTERM as the order to finish a move. Until this is closed, they run an action and do not end the
 * program. Any other end, such as the hangup of a terminal, stays an {@link Interruption}.
 */
final class SwitchSignal implements AutoCloseable {

    private static final List<String> NAMES = List.of("INT", "TERM");

    // A process has one handler for each signal, so its imports share them.
    private static final List<Runnable> ACTIONS = new CopyOnWriteArrayList<>();
    private static final Map<String, Object> FORMER_HANDLERS = new HashMap<>();

    private final Runnable action;

    SwitchSignal(Runnable action) {
        this.action = action;
        synchronized (FORMER_HANDLERS) {
            if (ACTIONS.isEmpty()) {
                NAMES.forEach(name ->
                        FORMER_HANDLERS.put(name, Signals.register(name, () -> ACTIONS.forEach(Runnable::run))));
            }
            ACTIONS.add(action);
        }
    }

    @Override
    public void close() {
        synchronized (FORMER_HANDLERS) {
            ACTIONS.remove(action);
            if (ACTIONS.isEmpty()) {
                FORMER_HANDLERS.forEach(Signals::unregister);
            }
        }
    }
}
