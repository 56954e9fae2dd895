package dev.varve.sharding.balance;

import dev.varve.sharding.balance.ClusterPicture.Root;
import dev.varve.sharding.balance.Plan.Cause;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The rules for the voters of the root. A vote moves in two steps: one rule makes the voter a learner, and {@code
 * count} then promotes another learner. So no state is kept between them.
 */
final class RootVotes {

    private static final int VOTERS = 5;
    private static final int VOTERS_MIN = 3;
    private static final int ZONES_MIN = 3;

    private final Draft draft;
    private final Root root;
    private final List<Host> voters;

    private RootVotes(Draft draft) {
        this.draft = draft;
        this.root = draft.picture.root();
        this.voters = draft.hosts(root.voters());
    }

    /** Adds at most one step. */
    static void plan(Draft draft) {
        Plan.Step step = draft.picture.root().changing() ? null : new RootVotes(draft).next();
        if (step != null) {
            draft.add(step);
        }
    }

    private Plan.@Nullable Step next() {
        Host learner = draft.usable.stream()
                .filter(host -> isCurrent(host) && !voters.contains(host))
                .min(Comparator.comparingInt(host -> host.neighbours(voters, null)))
                .orElse(null);
        if (learner != null && voters.size() < VOTERS) {
            return new Plan.Vote(Rule.COUNT, learner.name, true);
        }
        for (Host voter : voters) {
            if (voter.lost && !draft.hasTooManySilent() && mayLose(voter)) {
                return new Plan.Vote(Rule.REPLACE, voter.name, false);
            }
        }
        for (Host voter : voters) {
            Plan.Step step = voter.draining ? drain(voter) : null;
            if (step != null) {
                return step;
            }
        }
        for (Host voter : voters) {
            if (voters.stream().allMatch(this::isCurrent)
                    && !voter.name.equals(root.leader())
                    && crowdsZone(voter, learner)) {
                return new Plan.Vote(Rule.ZONES, voter.name, false);
            }
        }
        return null;
    }

    /** Surplus voters stay, unless the loss of their zone would halt the root and three zones can prevent that. */
    private boolean crowdsZone(Host voter, @Nullable Host learner) {
        int neighbours = voter.neighbours(voters, voter);
        if (voters.size() > VOTERS) {
            return 2 * (neighbours + 1) >= voters.size()
                    && draft.usable.stream().map(host -> host.zone).distinct().count() >= ZONES_MIN;
        }
        return learner != null && voters.size() == VOTERS && learner.neighbours(voters, voter) < neighbours;
    }

    private Plan.@Nullable Step drain(Host voter) {
        if (voter.name.equals(root.leader())) {
            Host heir = voters.stream()
                    .filter(host -> host.isUsable() && isCurrent(host))
                    .findFirst()
                    .orElse(null);
            if (heir != null) {
                return new Plan.Lead(Rule.DRAIN, 0, voter.name, heir.name);
            }
        } else if (mayLose(voter)) {
            return new Plan.Vote(Rule.DRAIN, voter.name, false);
        }
        if (voters.size() <= VOTERS_MIN || voters.stream().anyMatch(host -> !host.answers)) {
            draft.obstacle(
                    Rule.DRAIN,
                    Cause.NO_TARGET,
                    0,
                    voter,
                    () -> "The root needs the vote of '" + voter.name + "', since too few other voters answer."
                            + " Start the silent nodes, promote a learner, or add a node.");
        }
        return null;
    }

    /** A silent voter can go if most others run. A running one goes only if all others run. */
    private boolean mayLose(Host voter) {
        int others = voters.size() - 1;
        long current = voters.stream()
                .filter(host -> !host.equals(voter) && isCurrent(host))
                .count();
        return others >= VOTERS_MIN && (voter.answers ? current == others : current > others / 2);
    }

    private boolean isCurrent(Host host) {
        return host.answers && root.current().contains(host.name);
    }
}
