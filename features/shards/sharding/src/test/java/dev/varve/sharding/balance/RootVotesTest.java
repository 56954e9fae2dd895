package dev.varve.sharding.balance;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sharding.balance.ClusterPicture.Capacity;
import dev.varve.sharding.balance.ClusterPicture.Node;
import dev.varve.sharding.balance.ClusterPicture.Root;
import dev.varve.sharding.catalogue.Catalogue.Balancing;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class RootVotesTest {

    /** Returns the voters when the balancer rests. The letter of a node is its zone, and the first one leads. */
    private static List<String> atRest(String... first) {
        List<String> voters = new ArrayList<>(List.of(first));
        List<Node> nodes = voters.stream()
                .map(name -> new Node(name, name.substring(0, 1), null, false, 0, Capacity.UNKNOWN))
                .toList();
        for (int round = 0; round < first.length; round++) {
            Root root = new Root(first[0], List.copyOf(voters), Set.of(first), false);
            for (Plan.Step step : Balancer.plan(
                            new ClusterPicture(Balancing.DEFAULT, 3, nodes, root, List.of()), Trends.NONE)
                    .steps()) {
                Plan.Vote vote = (Plan.Vote) step;
                var _ = vote.votes() ? voters.add(vote.node()) : voters.remove(vote.node());
            }
        }
        return voters;
    }

    @Test
    void aZoneWithHalfOfMoreThanFiveVotesGivesSomeUp() {
        assertThat(atRest("a1", "a2", "a3", "a4", "b1", "b2", "c1")).containsExactly("a1", "a4", "b1", "b2", "c1");
    }

    @Test
    void moreThanFiveVotersStayIfNoZoneHasHalfOrNoChangeHelps() {
        assertThat(atRest("a1", "a2", "a3", "b1", "b2", "c1", "c2")).hasSize(7);
        assertThat(atRest("a1", "a2", "a3", "a4", "b1", "b2", "b3")).hasSize(7);
    }
}
