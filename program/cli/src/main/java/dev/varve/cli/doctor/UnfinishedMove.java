package dev.varve.cli.doctor;

import static dev.varve.protocol.Finding.Severity.WARNING;

import dev.varve.client.Listed;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.protocol.Finding;
import dev.varve.transfer.follow.Move;
import java.nio.charset.StandardCharsets;
import java.util.List;

/** Looks for the state of a move from Redis. A server does not know of moves: their state is in ordinary keys. */
final class UnfinishedMove {

    private UnfinishedMove() {}

    /** Finds nothing if the user may not read the state. */
    static List<Finding> check(VarveClient client) {
        RangeQuery state = RangeQuery.prefix(Move.STATE_PREFIX.getBytes(StandardCharsets.US_ASCII));
        try (RangeReader keys = ToolClient.of(client).staleEntries(state.withKeysOnly())) {
            Listed key = keys.nextListed();
            while (key != null && Move.isMark(key.key())) {
                key = keys.nextListed();
            }
            if (key == null) {
                return List.of();
            }
        } catch (VarveException e) {
            return List.of();
        }
        return List.of(new Finding(
                "unfinished-move",
                WARNING,
                null,
                "A move from Redis is not finished, so its keys do not expire.",
                "If 'varve import --follow' runs, end it with Ctrl-C when the writers have stopped. Otherwise repeat"
                        + " that import. If its source is gone, or programs use these keys already, add --finish."));
    }
}
