package dev.varve.cli.transfer;

import dev.varve.cli.Console;
import dev.varve.cli.ErrorMessage;
import dev.varve.cli.Failure;
import dev.varve.cli.Printable;
import dev.varve.cli.Progress;
import dev.varve.client.Keys;
import dev.varve.client.RefusedException;
import dev.varve.client.VarveException;
import dev.varve.transfer.InvalidOptionException;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.compare.Surplus;
import dev.varve.transfer.dump.RdbSource;
import dev.varve.transfer.follow.Move;
import dev.varve.transfer.follow.StoredReplicas;
import dev.varve.transfer.importer.Importer;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.importer.Source;
import dev.varve.transfer.redis.RedisConnection;
import dev.varve.transfer.redis.RedisFunctions;
import dev.varve.transfer.redis.RedisSource;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** What follows the keys in an import from Redis: the functions, and the keys that only Varve has. */
final class ImportEnd implements AutoCloseable {

    private final MoveContext move;
    private final Console console;
    private final Source source;

    /** The source, if it consists of snapshots that must not lack a shard. */
    private final @Nullable RdbSource snapshots;

    /** Null if Varve had no keys in the scope, so that none can be surplus. */
    private final @Nullable Surplus surplus;

    /** Null for a file. */
    private final @Nullable StoredReplicas replicas;

    private final boolean overwrites;
    private int libraries;
    private List<String> keptLibraries = List.of();

    /** The number of surplus keys; null if they were not counted. */
    private @Nullable Long found;

    /** Call it before the import. */
    ImportEnd(
            MoveContext move, Source source, @Nullable RdbSource snapshots, Set<Loss.Kind> allowed, boolean overwrites)
            throws IOException {
        this.move = move;
        this.overwrites = overwrites;
        this.console = move.console();
        this.source = source;
        this.snapshots = snapshots;
        this.replicas = source instanceof RedisSource redis ? rememberReplicas(move, redis, allowed) : null;
        boolean hasKeys = move.varve().hasAny(move.scope().ranges(false));
        this.surplus = hasKeys || move.options().mirrors()
                ? new Surplus(move.scope(), MoveContext.temporaryDirectory(), MoveContext.CLOCK)
                : null;
        if (move.options().resp().isGiven()) {
            move.port().connect().close(); // A wrong address shows before the long import.
        }
    }

    /** A refusal stops the import before its first key. Its repetition could not notice a promotion otherwise. */
    private static StoredReplicas rememberReplicas(MoveContext move, RedisSource redis, Set<Loss.Kind> allowed) {
        StoredReplicas replicas = new StoredReplicas(
                move.client(), move.port(), move.outage(), move.scope().mapping(), redis.promotions());
        replicas.load();
        try {
            replicas.save();
        } catch (RefusedException e) {
            Loss loss = replicas.forgotten(e);
            if (!allowed.contains(loss.kind())) {
                throw new Failure(loss.refusal() + " Nothing was imported.", e);
            }
            move.console().say(Printable.line(loss.message()));
        }
        return replicas;
    }

    /** Returns the source that the importer must read. */
    Source source() {
        return surplus == null ? source : surplus.noting(source);
    }

    /**
     * Call it after the import. Returns whether all is done that the options ask for.
     *
     * @param losses receives what could not be copied
     */
    boolean finish(Importer.Result result, Consumer<Loss> losses) throws IOException {
        copyLibraries(losses);
        boolean isDone = true;
        if (surplus == null) {
            found = 0L;
        } else if (move.options().mirrors()) {
            isDone = mirror(surplus);
        } else if (source.isWhole()) {
            warn(surplus, result.conflicts().count() > 0);
        }
        new ImportResult(result, libraries, keptLibraries, found, surplus == null ? 0 : surplus.deleted())
                .print(console, move.options().format());
        return isDone;
    }

