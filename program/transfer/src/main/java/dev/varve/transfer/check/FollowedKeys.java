package dev.varve.transfer.check;

import static dev.varve.protocol.Finding.Severity.NOTE;
import static dev.varve.protocol.Finding.Severity.WARNING;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.client.CollectionPart;
import dev.varve.client.Keys;
import dev.varve.protocol.Finding;
import dev.varve.sequencer.operations.Database;
import dev.varve.transfer.Wording;
import dev.varve.transfer.follow.TiedMembers;
import dev.varve.transfer.importer.Item;
import dev.varve.transfer.redis.KeyMapping;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Finds the keys that a plain import takes, and at which {@code --follow} can stop. For one thread. */
final class FollowedKeys {

    /** Beyond so many groups of tied members in one key, the counts can be low by one for so many members. */
    private static final int GROUPS_MAX = 100_000;

    /** Counts keys, and remembers the first. */
    private static final class Tally {
        long count;
        String first = "";

        void add(byte[] key) {
            if (count++ == 0) {
                first = Keys.show(key);
            }
        }

        String text() {
            return Wording.count(count, "key") + ", such as " + first;
        }
    }

    /** Whether keys below the prefix of Varve's other databases stop only {@code --follow}. */
    private final boolean reservesPrefix;

    private final Tally reserved = new Tally();
    private final Tally tied = new Tally();
    private final Tally manyTied = new Tally();

    /** The sizes of the groups of tied members in the present key, by a digest of what they share. */
    private final Map<String, Integer> groups = new HashMap<>();

    private int tiedMax;

    FollowedKeys(KeyMapping mapping) {
        this.reservesPrefix = !mapping.allDatabases() && !KeyMapping.isOfOtherDatabase(mapping.prefix());
    }

    void add(Item item) {
        CollectionPart part = item.part();
        if (part == null || part.part() == 0) {
            if (!groups.isEmpty()) {
                groups.clear();
            }
            tiedMax = 0;
            if (reservesPrefix && KeyMapping.isOfOtherDatabase(item.key())) {
                reserved.add(item.key());
            }
        }
        if (part != null && part.type().equals("zset")) {
            part.items().stream()
                    .filter(member -> member.getFirst().length > TiedMembers.ORDERED_BYTES)
                    .forEach(member -> addLong(item.key(), member));
        }
    }

    private void addLong(byte[] key, List<byte[]> member) {
        String shared = new String(member.getFirst(), 0, TiedMembers.ORDERED_BYTES, ISO_8859_1)
                + new String(member.getLast(), ISO_8859_1);
        int size = groups.merge(Wording.digest(shared), 1, Integer::sum);
        if (size > tiedMax) {
            tiedMax = size;
            if (size == 2) {
                tied.add(key);
            } else if (size == TiedMembers.TIED_MAX + 1) {
                manyTied.add(key);
            }
        }
        if (groups.size() > GROUPS_MAX) { // Misra and Gries: large groups survive this.
            groups.replaceAll((_, count) -> count - 1);
            groups.values().removeIf(count -> count == 0);
        }
    }

    List<Finding> findings() {
        List<Finding> findings = new ArrayList<>();
        if (reserved.count > 0) {
            findings.add(new Finding(
                    "reserved-key",
                    WARNING,
                    null,
                    "Varve keeps its other databases below " + Database.PREFIX + ", so --follow stops at "
                            + reserved.text() + ".",
                    "Give these keys other names in Redis, or import below another --prefix."));
        }
        String members = " members with equal scores and the same first " + TiedMembers.ORDERED_BYTES + " bytes in ";
        String remedy = "Stop the programs that send such commands during the move, or import without --follow.";
        if (manyTied.count > 0) {
            findings.add(new Finding(
                    "tied-members",
                    WARNING,
                    null,
                    "Redis has more than " + TiedMembers.TIED_MAX + members + manyTied.text()
                            + ". A pop or a range of ranks that ends among them stops --follow.",
                    remedy));
        } else if (tied.count > 0) {
            findings.add(new Finding(
                    "tied-members",
                    NOTE,
                    null,
                    "Redis has" + members + tied.text()
                            + ". Storing them with SORT BY nosort stops --follow. So does a pop among more than "
                            + TiedMembers.TIED_MAX + " of them.",
                    remedy));
        }
        return findings;
    }
}
