package dev.varve.insight.findings;

import static dev.varve.protocol.Finding.Severity.WARNING;

import dev.varve.http.checks.FindingText;
import dev.varve.protocol.Finding;
import dev.varve.protocol.PrefixMistakes;
import dev.varve.sequencer.users.User;
import java.util.Collection;
import java.util.List;

/** Finds {@link PrefixMistakes} in stored rights. No finding shows a prefix. */
final class PrefixChecks {

    private PrefixChecks() {}

    static List<Finding> ofRights(Collection<User> users) {
        List<String> names = users.stream()
                .filter(user ->
                        user.rights().stream().anyMatch(right -> PrefixMistakes.endsInDatabaseNumber(right.prefix())))
                .map(User::name)
                .toList();
        return names.isEmpty()
                ? List.of()
                : List.of(new Finding(
                        "right-lacks-slash",
                        WARNING,
                        null,
                        FindingText.numbered("User", names) + FindingText.COVERS_FURTHER_DATABASES,
                        "'varve user show' lists the rights. Give the right with a slash after the number by 'varve"
                                + " user grant', and take the other one by 'varve user revoke'."));
    }
}
