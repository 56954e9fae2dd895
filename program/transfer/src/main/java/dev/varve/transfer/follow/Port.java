package dev.varve.transfer.follow;

import dev.varve.transfer.Outage;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.redis.RedisConnection;
import dev.varve.transfer.redis.RedisConnection.Refusal;
import dev.varve.transfer.redis.RedisSource;
import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** A connection to the target's port for Redis clients, which outlives restarts and elections. For one thread. */
public final class Port implements AutoCloseable {

    /** The errors of a node without a leader, of a write with an unknown outcome, and of a full disk. */
    private static final Pattern PASSING = Pattern.compile("(LOADING|UNKNOWN|OOM) ");

    public interface Opener {
        /**
         * Connects to a node of the target.
         *
         * @throws IOException with whole sentences, if another attempt may succeed
         */
        RedisConnection open() throws IOException;
    }

    private interface Attempt {
        @Nullable
        Object run(RedisConnection redis) throws IOException;
    }

    private final Opener opener;
    private final Outage outage;
    private @Nullable RedisConnection connection;

    Port(Opener opener, Outage outage) {
        this.opener = opener;
        this.outage = outage.separate(); // A check by HTTP can succeed before each attempt that fails.
    }

    /**
     * Sends a command until it gets a final reply, which may be a {@link Refusal}. So it must do no harm twice.
     *
     * @throws TransferException if the target stays away
     */
    @Nullable
    Object ask(List<byte[]> command) {
        return ask(redis -> reply(redis, command));
    }

    /** Like {@link #ask}, and runs an action before each attempt. */
    @Nullable
    Object askAfter(Runnable action, List<byte[]> command) {
        return ask(redis -> {
            action.run();
            return reply(redis, command);
        });
    }

    /**
     * Like {@link #askAfter}, but the command takes effect only if none of the keys has changed since the check began.
     * Otherwise the check runs again.
     */
    @Nullable
    Object askIfUnchanged(Collection<byte[]> keys, Runnable check, List<byte[]> command) {
        List<byte[]> watch = Rewriter.of("WATCH");
        watch.addAll(keys);
        return ask(redis -> {
            if (!keys.isEmpty() && reply(redis, watch) instanceof Refusal refusal) {
                close(); // The server may have kept some of the keys.
                return refusal;
            }
            check.run();
            for (List<byte[]> words : List.of(Rewriter.of("MULTI"), command, Rewriter.of("EXEC"))) {
                redis.send(words.toArray(byte[][]::new));
            }
            redis.flush();
            Object begun = redis.receive();
            Object queued = redis.receive();
            Object executed = redis.receive();
            if (begun instanceof Refusal) {
                throw new IOException("it has refused MULTI");
            } else if (executed == null) {
                check.run();
                throw new IOException("it has dropped a transaction"); // For lack of memory, or for a late request.
            }
            return queued instanceof Refusal ? queued : executed instanceof List<?> all ? all.getFirst() : executed;
        });
    }

    private static @Nullable Object reply(RedisConnection redis, List<byte[]> command) throws IOException {
        redis.send(command.toArray(byte[][]::new));
        redis.flush();
        return redis.receive();
    }

    private @Nullable Object ask(Attempt attempt) {
        while (true) {
            String trouble;
            try {
                connection = connection != null ? connection : opener.open();
                Object reply = attempt.run(connection);
                if (!(reply instanceof Refusal refusal
                        && PASSING.matcher(refusal.message()).lookingAt())) {
                    outage.answered();
                    return reply;
                }
                trouble = "Varve answers: " + sentence(refusal.message());
            } catch (IOException e) {
                trouble = connection == null
                        ? String.valueOf(e.getMessage())
                        : "Varve's Redis port does not answer: " + RedisSource.describe(e) + ".";
            }
            close();
            if (!outage.pause(trouble)) {
                throw new TransferException(trouble);
            }
        }
    }

    /**
     * Like {@link #ask}, but throws a refusal.
     *
     * @param purpose completes "Varve cannot"
     */
    @Nullable
    Object call(String purpose, List<byte[]> command) {
        Object reply = ask(command);
        if (reply instanceof Refusal refusal) {
            throw refused(purpose, refusal.message());
        }
        return reply;
    }

    static TransferException refused(String purpose, String error) {
        return new TransferException("Varve cannot " + purpose + ": " + sentence(error));
    }

    private static String sentence(String error) {
        return error.endsWith(".") ? error : error + ".";
    }

    @Override
    public void close() {
        if (connection != null) {
            connection.close();
            connection = null;
        }
    }
}
