package dev.varve.cli.backup;

import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.restore.RestoredKey;
import dev.varve.cli.backup.KeyReturn.Outcome;
import dev.varve.cli.backup.MergeJournal.Position;
import dev.varve.client.CollectionPart;
import dev.varve.client.ConditionFailedException;
import dev.varve.client.Keys;
import dev.varve.client.RangeQuery;
import dev.varve.client.RefusedException;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ErrorCode;
import dev.varve.redis.MergeReader;
import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.failures.FailureReason;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Rows;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;

/**
 * Merges restored collections into those of a running cluster. No write has a condition on a live collection, so its
 * clients cannot hold up the merge. The {@link MergeJournal} keeps items from being merged twice.
 *
 * <p>Hashes come first, and the other types in a second pass. A queue often holds the names of hashes, which its
 * consumers expect to find.
 */
final class KeyMerge {

    private static final int PASSES = 2;

    /** The merge of a large collection reports its progress after so many items. */
    private static final int NOTED_ITEMS = 200_000;

    private final KeyReturn.Rules rules;
    private final LostKeys lost;
    private final LiveKeys live;
    private final MergeJournal journal;
    private final KeyReturn.Listener listener;
    private final ProgressListener progress;

    private int pass;

    /** The keys that the journal has reported, and that the passes have yet to meet. */
    private long reportedCount;

    KeyMerge(
            VarveClient client,
            KeyReturn.Rules rules,
            LostKeys lost,
            MergeJournal journal,
            KeyReturn.Listener listener,
            ProgressListener progress) {
        this.rules = rules;
        this.lost = lost;
        this.live = new LiveKeys(client);
        this.journal = journal;
        this.listener = listener;
        this.progress = progress;
    }

    private static boolean has(RefusedException refusal, ErrorCode code) {
        return refusal.code().equals(code.code());
    }

    void run() throws IOException {
        reportedCount = journal.reportLeft(listener);
        for (pass = 0; pass < PASSES; pass++) {
            lost.rewind();
            for (List<RestoredKey> chunk = lost.nextChunk(this::isInPass);
                    !chunk.isEmpty();
                    chunk = lost.nextChunk(this::isInPass)) {
                mergeChunk(chunk);
                progress.advance(chunk.size());
            }
        }
        if (rules.write()) {
            journal.finish();
        }
    }

    private boolean isInPass(RestoredKey key) {
        Head head = key.head();
        return head != null
                && key.isCollection()
                && (head.type() == KeyType.HASH) == (pass == 0)
                && !MergeJournal.isJournal(key.key());
    }

    /** Handles the keys strictly in their order, since the journal has only one position. */
    private void mergeChunk(List<RestoredKey> chunk) throws IOException {
        Set<byte[]> absent = new TreeSet<>(Arrays::compareUnsigned);
        chunk.forEach(key -> absent.add(key.key()));
        byte[] last = chunk.getLast().key();
        live.read(RangeQuery.between(chunk.getFirst().key(), last).withKeysOnly(), last, it -> absent.remove(it.key()));

        List<RestoredKey> together = new ArrayList<>();
        for (RestoredKey key : chunk) {
            long merged = journal.earlierItems(pass, key.key());
            boolean isAbsent = absent.contains(key.key());
            if (merged == Position.ALL_ITEMS) {
                if (reportedCount-- <= 0) {
                    listener.found(key.key(), Outcome.EARLIER);
                }
            } else if (lost.isExpired(key)) {
                listener.found(key.key(), Outcome.EXPIRED);
            } else if (rules.write() && isAbsent && merged == 0 && LostKeys.isSmall(key)) {
                together.add(key);
            } else {
                create(together);
                together.clear();
                mergeKey(key, isAbsent ? MemberComparison.ABSENT : MemberComparison.of(live, lost, key), merged);
            }
        }
        create(together);
    }

