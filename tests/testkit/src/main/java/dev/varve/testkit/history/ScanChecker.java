package dev.varve.testkit.history;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * Checks that {@linkplain SetCommand commands} that scan and count keys are strictly serializable. A count does not
 * name the writes that it has seen, so this checker searches for an order, unlike the {@link SerializabilityChecker}.
 *
 * <p>The search needs short histories. So the clients work in <em>rounds</em>, each of which ends with a listing of all
 * keys. A round deletes only keys that the listing before it has shown. A command with an unknown outcome may take
 * effect in any later round. For one thread.
 */
public final class ScanChecker {

    private Set<String> present = Set.of();

    /** The commands with an unknown outcome that no listing has shown yet. */
    private final List<SetCommand> open = new ArrayList<>();

    /** Returns the keys at the end of the last round. */
    public Set<String> present() {
        return present;
    }

    /**
     * Checks the next round, and returns its violation in words, if it has one.
     *
     * @param listed the keys after all answers of the round
     */
    public List<String> check(List<SetCommand> round, Set<String> listed) {
        round.stream().filter(each -> each.outcome() == Outcome.Kind.UNKNOWN).forEach(open::add);
        List<SetCommand> commands = Stream.concat(
                        round.stream().filter(each -> each.outcome() == Outcome.Kind.DONE),
                        open.stream().filter(each -> each.change().showsIn(listed)))
                .filter(each -> each.outcome() == Outcome.Kind.DONE || writes(each))
                .toList();
        open.removeIf(each -> each.change().showsIn(listed));
        Set<String> first = present;
        present = Set.copyOf(listed);
        if (new Search(commands, listed).from(first, new BitSet())) {
            return List.of();
        }
        List<SetCommand> writes = commands.stream().filter(ScanChecker::writes).toList();
        boolean writesFit = new Search(writes, listed).from(first, new BitSet());
        return List.of("%s; the keys go from %s to %s by %s"
                .formatted(
                        writesFit ? "a read shows no single moment" : "the writes have no order",
                        new TreeSet<>(first),
                        new TreeSet<>(listed),
                        writesFit ? commands : writes));
    }

    private static boolean writes(SetCommand command) {
        return !command.change().equals(SetCommand.Change.NONE);
    }

    /** The changes of a round commute, so the set of the placed commands determines the keys. */
    private static final class Search {

        private final List<SetCommand> commands;
        private final Set<String> last;
        private final Set<BitSet> visited = new HashSet<>();

        Search(List<SetCommand> commands, Set<String> last) {
            this.commands = commands;
            this.last = last;
        }

        /** Returns whether the commands that have no place yet can follow in some order. */
        boolean from(Set<String> keys, BitSet placed) {
            if (placed.cardinality() == commands.size()) {
                return keys.equals(last);
            } else if (!visited.add(placed)) {
                return false;
            }
            long firstEnd = firstEnd(placed);
            for (int i = placed.nextClearBit(0); i < commands.size(); i = placed.nextClearBit(i + 1)) {
                SetCommand next = commands.get(i);
                Set<String> changed = next.change().applyTo(keys);
                if (next.begin() <= firstEnd
                        && next.before().matches(keys)
                        && next.after().matches(changed)) {
                    BitSet more = (BitSet) placed.clone();
                    more.set(i);
                    if (from(changed, more)) {
                        return true;
                    }
                }
            }
            return false;
        }

        /** Returns the time of the first answer to a command that has no place yet. */
        private long firstEnd(BitSet placed) {
            long first = Long.MAX_VALUE;
            for (int i = placed.nextClearBit(0); i < commands.size(); i = placed.nextClearBit(i + 1)) {
                if (commands.get(i).outcome() == Outcome.Kind.DONE) {
                    first = Math.min(first, commands.get(i).end());
                }
            }
            return first;
        }
    }
}
