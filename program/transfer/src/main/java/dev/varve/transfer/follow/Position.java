package dev.varve.transfer.follow;

import dev.varve.transfer.TransferException;
import dev.varve.transfer.redis.RedisInfo;
import java.util.HexFormat;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * How far the commands of one master or file are applied. The target stores it as one line of text.
 *
 * @param origin names the source, without blanks. The id of its process may follow, after a {@code #}
 * @param history Redis's replication id, or {@link #COPYING} or {@link #FINISHING}
 * @param offset the end of a command, in Redis's count of bytes
 * @param database the database that is selected there
 * @param datesFields whether a field of a hash may have a deadline
 * @param steps so many {@link Step}s behind the offset are applied, too. Usually 0
 * @param ticketKey in hexadecimal digits, if a {@link Ticket} tells whether the next step is applied. Usually empty
 */
record Position(
        String origin, String history, long offset, int database, boolean datesFields, long steps, String ticketKey) {

    /** The snapshot is incomplete. The offset only tells two attempts apart. */
    static final String COPYING = "copying";

    /** The last step has begun, so keys may have expired, and no command may follow. */
    static final String FINISHING = "finishing";

    private static final Pattern TEXT =
            Pattern.compile("1 (\\S+) (\\S+) (-?[0-9]{1,19}) ([0-9]{1,9}) (true|false) ([0-9]{1,18})(?: ([0-9a-f]+))?");

    Position(String origin, String history, long offset, int database, boolean datesFields, long steps) {
        this(origin, history, offset, database, datesFields, steps, "");
    }

    static Position parse(String text) {
        Matcher words = TEXT.matcher(text);
        if (!words.matches()) {
            throw unknownForm();
        }
        return new Position(
                words.group(1),
                words.group(2),
                Long.parseLong(words.group(3)),
                Integer.parseInt(words.group(4)),
                Boolean.parseBoolean(words.group(5)),
                Long.parseLong(words.group(6)),
                Objects.requireNonNullElse(words.group(7), ""));
    }

    static TransferException unknownForm() {
        return new TransferException("The state of a move, below " + Move.STATE_PREFIX + ", has an unknown form."
                + " Use the version of varve that began the move.");
    }

    /** Returns the origin without the id of its process. */
    String source() {
        return origin.replaceFirst("#.*", "");
    }

    /** Returns the origin for the commands of a server. */
    static String origin(String source, RedisInfo server) {
        String process = server.fields().getOrDefault("run_id", "");
        return process.matches("\\w+") ? source + "#" + process : source;
    }

    /**
     * Returns whether a restart may have taken writes from a server that were applied here. A failover does not count:
     * programs have gone on with the new master. Nor does a new replication id alone, which Redis also takes when it
     * frees its backlog.
     */
    boolean mayBeAheadOf(RedisInfo server) {
        if (history.equals(server.fields().get("master_replid"))) {
            return false;
        }
        boolean isOtherProcess = !origin.equals(source()) && !origin.equals(origin(source(), server));
        boolean wasReplica = server.number("total_net_repl_input_bytes") > 0;
        if (server.continues(history)) { // Before 7.0, only a promoted replica does.
            return isOtherProcess
                    && !wasReplica
                    && server.majorVersion() >= 7
                    && server.number("second_repl_offset") <= offset;
        }
        return server.isReplica() || (isOtherProcess && !wasReplica);
    }

    /** Returns whether commands can follow. */
    boolean isInStream() {
        return !history.equals(COPYING) && !history.equals(FINISHING);
    }

    @Nullable
    Ticket ticket() {
        return ticketKey.isEmpty() ? null : new Ticket(HexFormat.of().parseHex(ticketKey));
    }

    Position with(Ticket ticket) {
        String key = HexFormat.of().formatHex(ticket.key());
        return new Position(origin, history, offset, database, datesFields, steps, key);
    }

    /** Returns this position with more steps, and without a ticket. */
    Position plus(long moreSteps, boolean nowDatesFields) {
        return new Position(origin, history, offset, database, nowDatesFields, steps + moreSteps);
    }

    /** The text up to the number of the steps. */
    String stem() {
        return "1 " + origin + " " + history + " " + offset + " " + database + " " + datesFields + " ";
    }

    String text() {
        return stem() + steps + (ticketKey.isEmpty() ? "" : " " + ticketKey);
    }
}
