import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.commands.LocalSequencer;
import dev.varve.commands.Outcome;
import dev.varve.commands.Sender;
import dev.varve.commands.Write;
import dev.varve.redis.Arguments;
import dev.varve.redis.RedisCall;
import dev.varve.redis.RedisCommands;
import dev.varve.redis.RedisNode;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;

/**
 * Writes ranks.zip into a directory: a store of version 0.3.0 with the sorted set {@code board}, which fills many
 * buckets of counts. The members {@code m1} to {@code m3000} are added, each with its number as its score. After a
 * flush, {@code m1001} to {@code m2100} and {@code m7} are removed, and {@code m500} gets the score 2500.5.
 */
final class WriteRanks030 {

    public static void main(String[] arguments) throws Exception {
        Path directory = Files.createTempDirectory("varve-released");
        try (Store store = Store.open(directory.resolve("server/data"), StoreOptions.defaults());
                LocalSequencer sequencer = new LocalSequencer(store, Thread::startVirtualThread)) {
            call(sequencer, RedisWrites030.repeated("ZADD board", 3000, "%1$d m%1$d"));
            store.flush();
            call(sequencer, "ZREMRANGEBYSCORE", "board", "1001", "2100");
            call(sequencer, "ZREM", "board", "m7");
            call(sequencer, "ZADD", "board", "2500.5", "m500");
        }
        new StoreArchive().pack(Path.of(arguments[0], "ranks.zip"), directory);
    }

    private static void call(LocalSequencer sequencer, String... line) {
        byte[][] words = Stream.of(line).map(word -> word.getBytes(ISO_8859_1)).toArray(byte[][]::new);
        RedisCall call = new RedisCall(RedisCommands.find(words[0]), new Arguments(words), false, new RedisNode());
        Write write = new Write().continueOnFailure(Integer.MAX_VALUE).add(call);
        CompletableFuture<Outcome> outcome = new CompletableFuture<>();
        sequencer.submit(write.command(Sender.SYSTEM), Durability.LEADER, outcome::complete);
        if (!(outcome.join() instanceof Outcome.Committed)) {
            throw new IllegalStateException(line[0] + " has failed: " + outcome.join());
        }
    }
}
