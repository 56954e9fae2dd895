package dev.varve.sharding.balance;

import dev.varve.storage.KeyRange;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The result of the balancer.
 *
 * @param steps can all begin now. No two concern the same group
 * @param obstacles the work that cannot begin until something changes. Work that only waits for its turn has none
 */
public record Plan(List<Step> steps, List<Obstacle> obstacles) {

    /** One change of a shard, or of the root. */
    public sealed interface Step {

        Rule rule();

        /** Returns the id of the shard; 0 for the root. */
        int shard();

        /** Returns the figures that made the rule act, in words without keys; or no words. The job keeps them. */
        default String reason() {
            return "";
        }

        /** Returns what the step does, such as "split shard 2". */
        default String describe() {
            return switch (this) {
                case Move move when move.from == null -> "add a replica of shard " + shard() + " on " + move.to;
                case Move move when move.to == null -> "remove the replica of shard " + shard() + " on " + move.from;
                case Move move -> "move shard " + shard() + " from " + move.from + " to " + move.to;
                case Split _ -> "split shard " + shard();
                case Merge merge -> "merge the shards " + shard() + " and " + merge.source;
                case Lead lead -> "let " + lead.to + " lead " + (shard() == 0 ? "the root" : "shard " + shard());
                case Vote vote -> "make " + vote.node + (vote.votes ? " a voter" : " a learner") + " of the root";
            };
        }
    }

    /** Moves a replica. Without a source it adds one, and without a target it removes one. */
    public record Move(
            Rule rule,
            int shard,
            @Nullable String from,
            @Nullable String to) implements Step {}

    /**
     * Splits a shard, so that the child gets one of so many parts, which has about so many bytes.
     *
     * @param childKeys null if the shard's leader chooses them by their sizes
     */
    public record Split(
            Rule rule,
            int shard,
            int parts,
            long childBytes,
            @Nullable KeyRange childKeys,
            String reason) implements Step {

        /** Creates a split at a known key. */
        Split(Rule rule, int shard, long childBytes, KeyRange childKeys, String reason) {
            this(rule, shard, 2, childBytes, childKeys, reason);
        }
    }

    /** Merges a shard with a neighbour that is no larger. */
    public record Merge(Rule rule, int shard, int source, String reason) implements Step {}

    /** Transfers leadership. */
    public record Lead(Rule rule, int shard, String from, String to, String reason) implements Step {
        public Lead(Rule rule, int shard, String from, String to) {
            this(rule, shard, from, to, "");
        }
    }

    /** Turns a learner of the root into a voter, or a voter into a learner. */
    public record Vote(Rule rule, String node, boolean votes) implements Step {
        @Override
        public int shard() {
            return 0;
        }
    }

    /**
     * Why a rule cannot do its work.
     *
     * @param shard 0 if it concerns no single shard
     * @param text the cause and the remedy, for operators
     */
    public record Obstacle(
            Rule rule, Cause cause, int shard, @Nullable String node, String text) {}

    /** The kinds of obstacles. */
    public enum Cause {
        PAUSED,
        TOO_MANY_SILENT,
        NO_MAJORITY,
        NO_TARGET,
        REPLICA_LIMIT,
        EMPTY_SHARDS,
        NO_ROOM,
        NO_KEY,
        NOT_READY
    }
}
