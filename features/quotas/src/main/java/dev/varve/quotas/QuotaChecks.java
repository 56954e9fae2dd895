package dev.varve.quotas;

import static dev.varve.protocol.Finding.Severity.ERROR;
import static dev.varve.protocol.Finding.Severity.WARNING;

import dev.varve.http.checks.FindingText;
import dev.varve.protocol.Finding;
import dev.varve.protocol.PrefixMistakes;
import dev.varve.storage.io.ByteSizes;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Checks the use of the quotas. A finding names their ids, since a prefix is not for every reader. */
public final class QuotaChecks {

    private static final String SPACE_REMEDY =
            "'varve quota list' shows the prefixes. Delete keys there, or raise the limit with 'varve quota set'.";

    private QuotaChecks() {}

    /**
     * Returns the findings about all quotas.
     *
     * @param trouble why the node cannot read the quotas, or null
     */
    public static List<Finding> check(List<QuotaUse> uses, @Nullable String trouble, String node) {
        List<Finding> found = new ArrayList<>();
        if (trouble != null) {
            found.add(new Finding(
                    "quotas-unreadable",
                    ERROR,
                    node,
                    "On " + node + " " + FindingText.stopped(trouble),
                    "Run 'varve scrub' on that node, and see docs/manual/troubles.md#files-are-damaged."));
        }
        add(found, "quota-full", uses, use -> share(use) >= 1, "Writes are refused", SPACE_REMEDY);
        add(
                found,
                "quota-nearly-full",
                uses,
                use -> share(use) >= 0.9 && share(use) < 1,
                "Less than a tenth of the space is left",
                SPACE_REMEDY);
        add(
                found,
                "eviction-behind",
                uses,
                use -> share(use) < 1 && use.bytes() >= use.quota().waitBytes(),
                "Eviction is behind, so writers wait",
                "This ends by itself after a limit was lowered. Otherwise write less, and see the log of the leader.");
        add(
                found,
                "quota-uncounted",
                uses,
                QuotaUse::isOverdue,
                "A part of the keys is not being counted, and the limit may not hold",
                "Look for a shard without a leader, or for damage. The log of the leader names the cause.");
        found.addAll(prefixes(uses));
        return found;
    }

    /** Finds {@link PrefixMistakes}. */
    private static List<Finding> prefixes(List<QuotaUse> uses) {
        List<Finding> found = new ArrayList<>();
        List<Integer> cut =
                ids(uses, use -> PrefixMistakes.endsInDatabaseNumber(use.quota().prefix()));
        if (!cut.isEmpty()) {
            found.add(new Finding(
                    "quota-lacks-slash",
                    WARNING,
                    null,
                    FindingText.numbered("Quota", cut) + FindingText.COVERS_FURTHER_DATABASES,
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
                    FindingText.numbered("Quota", idle) + ": No key has the prefix. A prefix is no pattern, and Redis"
                            + " database 0 has none.",
                    "'varve quota list' shows the prefix. Remove the quota with 'varve quota remove', and set it for"
                            + " the first bytes of the keys."));
        }
        return found;
    }

    private static List<Integer> ids(List<QuotaUse> uses, Predicate<QuotaUse> test) {
        return uses.stream().filter(test).map(use -> use.quota().id()).toList();
    }

    /** Returns the part of the limit that no eviction can free. */
    private static double share(QuotaUse use) {
        return (double) use.keptBytes() / (double) use.quota().maxBytes();
    }

    private static String lasting(QuotaUse use) {
        return use.quota().evictsOnlyExpiring()
                ? ", and " + ByteSizes.show(use.lastingBytes()) + " of that has no deadline"
                : "";
    }

    private static void add(
            List<Finding> found,
            String id,
            List<QuotaUse> uses,
            Predicate<QuotaUse> test,
            String state,
            String remedy) {
        List<QuotaUse> concerned = uses.stream().filter(test).toList();
        if (!concerned.isEmpty()) {
            QuotaUse first = concerned.getFirst();
            String names = FindingText.numbered(
                    "Quota", concerned.stream().map(use -> use.quota().id()).toList());
            String figures = concerned.size() > 1
                    ? ""
                    : " has " + ByteSizes.show(first.bytes()) + " of "
                            + ByteSizes.show(first.quota().maxBytes()) + lasting(first);
            found.add(new Finding(id, WARNING, null, names + figures + ": " + state + ".", remedy));
        }
    }
}
