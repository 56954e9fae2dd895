package dev.varve.sharding.replicas;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sharding.replicas.VoterChange.Step;
import dev.varve.storage.format.RaftConfiguration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class VoterChangeTest {

    private static final Set<String> ABC = Set.of("a:1", "b:1", "c:1");
    private static final Set<String> ABD = Set.of("a:1", "b:1", "d:1");

    private static RaftConfiguration group(Set<String> voters, String... learners) {
        return new RaftConfiguration(List.copyOf(voters), List.of(), List.of(learners), List.of());
    }

    @Test
    void aSwapIsOneChangeAndMayBeRepeated() {
        assertThat(VoterChange.next(group(ABC), "a:1", ABC, ABD)).isEqualTo(new Step.Change(ABD, true));
        assertThat(VoterChange.next(group(ABD), "a:1", ABC, ABD)).isEqualTo(new Step.Change(ABD, true));
    }

    @Test
    void anOrderForOtherVotersIsRefused() {
        Set<String> moved = Set.of("a:1", "b:1", "c:2");

        assertThat(VoterChange.next(group(moved), "a:1", ABC, ABD)).isInstanceOf(Step.Refuse.class);
        assertThat(VoterChange.next(group(Set.of("a:1", "b:1", "c:1", "d:1")), "a:1", ABC, ABD))
                .isInstanceOf(Step.Refuse.class);
    }

    @Test
    void votersAreMembersOfDifferentNodes() {
        for (Set<String> wanted : List.of(Set.<String>of(), Set.of("a:1", "b"), Set.of("a:1", "b:1", "b:2"))) {
            assertThat(VoterChange.next(group(ABC), "a:1", ABC, wanted)).isInstanceOf(Step.Refuse.class);
        }
    }

    @Test
    void aLeaderThatLeavesHandsOverToAVoterThatStays() {
        assertThat(VoterChange.next(group(ABC), "c:1", ABC, ABD)).isEqualTo(new Step.HandOver(Set.of("a:1", "b:1")));
    }

    @Test
    void ifNoVoterStaysTheNewOnesAreAddedFirst() {
        Set<String> from = Set.of("a:1");
        Set<String> to = Set.of("b:1");
        Set<String> both = Set.of("a:1", "b:1");

        assertThat(VoterChange.next(group(from), "a:1", from, to)).isEqualTo(new Step.Change(both, false));
        assertThat(VoterChange.next(group(both), "a:1", from, to)).isEqualTo(new Step.HandOver(to));
        assertThat(VoterChange.next(group(both), "b:1", from, to)).isEqualTo(new Step.Change(to, true));
    }

    @Test
    void aLearnerIsRemovedBeforeItVotes() {
        assertThat(VoterChange.next(group(ABC, "d:1"), "a:1", ABC, ABD)).isEqualTo(new Step.Change(ABC, false));
        assertThat(VoterChange.next(group(ABC, "d:1"), "a:1", ABC, ABC)).isEqualTo(new Step.Change(ABC, true));
    }
}
