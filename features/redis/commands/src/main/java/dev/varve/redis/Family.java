package dev.varve.redis;

import dev.varve.redis.RedisCommand.Flag;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;

/** Lists the commands of one category, such as {@code hash}. */
public final class Family {

    private final String category;
    private final List<RedisCommand> commands = new ArrayList<>();

    public Family(String category) {
        this.category = category;
    }

    /** Adds a command that changes nothing. */
    public Family read(String name, int arity, Keys keys, RedisCommand.Function function, Flag... flags) {
        return add(name, arity, keys, function, EnumSet.of(Flag.READ_ONLY, flags));
    }

    /** Adds a command that may change keys. */
    public Family write(String name, int arity, Keys keys, RedisCommand.Function function, Flag... flags) {
        return add(name, arity, keys, function, EnumSet.of(Flag.WRITE, flags));
    }

    public Family add(String name, int arity, Keys keys, RedisCommand.Function function, Set<Flag> flags) {
        commands.add(new RedisCommand(name, arity, keys, flags, category, function));
        return this;
    }

    public List<RedisCommand> commands() {
        return List.copyOf(commands);
    }
}
