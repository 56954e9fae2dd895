package dev.varve.redis;

import dev.varve.redis.types.NamedCollection;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.Rows.Row;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/**
 * Draws members of a hash, set or sorted set, each with the same chance. It takes the cheapest of three ways:
 *
 * <ul>
 * <li><b>One pass</b>, if the draws would read about as many rows as there are.
 * <li><b>A random rank</b>, in a collection whose members are quickly counted.
 * <li><b>A random slot in a random window of checksums</b>, until a slot has a member. Each member lies in equally many
 * windows, and has one slot in each. So this is fair as long as no window has more members than slots.
 * </ul>
 */
final class RandomMembers {

    /** The first rank reads the members before it. So a larger collection is drawn from by windows. */
    private static final int RANKED_MEMBERS_MAX = 10_000;

    /** A window has so many members on average. */
    private static final int WINDOW_MEMBERS = 8;

    /** Among random checksums, one window in 30 billion has more members. */
    private static final int WINDOW_SLOTS = 32;

    /** Ranks take over after so many empty slots. That takes crowded checksums, or 10^16 draws. */
    private static final int WINDOWS_MAX = 128;

    /** A draw takes about as long as one pass needs for so many rows. */
    private static final int DRAW_ROWS = 64;

    /** With repetition, one pass keeps all members in memory. It may keep so many for each draw. */
    private static final int KEPT_ROWS = 16;

    /** What an empty name takes in a reply. */
    private static final int REPLY_BYTES_MIN = 6;

    private final KeyView view;
    private final RandomGenerator random;
    private final NamedCollection members;
    private boolean usesRanks;

    RandomMembers(KeyView view, NamedCollection members) {
        this.view = view;
        this.random = view.random();
        this.members = members;
        this.usesRanks = members.size() <= RANKED_MEMBERS_MAX;
    }

    /**
     * Carries out {@code HRANDFIELD}, {@code SRANDMEMBER} or {@code ZRANDMEMBER}.
     *
     * @param option asks for values
     * @param value writes the value of a member
     */
    static void reply(Call call, ReplyWriter out, KeyType type, String option, Consumer<Row> value) {
        long count = call.size() > 2 ? Counts.signed(call, 2) : 1;
        boolean withValues = call.size() > 3;
        if (call.size() > 4 || (withValues && !call.is(3, option))) {
            throw CommandException.syntax();
        } else if (withValues && Math.abs(count) > Long.MAX_VALUE / 2) {
            throw new CommandException("ERR value is out of range");
        }
        Rows rows = call.rows(1, type);
        if (rows == null) {
            if (call.size() > 2) {
                out.array(0);
            } else {
                out.nil();
            }
            return;
        }
        NamedCollection members = NamedCollection.of(rows);
        if (count < 0) { // Refuses a reply that cannot fit before it is built.
            long leastBytes = (long) REPLY_BYTES_MIN * Pairs.length(-count);
            call.view().hold(leastBytes);
            call.view().hold(-leastBytes);
        }
        if (call.size() > 2) {
            Pairs.begin(out, count < 0 ? -count : Math.min(count, members.size()), withValues);
        }
        Consumer<Row> writer = row -> {
            Pairs.name(out, members.name(row), withValues);
            if (withValues) {
                value.accept(row);
            }
        };
        RandomMembers random = new RandomMembers(call.view(), members);
        if (count < 0) {
            random.repeated(-count, writer);
        } else {
            random.distinct(count).forEach(writer);
        }
    }

    /** Returns so many different members, or all if there are fewer. */
    List<Row> distinct(long count) {
        if (count == 0) {
            return List.of();
        } else if (prefersOnePass(count, DRAW_ROWS)) {
            return sample(count);
        }
        List<Row> drawn = new ArrayList<>();
        Set<String> seen = new HashSet<>();
        for (long draws = 0; drawn.size() < count; draws++) {
            if (draws > 4 * count + WINDOW_SLOTS) { // Names with equal checksums hide each other in windows.
                return sample(count);
            }
            Row row = draw();
            if (seen.add(new String(row.suffix(), StandardCharsets.ISO_8859_1))) {
                view.hold(row.suffix().length);
                drawn.add(kept(row));
            }
        }
        return drawn;
    }

    /** Draws so many times. A member may be drawn again. */
    private void repeated(long count, Consumer<Row> drawn) {
        List<Row> all = prefersOnePass(count, KEPT_ROWS) ? sample(members.size()) : List.of();
        for (long i = 0; i < count; i++) {
            view.spend(1);
            drawn.accept(all.isEmpty() ? draw() : all.get(random.nextInt(all.size())));
        }
    }

    private boolean prefersOnePass(long count, int rowsOfDraw) {
        return members.isSmall() || count >= members.size() / rowsOfDraw;
    }

    private Row draw() {
        long checksums = Math.ceilDiv(WINDOW_MEMBERS * NamedCollection.CHECKSUMS, members.size());
        for (int windows = 0; !usesRanks; usesRanks = ++windows == WINDOWS_MAX) {
            long first = random.nextLong(NamedCollection.CHECKSUMS);
            byte[] suffix = members.suffixIn(first, checksums, random.nextInt(WINDOW_SLOTS));
            if (suffix != null) {
                return members.row(suffix);
            }
        }
        return members.row(members.suffixAtRandom(random));
    }

    /** Takes each member with the chance that is still needed (Knuth's algorithm S). */
    private List<Row> sample(long count) {
        List<Row> drawn = new ArrayList<>();
        long[] unseen = {members.size()};
        members.forEach(row -> {
            if (random.nextLong(unseen[0]--) < count - drawn.size()) {
                drawn.add(kept(row));
            }
            return drawn.size() < count;
        });
        if (count < members.size()) {
            Collections.shuffle(drawn, random);
        }
        return drawn;
    }

    private Row kept(Row row) {
        return members.row(Costs.keep(view, row.suffix()));
    }
}
