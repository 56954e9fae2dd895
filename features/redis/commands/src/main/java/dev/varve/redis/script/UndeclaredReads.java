package dev.varve.redis.script;

import dev.varve.redis.Call;
import dev.varve.redis.Plan;
import dev.varve.redis.RedisCommand;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;

/**
 * Finds out whether a run of a script reads a key that the call has not declared. The client's node tracks only the
 * declared keys, so a caching client must not keep the reply of such a run.
 */
public final class UndeclaredReads {

    private final List<byte[]> declared;
    private boolean found;

    UndeclaredReads(List<byte[]> keys) {
        this.declared = keys.stream().sorted(Arrays::compareUnsigned).toList();
    }

    /**
     * Returns a plan that reports such a read.
     *
     * @param call the plan of a script or a function
     * @param onRead runs just before the reply is written
     */
    public static Plan reporting(Plan call, Runnable onRead) {
        LuaCall reporting = ((LuaCall) call.operations().getFirst()).with(LuaCall.REPORTS_READS);
        return new Plan(List.of(reporting), (results, times, out) -> {
            if (results.getFirst().failure() == null && results.getFirst().number() != 0) {
                onRead.run();
            }
            call.reply().write(results, times, out);
        });
    }

    /** Notes a command of the script. As in Redis, only a read-only command makes a key tracked. */
    void note(RedisCommand command, Call call) {
        if (!found && command.has(RedisCommand.Flag.READ_ONLY)) {
            for (int index : command.keys().indexes(call)) {
                found |= Collections.binarySearch(declared, call.key(index), Arrays::compareUnsigned) < 0;
            }
        }
    }

    boolean found() {
        return found;
    }
}
