package dev.varve.service.admin;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.members.ClusterView;
import dev.varve.replication.members.ClusterView.MemberView;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class QuestionsTest {

    private static MemberView member(String name, @Nullable String http, boolean voter, boolean reachable) {
        return new MemberView(name, http, voter, false, reachable, "follower", 0, 0, 0, "", "", null, List.of());
    }

    @Test
    void eachMemberWithoutAnAnswerIsNamedWithTheReason() {
        List<MemberView> members = List.of(
                member("self", "h:1", true, true),
                member("answers", "h:2", true, true),
                member("old", "h:3", true, true),
                member("starting", null, true, true),
                member("late", "h:4", true, true),
                member("never-heard", null, false, false),
                member("joining", "h:5", false, true));
        ClusterView view = new ClusterView("c", "self", null, 1, 0, members, List.of(), ClusterView.CatchUp.NONE);

        Questions.Answers answers =
                Questions.sort(Map.of("answers", new byte[1], "old", new byte[0], "starting", new byte[0]), view);

        assertThat(answers.byNode()).containsOnlyKeys("answers");
        assertThat(answers.missing())
                .map(missing -> missing.node() + " " + missing.reason())
                .containsExactly("old older", "starting silent", "late silent", "never-heard silent");
    }
}