    /** Puts back small collections that were absent. Halves the batch until it finds a key that exists by now. */
    private void create(List<RestoredKey> keys) throws IOException {
        if (keys.isEmpty()) {
            return;
        }
        Pause.checkInterrupt();
        try {
            journal.write(after(keys.getLast()), batch -> {
                for (RestoredKey key : keys) {
                    batch.ifAbsent(key.key()).put(new CollectionReturn(lost, key).whole(lost.ttl(key)));
                }
            });
        } catch (RefusedException e) {
            if (!(e instanceof ConditionFailedException) && !KeyReturn.exceedsLimit(e)) {
                throw e;
            } else if (keys.size() == 1) {
                mergeKey(keys.getFirst(), MemberComparison.of(live, lost, keys.getFirst()), 0);
            } else {
                create(keys.subList(0, keys.size() / 2));
                create(keys.subList(keys.size() / 2, keys.size()));
            }
            return;
        }
        for (RestoredKey key : keys) {
            listener.found(key.key(), Outcome.MISSING);
        }
    }

    private Position after(RestoredKey key) {
        return new Position(pass, key.key(), Position.ALL_ITEMS);
    }

    /** @param merged how many items an earlier command has merged. They are no clash */
    private void mergeKey(RestoredKey key, MemberComparison found, long merged) throws IOException {
        Outcome outcome;
        if (merged == 0 && found.clashes()) {
            outcome = Outcome.CLASHING;
        } else if (merged == 0 && !found.lacks()) {
            outcome = found.same() ? Outcome.SAME : Outcome.DIFFERENT;
        } else {
            outcome = rules.write() ? new Parts(key, merged).send() : Outcome.MERGED;
            if (outcome == Outcome.MERGED && found.sharesGroups()) {
                progress.note("The stream " + Keys.show(key.key()) + " has its group again. Lost entries that the group"
                        + " has passed become pending for the consumer varve-undo. Take them with XAUTOCLAIM.");
            }
            if (outcome == Outcome.MERGED && found.hides()) {
                outcome = Outcome.LACKING;
            } else if (outcome == Outcome.MERGED && merged == 0 && !found.exists()) {
                outcome = Outcome.MISSING;
            }
        }
        if (outcome.isFailure() && rules.write()) {
            journal.noteLeft(after(key), outcome);
        }
        listener.found(key.key(), outcome);
    }

    /** Sends the items of one collection. */
    private final class Parts {

        private final RestoredKey key;
        private final String type;
        private final MergeReader reader;

        /** The number of items that the cluster has taken. */
        private long merged;

        Parts(RestoredKey key, long merged) {
            Rows rows = lost.rows(key);
            this.key = key;
            this.type = rows.type().text();
            this.reader = new MergeReader(key.key(), rows);
            this.merged = merged;
        }

        Outcome send() throws IOException {
            try {
                long read = 0;
                for (List<List<byte[]>> items = reader.next(); !items.isEmpty(); items = reader.next()) {
                    Pause.checkInterrupt();
                    long before = read;
                    read += items.size();
                    if (read > merged) {
                        send(items.subList((int) (merged - before), items.size()));
                    }
                    if (read / NOTED_ITEMS > before / NOTED_ITEMS) {
                        progress.note(
                                String.format(Locale.ROOT, "%,d items of %s are merged.", read, Keys.show(key.key())));
                    }
                }
                return Outcome.MERGED;
            } catch (RefusedException e) {
                return outcomeOf(e);
            }
        }

        /** Halves a part that exceeds the cluster's limit for a write. */
        private void send(List<List<byte[]>> items) {
            CollectionPart part = new CollectionPart(key.key(), type, merged, reader.part(items), lost.ttl(key));
            try {
                journal.write(new Position(pass, key.key(), merged + items.size()), batch -> batch.merge(part));
                merged += items.size();
            } catch (RefusedException e) {
                if (!KeyReturn.exceedsLimit(e) || items.size() < 2) {
                    throw e;
                }
                send(items.subList(0, items.size() / 2));
                send(items.subList(items.size() / 2, items.size()));
            }
        }

        private Outcome outcomeOf(RefusedException refusal) {
            boolean isInvalid = has(refusal, ErrorCode.INVALID_ARGUMENT);
            boolean hasOtherValue = FailureReason.ofCode(refusal.reason()) == FailureReason.FIELD_DIFFERS;
            if (hasOtherValue || has(refusal, ErrorCode.WRONG_TYPE)) {
                return Outcome.CLASHING; // A client has written the key since the comparison.
            } else if (!isInvalid && !KeyReturn.exceedsLimit(refusal)) {
                throw refusal;
            }
            progress.note("The key " + Keys.show(key.key()) + " is refused: " + refusal.getMessage());
            return Outcome.REFUSED;
        }
    }
}
