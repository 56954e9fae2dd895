package dev.varve.redis.script;

import dev.varve.redis.CommandException;
import dev.varve.redis.RedisNode;
import dev.varve.sequencer.functions.Libraries;
import dev.varve.sequencer.functions.Library;
import dev.varve.sequencer.functions.LibraryChange;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.StoreException;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Loads libraries as {@code FUNCTION LOAD} does, but without a server. For one thread, whose stack needs
 * {@link Scripts#STACK_BYTES}.
 */
public final class LibraryTrial {

    private final Scripts scripts;
    private final List<Library> loaded = new ArrayList<>();

    /**
     * Starts without libraries.
     *
     * @param timeLimit for the code of each library
     * @param clock a monotonic time in nanoseconds
     */
    public LibraryTrial(Duration timeLimit, LongSupplier clock) {
        Scripts.Limits limits =
                new Scripts.Limits(timeLimit, 0, 1, Runtime.getRuntime().maxMemory());
        this.scripts = new Scripts(new RedisNode(), limits, clock, clock, _ -> {});
    }

    /** Returns why a server with the earlier libraries would refuse this one, or null. */
    public @Nullable String load(byte[] code) {
        try {
            Library library = Functions.inspected(
                    code, scripts.functions().inspection(code).apply(withoutKeys()));
            String refusal =
                    new LibraryChange(LibraryChange.Mode.APPEND, List.of(library), "").refusal(new Libraries(loaded));
            if (refusal == null) {
                loaded.add(library);
            }
            return refusal;
        } catch (CommandException e) {
            return e.reply();
        } catch (StoreException e) {
            return e.getMessage();
        }
    }

    /** The code of a library reaches no key while it loads. So a run needs only the view's accounting. */
    private static KeyView withoutKeys() {
        ScriptGroup group = new ScriptGroup();
        return (KeyView) Proxy.newProxyInstance(
                KeyView.class.getClassLoader(),
                new Class<?>[] {KeyView.class},
                (_, method, _) -> switch (method.getName()) {
                    case "spend", "hold" -> null;
                    case "heldBytes", "diskNanos" -> 0L;
                    case "tenant" -> Tenant.ANONYMOUS;
                    case "shared" -> group;
                    default -> throw new IllegalStateException("a library that loads has no " + method.getName());
                });
    }
}
