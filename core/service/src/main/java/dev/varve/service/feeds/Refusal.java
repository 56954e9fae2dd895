package dev.varve.service.feeds;

import dev.varve.replication.rpc.Tasks;
import dev.varve.storage.CompactedException;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One replica, or all of a range, cannot answer a {@link FeedRpc} now. */
public final class Refusal extends RuntimeException {

    private static final Logger logger = LoggerFactory.getLogger(Refusal.class);
    private static final long serialVersionUID = 1L;

    /** The lowest revision after which a log begins that was too short; the largest number if none was. */
    public final long oldest;

    /** Whether a short log is the only cause, so that asking again is of no use. */
    public final boolean isCompacted;

    public Refusal() {
        this(Long.MAX_VALUE, false);
    }

    public Refusal(long oldest, boolean isCompacted) {
        super("no replica can answer a reader of its log", null, false, false);
        this.oldest = oldest;
        this.isCompacted = isCompacted;
    }

    /** Returns the refusal that a failure stands for. */
    public static Refusal of(Throwable failure) {
        return switch (Tasks.unwrap(failure)) {
            case Refusal refusal -> refusal;
            case CompactedException e -> new Refusal(e.oldest(), true);
            case RuntimeException other -> {
                logger.debug("A replica cannot answer a reader of its log", Tasks.reason(other)); // Warns of a defect.
                yield new Refusal();
            }
        };
    }

    /** Joins the failures of a range's replicas. One on this node that does not serve cannot have a longer log. */
    public static Refusal ofAll(Map<String, RuntimeException> failures, String own) {
        long oldest = Long.MAX_VALUE;
        boolean allCompacted = true;
        for (Map.Entry<String, RuntimeException> each : failures.entrySet()) {
            Refusal refusal = of(each.getValue());
            oldest = Math.min(oldest, refusal.oldest);
            allCompacted &= refusal.isCompacted || each.getKey().equals(own);
        }
        return new Refusal(oldest, allCompacted && oldest != Long.MAX_VALUE);
    }
}
