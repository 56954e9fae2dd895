package dev.varve.redis;

/** The function of a command that consists of operations, such as one for strings. */
record PlanFunction(Planner planner) implements RedisCommand.Function {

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

    @Override
    public void run(Call call, ReplyWriter out) {
        planner.plan(call).run(call.view(), out);
    }
}
