package dev.varve.redis;

import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.users.ReadableRanges;
import dev.varve.storage.KeyRange;
import java.util.List;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Chooses one of the first keys that it visits, each with the same chance. {@code RANDOMKEY} shows it a random
 * {@linkplain KeyStretches stretch} of the database, or all keys if that stretch has become empty.
 */
public final class RandomKey implements KeyView.KeyVisitor {

    /** A stretch has more keys only in a database of several millions. */
    private static final int KEYS_MAX = 10_000;

    /** A transaction or script reads a database of fewer keys as a whole, and so needs no count of its keys. */
    private static final int FEW_KEYS = 256;

    private final RandomGenerator random;
    private final int keysMax;
    private int seen;
    private byte @Nullable [] chosen;

    public RandomKey(RandomGenerator random) {
        this(random, KEYS_MAX);
    }

    private RandomKey(RandomGenerator random, int keysMax) {
        this.random = random;
        this.keysMax = keysMax;
    }

    @Override
    public boolean visit(byte[] key, Supplier<KeyType> type) {
        if (random.nextInt(++seen) == 0) {
            chosen = key;
        }
        return seen < keysMax;
    }

    /** Returns null if no key was visited. */
    public byte @Nullable [] chosen() {
        return chosen;
    }

    /** Returns the parts of some ranges that lie in a stretch. */
    public static List<KeyRange> within(KeyRange stretch, List<KeyRange> ranges) {
        return ranges.stream()
                .map(range -> ReadableRanges.intersection(range, stretch))
                .filter(part -> !part.isEmpty())
                .toList();
    }

    /** Carries out {@code RANDOMKEY} in a transaction or script. */
    static void reply(Call call, ReplyWriter out) {
        KeyView view = call.view();
        List<KeyRange> all = call.database().ranges(new byte[0]);
        RandomKey draw = among(view, all, FEW_KEYS);
        if (draw.seen == FEW_KEYS) {
            KeyRange stretch = call.node().stretches().draw(view.tenant().user(), all, view.random());
            draw = among(view, within(stretch, all), KEYS_MAX);
            if (draw.seen == 0) {
                draw = among(view, all, KEYS_MAX);
            }
        }
        if (draw.chosen == null) {
            out.nil();
        } else {
            out.bulk(call.database().name(draw.chosen));
        }
    }

    private static RandomKey among(KeyView view, List<KeyRange> ranges, int keysMax) {
        RandomKey draw = new RandomKey(view.random(), keysMax);
        view.scanKeys(ranges, draw);
        return draw;
    }
}
