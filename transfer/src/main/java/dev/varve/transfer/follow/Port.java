package dev.varve.transfer.follow;

import dev.varve.transfer.Outage;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.redis.RedisConnection;
import dev.varve.transfer.redis.RedisConnection.Refusal;
import dev.varve.transfer.redis.RedisSource;
import java.io.IOException;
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

    private final Opener opener;
    private final Outage outage;
    private @Nullable RedisConnection connection;

    Port(Opener opener, Outage outage) {
        this.opener = opener;
        this.outage = outage;
    }

    /**
     * Sends a command until it gets a final reply, which may be a {@link Refusal}. So it must do no harm twice.
     *
     * @throws TransferException if the target stays away
     */
    @Nullable
    Object ask(List<byte[]> command) {
        while (true) {
            String trouble;
            try {
                connection = connection != null ? connection : opener.open();
                connection.send(command.toArray(byte[][]::new));
                connection.flush();
                Object reply = connection.receive();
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
