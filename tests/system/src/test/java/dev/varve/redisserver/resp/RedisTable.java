package dev.varve.redisserver.resp;

import java.util.List;
import java.util.stream.Stream;

/** Shows the server's table of Redis commands to tests of other packages. */
public final class RedisTable {

    private RedisTable() {}

    /** Returns each command, and each subcommand after its command, such as {@code get} and {@code config set}. */
    public static List<String> entries() {
        return CommandTable.all().stream().flatMap(RedisTable::entries).toList();
    }

    private static Stream<String> entries(RespCommand command) {
        Stream<String> subcommands = command.subcommands().keySet().stream().map(name -> command.name() + " " + name);
        boolean runsAlone = command.subcommands().isEmpty() || command.arity() == -1;
        return runsAlone ? Stream.concat(Stream.of(command.name()), subcommands) : subcommands;
    }
}
