package dev.varve.transfer.follow;

import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import dev.varve.transfer.redis.RedisInfo;
import java.io.IOException;
import java.util.Set;

/** Reads the commands behind the last position of a move. Redis counts writes for all its databases together. */
final class StreamTail {

    private static final Set<String> CHANGE_NO_KEY = Set.of("PING", "REPLCONF", "MULTI", "EXEC", "PUBLISH", "SPUBLISH");

    /** These can change another database than the selected one. */
    private static final Set<String> CROSS_DATABASES = Set.of("FLUSHALL", "SWAPDB", "MOVE", "COPY", "FUNCTION");

    private StreamTail() {}

    /** Returns true if the master still has all commands behind a position, and none of them concerns the scope. */
    static boolean isOutside(Scope scope, Position at, RedisConnection redis, RedisAddress master) throws IOException {
        RedisInfo info = RedisInfo.ofReplication(redis, master);
        if (!at.history().equals(info.fields().get("master_replid"))
                || info.number("repl_backlog_first_byte_offset") > at.offset() + 1) {
            return false; // PSYNC would make Redis fork.
        }
        long end = Masters.offset(info);
        try (ReplicaLink link = ReplicaLink.open(redis, master, at, _ -> {})) {
            int database = at.database();
            while (!link.hasSnapshot() && link.offset() < end) {
                byte[][] command = link.next();
                String name = Rewriter.upper(command[0]);
                if (name.equals("SELECT")) {
                    database = Replay.number(command, 1);
                } else if (CROSS_DATABASES.contains(name) || (scope.has(database) && !CHANGE_NO_KEY.contains(name))) {
                    return false;
                }
            }
            return !link.hasSnapshot();
        }
    }
}
