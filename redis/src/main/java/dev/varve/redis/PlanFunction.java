package dev.varve.redis;

/**
 * The function of a command that consists of operations, such as one for strings. Nodes below the level of
 * {@link RedisCall} send the operations themselves.
 *
 * @param older makes the plan for those nodes, whose stores have only strings and one database
 */
record PlanFunction(Planner planner, Planner older) implements RedisCommand.Function {

    /** Translates a command into operations. */
    @FunctionalInterface
    interface Planner {

        /**
         * Translates the command.
         *
         * @throws CommandException if the command is refused
         */
        Plan plan(Arguments arguments);
    }

    /** Creates the function of a command whose operations all nodes know. */
    static PlanFunction of(Planner planner) {
        return new PlanFunction(planner, planner);
    }

    @Override
    public void run(Call call, ReplyWriter out) {
        planner.plan(call).run(call.view(), out);
    }
}
