package dev.varve.sharding.jobs;

import dev.varve.sharding.catalogue.Catalogue;
import java.util.List;
import java.util.function.Function;

/** The next action of the root's leader for a shard. */
sealed interface Action {

    /** Does nothing now. Operators see the words beside the step, so a usual wait must not read as a failure. */
    record Wait(String why) implements Action {}

    /** Changes the catalogue in one write. */
    record Write(List<Catalogue.Change> changes) implements Action {
        Write(Catalogue.Change... changes) {
            this(List.of(changes));
        }
    }

    /**
     * Sends orders side by side.
     *
     * @param then follows if all have succeeded, unless another job has got the shard meanwhile
     * @param mayFail true if it also follows after failures
     */
    record Send(List<Order> orders, Action then, boolean mayFail) implements Action {
        Send(Order order, Action then) {
            this(List.of(order), then, false);
        }
    }

    /** Sends an order like {@link Send}. Its answer chooses what follows. */
    record Ask(Order order, Function<byte[], Action> then) implements Action {}
}
