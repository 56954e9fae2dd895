package dev.varve.transfer.follow;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.client.CollectionPart;
import dev.varve.client.Listed;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.RefusedException;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.sequencer.operations.Numbers;
import dev.varve.storage.io.Environment;
import dev.varve.transfer.Outage;
import dev.varve.transfer.TransferException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The moves that lack their last step, as far as the user may read their state. Such a move can continue at its
 * position. If another import had replaced its keys meanwhile, it would apply commands a second time. Beside
 * them, this knows where moves have finished.
 */
public final class UnfinishedMoves {

    private static final int FORBIDDEN = 403;
    private static final int SERVER_ERRORS = 500;

    private static final RangeQuery STATE =
            RangeQuery.prefix(Move.bytes(Move.STATE_PREFIX)).withKeysOnly();

    private final Map<String, Scope> byIdentity = new TreeMap<>();
    private final List<Scope> finished = new ArrayList<>();

    /** Whether the user may not read the state of all moves. */
    private boolean isRestricted;

    private UnfinishedMoves() {}

    public static UnfinishedMoves of(VarveClient client, Outage outage) {
        UnfinishedMoves moves = new UnfinishedMoves();
        moves.read(() -> client.entriesWithTypes(STATE), outage);
        if (moves.isRestricted) {
            moves.read(() -> ToolClient.of(client).readableEntriesWithTypes(STATE), outage);
        }
        return moves;
    }

    /** Reads what the server itself has, also without a leader. */
    public static UnfinishedMoves stale(VarveClient client, Outage outage) {
        UnfinishedMoves moves = new UnfinishedMoves();
        moves.read(() -> ToolClient.of(client).staleEntriesWithTypes(STATE), outage);
        return moves;
    }

    private void read(Supplier<RangeReader> request, Outage outage) {
        while (true) {
            try (RangeReader keys = request.get()) {
                for (Listed listed = keys.nextListed(); listed != null; listed = keys.nextListed()) {
                    add(listed.key());
                }
                outage.answered();
                return;
            } catch (VarveException e) {
                if (e instanceof RefusedException refusal && refusal.status() < SERVER_ERRORS) {
                    isRestricted |= refusal.status() == FORBIDDEN;
                    return;
                }
                outage.pauseOrThrow(e);
            }
        }
    }

    private void add(byte[] key) {
        String text = new String(key, ISO_8859_1);
        Scope scope = Scope.ofIdentity(text.substring(Move.STATE_PREFIX.length(), text.lastIndexOf('/') + 1));
        if (scope != null && Move.isFinishedMark(key)) {
            finished.add(scope);
        } else if (scope != null && !Move.isMark(key)) {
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

    /** Whether an unfinished move has keys in one of the ranges. */
    public boolean hasUnfinishedIn(List<RangeQuery> ranges) {
        return byIdentity.values().stream().anyMatch(scope -> ranges.stream().anyMatch(scope::overlaps));
    }

    /** Whether a move has finished with keys in one of the ranges. */
    public boolean hasFinishedIn(List<RangeQuery> ranges) {
        return finished.stream().anyMatch(scope -> ranges.stream().anyMatch(scope::overlaps));
    }

    /**
     * Returns the refusal to import over the keys of a finished move.
     *
     * @param options the others that the import needs, each before a blank
     */
    public static TransferException liveData(String options) {
        return new TransferException("A move from Redis has finished here, so programs may use these keys. The import"
                + " would replace their data by older ones, so nothing was imported. If that move was a rehearsal, add "
                + options + "--replace-live-data. Or choose an unused --prefix.");
    }

    /** Returns why an export of a range would have wrong deadlines; null if no move is known to have keys there. */
    public @Nullable String objectionToExport(RangeQuery range) {
        return byIdentity.values().stream()
                .filter(scope -> scope.overlaps(range))
                .findFirst()
                .map(scope -> "A move from Redis into these keys is not finished, so their deadlines are 1,672 years"
                        + " late. End its import with Ctrl-C. If that does not run, finish it with " + command(scope)
                        + ".")
                .orElse(null);
    }

    /** Whether a key has a postponed deadline, of a move whose state the user may not read. */
    public boolean isOfHiddenMove(Listed listed) {
        if (!isRestricted) {
            return false;
        }
        Duration left = listed.ttl();
        if (left != null
                && FarDeadlines.isPostponed(Environment.system().wallClock().millis() + left.toMillis())) {
            return true;
        }
        return listed instanceof CollectionPart part
                && part.type().equals("hash")
                && part.items().stream()
                        .filter(item -> item.size() == 3)
                        .map(item -> Numbers.parse(item.getLast()))
                        .anyMatch(millis -> millis != null && FarDeadlines.isPostponed(millis));
    }
}
