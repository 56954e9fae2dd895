package dev.varve.redis;

import java.util.ArrayList;
import java.util.List;

/** What a command or a transaction asks of the store. The node chooses its form when it submits it. */
@FunctionalInterface
public interface Task {

    /** The operations that stand for a command. */
    enum Form {
        /** Those that the command consists of. This node applies them, or turns them into plain changes. */
        DIRECT,
        /** A {@link RedisCall}, whose result is the reply. */
        CALL
    }

    Plan plan(Form form);

    /** Carries out several tasks as one. The reply is an array of theirs. */
    static Task all(List<Task> tasks) {
        return form -> {
            List<Plan> plans = new ArrayList<>(tasks.size());
            tasks.forEach(task -> plans.add(task.plan(form)));
            return Plan.all(plans);
        };
    }
}
