package dev.varve.server.findings;

import static dev.varve.protocol.Finding.Severity.WARNING;

import dev.varve.commands.users.User;
import dev.varve.protocol.Finding;
import dev.varve.protocol.PrefixMistakes;
import dev.varve.service.quotas.QuotaUse;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.function.Predicate;

/** Finds {@link PrefixMistakes} in stored quotas and rights. No finding shows a prefix. */
final class PrefixChecks {

    private static final String COVERS_MORE =
            ": A prefix ends within the number of a Redis database, so it may cover further databases.";

    private PrefixChecks() {}

    static List<Finding> ofQuotas(List<QuotaUse> uses) {
        List<Finding> found = new ArrayList<>();
        List<Integer> cut =
                ids(uses, use -> PrefixMistakes.endsInDatabaseNumber(use.quota().prefix()));
        if (!cut.isEmpty()) {
            found.add(new Finding(
                    "quota-lacks-slash",
                    WARNING,
                    null,
                    Words.numbered("Quota", cut) + COVERS_MORE,
                    "'varve quota list' shows the prefix. Remove the quota with 'varve quota remove', and set it again"
                            + " with a slash after the number."));
        }
        List<Integer> idle = ids(
                uses,
                use -> use.isCounted()
                        && use.keys() == 0
                        && PrefixMistakes.hint(use.quota().prefix()) != null);
        if (!idle.isEmpty()) {
            found.add(new Finding(
                    "quota-covers-nothing",
                    WARNING,
                    null,
                    Words.numbered("Quota", idle) + ": No key has the prefix. A prefix is no pattern, and Redis"
                            + " database 0 has none.",
                    "'varve quota list' shows the prefix. Remove the quota with 'varve quota remove', and set it for"
                            + " the first bytes of the keys."));
        }
        return found;
    }

    private static List<Integer> ids(List<QuotaUse> uses, Predicate<QuotaUse> test) {
        return uses.stream().filter(test).map(use -> use.quota().id()).toList();
    }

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
                        Words.numbered("User", names) + COVERS_MORE,
                        "'varve user show' lists the rights. Give the right with a slash after the number by 'varve"
                                + " user grant', and take the other one by 'varve user revoke'."));
    }
}
