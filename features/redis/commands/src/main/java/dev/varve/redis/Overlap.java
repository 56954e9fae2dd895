package dev.varve.redis;

import dev.varve.redis.streams.Entry;
import dev.varve.redis.streams.Group;
import dev.varve.redis.streams.Stream;
import dev.varve.redis.types.Hash;
import dev.varve.redis.types.NamedCollection;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.Rows;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.List;

/**
 * Finds out which members of a lost collection a live one of the same type has. The live {@link Items} are passed in,
 * and looked up in the lost rows.
 *
 * <p>The elements of a list cannot be looked up, so this keeps 64 bits of a digest for each. To bound that memory, a
 * long list takes several rounds, each with all live items. Not thread-safe.
 */
public final class Overlap {

    /** These elements take 12 MiB. */
    private static final int ROUND_ELEMENTS = 1 << 20;

    private final Rows lost;
    private final int roundElements;
    private final MessageDigest sha;

    /** The sorted digests of this round's lost elements. */
    private long[] digests = {};

    /** For the first of equal digests, how many of them the live list has matched. */
    private int[] matched = {};

    /** The suffix of the next round's first element, and the number of elements before it. */
    private byte[] from;

    private long taken;
    private int rounds;
    private long liveItems;
    private long shared;
    private long sharedGroups;
    private boolean differs;

    public Overlap(Rows lost) {
        this(lost, ROUND_ELEMENTS);
    }

    Overlap(Rows lost, int roundElements) {
        this.lost = lost;
        this.roundElements = roundElements;
        this.from = Items.of(lost.type()).from(lost);
        try {
            this.sha = MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java runtime has SHA-256", e);
        }
    }

    /** Begins a round, in which the caller {@linkplain #add adds} all live items. Returns false after the last. */
    public boolean nextRound() {
        if (lost.type() != KeyType.LIST) {
            return rounds++ == 0;
        } else if (taken == lost.count()) {
            return false;
        }
        digests = new long[(int) Math.min(roundElements, lost.count() - taken)];
        matched = new int[digests.length];
        int[] count = {0};
        lost.scan(from, CollectionItems.LIST.to(lost), false, row -> {
            if (count[0] == digests.length) {
                from = row.suffix();
                return false;
            }
            digests[count[0]++] = digest(row.value());
            return true;
        });
        Arrays.sort(digests);
        taken += digests.length;
        liveItems = 0;
        return true;
    }

    private long digest(byte[] element) {
        return ByteBuffer.wrap(sha.digest(element)).getLong();
    }

    public void add(List<List<byte[]>> live) {
        liveItems += live.size();
        for (List<byte[]> item : live) {
            switch (lost.type()) {
                case LIST -> addElement(digest(item.getFirst()));
                case STREAM -> addOfStream(item);
                case HASH -> {
                    byte[] value = new Hash(lost).get(item.getFirst());
                    shared += value == null ? 0 : 1;
                    differs |= value != null && !Arrays.equals(value, item.get(1));
                }
                default -> shared += NamedCollection.of(lost).contains(item.getFirst()) ? 1 : 0;
            }
        }
    }

    private void addElement(long digest) {
        int first = 0;
        for (int end = digests.length; first < end; ) {
            int middle = (first + end) >>> 1;
            if (digests[middle] < digest) {
                first = middle + 1;
            } else {
                end = middle;
            }
        }
        int next = first == digests.length ? first : first + matched[first];
        if (next < digests.length && digests[next] == digest) {
            matched[first]++;
            shared++;
        }
    }

    private void addOfStream(List<byte[]> words) {
        Arguments item = new Arguments(words.toArray(byte[][]::new));
        if (item.is(0, "ENTRY")) {
            Entry entry = new Stream(lost).entry(StreamArguments.id(item, 1));
            shared += entry == null ? 0 : 1;
            differs |= entry != null && !Arrays.equals(entry.value(), Entry.encode(words.subList(2, words.size())));
        } else if (item.is(0, "GROUP") && Group.find(new Stream(lost), item.bytes(1)) != null) {
            sharedGroups++;
        }
    }

    /** Returns whether the live collection lacks a lost member, element, entry or group. */
    public boolean lacks() {
        long size = Items.of(lost.type()).size(lost);
        return shared < size
                || liveItems < size // Each round matches equal elements again.
                || (lost.type() == KeyType.STREAM && sharedGroups < new Stream(lost).groupCount());
    }

    /** Returns whether the live collection has a lost member, element or entry. */
    public boolean shares() {
        return shared > 0;
    }

    /** Returns whether a stream has a lost group. */
    public boolean sharesGroups() {
        return sharedGroups > 0;
    }

    /** Returns whether a lost field of a hash, or a lost id of a stream, has other content now. */
    public boolean differs() {
        return differs;
    }
}
