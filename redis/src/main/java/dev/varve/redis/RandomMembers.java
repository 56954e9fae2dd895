package dev.varve.redis;

import dev.varve.commands.operations.KeyType;
import dev.varve.commands.operations.KeyView;
import dev.varve.commands.operations.Rows;
import dev.varve.commands.operations.Rows.Row;
import dev.varve.redis.types.NamedCollection;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;

/**
 * Draws members of a hash, set or sorted set. A draw takes one of the first few members after a random checksum, which
 * is nearly uniform. If the draws would read as many rows as there are, one pass draws exactly uniformly.
 */
final class RandomMembers {

    /** A draw chooses among so many neighbours, which evens out the gaps between checksums. */
    private static final int NEIGHBOURS = 8;

    /** What an empty name takes in a reply. */
    private static final int REPLY_BYTES_MIN = 6;

    private final KeyView view;
    private final RandomGenerator random;
    private final NamedCollection members;

    RandomMembers(KeyView view, NamedCollection members) {
        this.view = view;
        this.random = view.random();
        this.members = members;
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
        } else if (prefersOnePass(count)) {
            return sample(count);
        }
        List<Row> drawn = new ArrayList<>();
        Set<String> seen = new HashSet<>();
        for (long draws = 0; drawn.size() < count; draws++) {
            if (draws > 4 * count + NEIGHBOURS) { // Names with equal checksums hide each other from draws.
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
        List<Row> all = prefersOnePass(count) ? sample(members.size()) : List.of();
        for (long i = 0; i < count; i++) {
            view.spend(1);
            drawn.accept(all.isEmpty() ? draw() : all.get(random.nextInt(all.size())));
        }
    }

    private boolean prefersOnePass(long count) {
        return members.isSmall() || count >= members.size() / (2 * NEIGHBOURS);
    }

    private Row draw() {
        int[] skipped = {random.nextInt(NEIGHBOURS)};
        List<Row> found = new ArrayList<>(1);
        members.visitFrom(random.nextInt(), row -> skipped[0]-- > 0 || !found.add(members.row(row.suffix())));
        return found.getFirst();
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
