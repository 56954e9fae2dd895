package dev.varve.transfer.follow;

import dev.varve.client.CollectionPart;
import dev.varve.client.Keys;
import dev.varve.storage.io.Environment;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.compare.Comparison;
import dev.varve.transfer.compare.Difference;
import dev.varve.transfer.compare.StoredKeys;
import dev.varve.transfer.importer.Item;
import dev.varve.transfer.importer.Loss;
import dev.varve.transfer.importer.Source;
import dev.varve.transfer.redis.KeyMapping;
import dev.varve.transfer.redis.RedisScope;
import dev.varve.transfer.redis.RedisSource;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Finds values that others have changed in the target, by the comparison of {@code --verify}. It runs before the last
 * step, while the source rests. For one thread, and one use.
 */
final class ContentCheck {

    private static final InstantSource CLOCK = Environment.system().wallClock();
    private static final Duration TOLERANCE = Duration.ofSeconds(5);

    private final Move move;
    private String first = "";
    private long changed;
    private long shifted;

    ContentCheck(Move move) {
        this.move = move;
    }

    /** Describes the keys of the source that differ in the target; null if none was found. */
    @Nullable
    String run(Supplier<Source> opener) {
        KeyMapping mapping = move.scope().mapping();
        RedisScope scope = new RedisScope(mapping.prefix(), null, mapping.allDatabases());
        Path directory = Path.of(System.getProperty("java.io.tmpdir"));
        try (Source source = opener.get();
                Comparison comparison = Comparison.ofContents(scope, directory, CLOCK, TOLERANCE)) {
            try (Display.Task task = move.display().begin("read", source.steps(), true)) {
                for (Item item = source.next(); item != null; item = source.next()) {
                    if (isComparable(item)) {
                        comparison.add(item);
                    }
                    task.step(item.steps());
                }
            }
            StoredKeys varve =
                    new StoredKeys(move.target().client(), move.target().outage(), CLOCK, FarDeadlines::real);
            try (Display.Task task = move.display().begin("compare", comparison.endSource(), true)) {
                comparison.compare(varve, task, difference -> note(difference, comparison));
            }
            if (!source.isWhole()) {
                sayUncompared("This user may not read some keys of Redis, or they have changed meanwhile.");
            }
        } catch (IOException e) {
            sayUncompared("A read has failed: " + RedisSource.describe(e) + ".");
        } catch (TransferException e) {
            sayUncompared(String.valueOf(e.getMessage()));
        }
        return changed == 0
                ? null
                : Wording.count(changed, "key differs", "keys differ")
                        + " between Redis and its copy in Varve, such as " + first
                        + ". Another program has changed Varve during the move.";
    }

    /** Streams may differ if the user accepts inexact trims. */
    private boolean isComparable(Item item) throws IOException {
        CollectionPart part = item.part();
        return item.refusal() == null
                && !(part != null && part.type().equals("stream") && move.leavesOut(Loss.Kind.TRIMMED));
    }

    /**
     * Redis goes on to expire keys, so only the counts can show surplus keys. The time of a deadline is no evidence
     * either: clocks differ, and before 7.0 Redis replicates the time that is left.
     */
    private void note(Difference difference, Comparison comparison) {
        if (comparison.shifted() > shifted) {
            shifted++;
        } else if (difference.kind() != Difference.Kind.SURPLUS && changed++ == 0) {
            first = Keys.show(difference.key()) + " (" + difference.detail() + ")";
        }
    }

    void sayUncompared(String why) {
        move.display().say("Import cannot tell whether another program has changed values in Varve. " + why);
    }
}
