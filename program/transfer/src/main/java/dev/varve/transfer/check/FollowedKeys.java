package dev.varve.transfer.check;

import static dev.varve.protocol.Finding.Severity.WARNING;

import dev.varve.client.CollectionPart;
import dev.varve.client.Keys;
import dev.varve.protocol.Finding;
import dev.varve.sequencer.operations.Database;
import dev.varve.transfer.Wording;
import dev.varve.transfer.importer.Item;
import dev.varve.transfer.redis.KeyMapping;
import java.util.ArrayList;
import java.util.List;

/** Finds the keys that a plain import takes, and at which {@code --follow} can stop. For one thread. */
final class FollowedKeys {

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

    FollowedKeys(KeyMapping mapping) {
        this.reservesPrefix = !mapping.allDatabases() && !KeyMapping.isOfOtherDatabase(mapping.prefix());
    }

    void add(Item item) {
        CollectionPart part = item.part();
        boolean beginsKey = part == null || part.part() == 0;
        if (beginsKey && reservesPrefix && KeyMapping.isOfOtherDatabase(item.key())) {
            reserved.add(item.key());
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
        return findings;
    }
}
