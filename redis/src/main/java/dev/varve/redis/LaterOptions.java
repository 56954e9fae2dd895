package dev.varve.redis;

import java.util.function.Predicate;

/**
 * The function of a command that has got options in a later version than that of its {@link Family}.
 *
 * @param level the level of the cluster that these options need, since an older leader would refuse them
 * @param areGiven whether a call has such an option. It throws nothing
 */
record LaterOptions(RedisCommand.Function function, int level, Predicate<Arguments> areGiven)
        implements RedisCommand.Function {

    @Override
    public void run(Call call, ReplyWriter out) {
        function.run(call, out);
    }
}
