package dev.varve.transfer.follow;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.client.Listed;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.RefusedException;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.transfer.Outage;
import dev.varve.transfer.TransferException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The moves that lack their last step, as far as the user may read their state. Such a move can continue at its
 * position. If another import had replaced its keys meanwhile, it would apply commands a second time.
 */
public final class UnfinishedMoves {

    private static final int SERVER_ERRORS = 500;

    private final Map<String, Scope> byIdentity = new TreeMap<>();

    private UnfinishedMoves() {}

    public static UnfinishedMoves of(VarveClient client, Outage outage) {
        RangeQuery state = RangeQuery.prefix(Move.bytes(Move.STATE_PREFIX)).withKeysOnly();
        UnfinishedMoves moves = new UnfinishedMoves();
        while (true) {
            try (RangeReader keys = client.readableEntriesWithTypes(state)) {
                for (Listed listed = keys.nextListed(); listed != null; listed = keys.nextListed()) {
                    moves.add(new String(listed.key(), ISO_8859_1));
                }
                outage.answered();
                return moves;
            } catch (VarveException e) {
                if (e instanceof RefusedException refusal && refusal.status() < SERVER_ERRORS) {
                    return moves; // The server is too old for moves, or the user may read nothing.
                }
                outage.pauseOrThrow(e);
            }
        }
    }

    private void add(String key) {
        Scope scope = Scope.ofIdentity(key.substring(Move.STATE_PREFIX.length(), key.lastIndexOf('/') + 1));
        if (scope != null) {
            byIdentity.put(scope.identity(), scope);
        }
    }

    UnfinishedMoves without(Scope own) {
        byIdentity.remove(own.identity());
        return this;
    }

    /** Returns the commands that finish the moves, each in quotes. */
    List<String> commands() {
        return byIdentity.values().stream().map(UnfinishedMoves::command).toList();
    }

    private static String command(Scope scope) {
        return "\"varve import redis://HOST --finish" + scope.options() + "\"";
    }

    /** Throws a {@link TransferException} if a move has keys in one of the ranges. */
    public void requireNoneIn(List<RangeQuery> ranges) {
        for (Scope scope : byIdentity.values()) {
            if (ranges.stream().anyMatch(scope::overlaps)) {
                throw new TransferException("An unfinished move writes the same keys, so nothing was imported. End"
                        + " its import with Ctrl-C. If that does not run, finish it with " + command(scope) + ".");
            }
        }
    }
}
