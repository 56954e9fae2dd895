package dev.varve.cli.backup;

import dev.varve.backup.restore.RestoredKey;
import dev.varve.cli.backup.LiveKeys.Present;
import dev.varve.redis.Overlap;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Rows;
import java.io.IOException;

/**
 * How the members of a lost collection relate to the live key.
 *
 * @param exists whether there is a live key
 * @param same whether the two are equal
 * @param lacks whether the live key lacks lost members
 * @param clashes whether a merge could mix two things, or double elements
 * @param hides whether a stream has other entries under lost ids
 * @param sharesGroups whether a stream has a group that the lost one had
 */
record MemberComparison(
        boolean exists, boolean same, boolean lacks, boolean clashes, boolean hides, boolean sharesGroups) {

    static final MemberComparison ABSENT = new MemberComparison(false, false, true, false, false, false);

    private static final MemberComparison OTHER_TYPE = new MemberComparison(true, false, true, true, false, false);

    /** Compares with a snapshot of the live key, so its clients need not stand still. */
    static MemberComparison of(LiveKeys live, LostKeys lost, RestoredKey key) throws IOException {
        return LiveKeys.repeated(() -> compare(live, lost, key));
    }

    private static MemberComparison compare(LiveKeys live, LostKeys lost, RestoredKey key) throws IOException {
        Rows rows = lost.rows(key);
        KeyType type = rows.type();
        Overlap overlap = new Overlap(rows);
        String digest = "";
        while (overlap.nextRound()) {
            Present present = live.read(key.key(), part -> {
                if (part.type().equals(type.text())) {
                    overlap.add(part.items());
                }
            });
            if (present == null) {
                return ABSENT;
            }
            digest = present.checksum();
            if (!ItemsDigest.isOfType(digest, type.text())) {
                return OTHER_TYPE;
            }
        }
        boolean same = !overlap.lacks() && digest.equals(new CollectionReturn(lost, key).digest());
        boolean hides = type == KeyType.STREAM && overlap.differs();
        boolean clashes = type == KeyType.LIST ? overlap.shares() : type == KeyType.HASH && overlap.differs();
        return new MemberComparison(
                true, same, overlap.lacks() || hides, clashes && !same, hides, overlap.sharesGroups());
    }
}