    private void copyLibraries(Consumer<Loss> losses) throws IOException {
        String count = "functions";
        try {
            Map<String, byte[]> all = source.libraries();
            count = Wording.count(all.size(), "library", "libraries") + " of functions";
            if (!all.isEmpty()) {
                try (RedisConnection varve = move.port().connect()) {
                    RedisFunctions.Refused refused = RedisFunctions.load(varve, all, overwrites);
                    keptLibraries = refused.conflicts();
                    Optional.ofNullable(refused.loss()).ifPresent(losses);
                    libraries = all.size() - refused.count();
                }
                console.say("Loaded " + Wording.count(libraries, "library", "libraries") + " of functions.");
            }
        } catch (TransferException e) {
            String why = String.valueOf(e.getMessage()).replaceFirst("\\.?$", ".");
            losses.accept(new Loss(Loss.Kind.FUNCTIONS, "Not imported: " + count + ". " + why));
        }
    }

    /** The import itself has succeeded, so a count that fails is only reported. Conflicts suggest live data. */
    private void warn(Surplus keys, boolean hasConflicts) {
        try {
            if (find(keys) > 0 && !hasConflicts) {
                console.say("If they were deleted in Redis after an earlier import, --mirror deletes them.");
            }
        } catch (TransferException | VarveException e) {
            console.say("Varve was not empty, and its other keys could not be counted: " + ErrorMessage.of(e));
        }
    }

    private long find(Surplus keys) {
        long count;
        try (Progress progress = Progress.start(console, "compare", keys.noted(), " keys", 1)) {
            count = keys.find(move.varve(), progress);
        }
        found = count;
        if (count > 0) {
            console.say(Printable.line("Varve has " + Wording.count(count, "key that is", "keys that are")
                    + " not in Redis" + (count > keys.examples().size() ? ", such as " : ": ")
                    + keys.examples().stream().map(Keys::show).collect(Collectors.joining(", ")) + "."));
        }
        return count;
    }

    private boolean mirror(Surplus keys) throws IOException {
        if (!source.isWhole()) {
            console.say("Nothing was deleted, because the keys that were left out would count as deleted in Redis.");
            return false;
        }
        long count = find(keys);
        if (move.varve().isRestricted()) {
            console.say("Only the keys were examined that this user may read.");
        }
        String objection = snapshots == null ? null : snapshots.objectionToDeleting(keys.slots());
        if (count == 0) {
            console.say("Varve has no keys to delete.");
            return true;
        } else if (objection != null) {
            console.say(objection);
            return false;
        } else if (keys.noted() == 0 && !move.options().allowsEmptySource()) {
            console.say("Nothing was deleted, because the source has no keys for this import. It may have lost its data"
                    + " in a restart. To delete the keys, add --allow-empty-source.");
            return false;
        } else if (!move.options().isConfirmed() && !(console.canAsk() && console.confirm("Delete them?"))) {
            console.say("Nothing was deleted. To delete them, repeat the command with --yes.");
            return false;
        }
        try (Progress progress = Progress.start(console, "delete", count, " keys", 1)) {
            keys.delete(move.varve(), progress);
        } catch (VarveException e) {
            throw new Failure(
                    "After " + Wording.count(keys.deleted(), "key") + ", the deleting has stopped: "
                            + ErrorMessage.of(e),
                    e);
        }
        console.say("Deleted " + Wording.count(count, "key") + ".");
        return true;
    }

    /** Updates what the target knows for later imports. This import has succeeded, so a failure only warns. */
    void recordSuccess() {
        if (move.options().mirrors()) {
            markFinished();
        }
        try {
            Optional.ofNullable(replicas).ifPresent(StoredReplicas::delete);
        } catch (VarveException e) {
            console.say(Printable.line("Varve still remembers the replicas of Redis. " + ErrorMessage.of(e)));
        }
    }

    /** Lets the target refuse the same command after the switch. */
    private void markFinished() {
        try {
            Move.markFinished(move.client(), move.outage(), move.scope().mapping());
        } catch (InvalidOptionException | VarveException e) {
            console.say(
                    Printable.line("Varve cannot remember this move, so the same command would replace the live data"
                            + " after the switch. " + ErrorMessage.of(e)));
        }
    }

    @Override
    public void close() throws IOException {
        if (surplus != null) {
            surplus.close();
        }
    }
}
