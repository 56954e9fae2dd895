package dev.varve.redis;

import dev.varve.redis.types.MemberSet;
import dev.varve.redis.types.NamedCollection;
import dev.varve.redis.types.SortedSet;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Rows.Row;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Unions, intersections and differences of sets and sorted sets. A member of a plain set has the score 1. Scores are
 * combined from the smallest source to the largest, as in Redis, because the order decides how sums are rounded.
 */
final class SetAlgebra {

    /** What is computed. */
    enum Kind {
        UNION,
        INTERSECTION,
        DIFFERENCE
    }

    /** How the scores of a member in several sources are combined. */
    enum Aggregate {
        SUM,
        MIN,
        MAX,
        /** The sum of the weights of the sources that have the member. */
        COUNT;

        /** Returns what a source adds for a member with this score. */
        double weighted(double score, Source source) {
            return this == COUNT ? source.weight() : score * source.weight();
        }

        double apply(double present, double score) {
            return switch (this) {
                case SUM, COUNT -> zeroIfNan(present + score);
                case MIN -> score < present ? score : present;
                case MAX -> score > present ? score : present;
            };
        }
    }

    /** @param members null for a key that does not exist */
    record Source(@Nullable NamedCollection members, double weight) {

        long size() {
            return members == null ? 0 : members.size();
        }

        /** Visits the members with their scores, which are not yet weighted. */
        void forEach(Predicate<Scored> visitor) {
            if (members != null) {
                members.forEach(row -> visitor.test(new Scored(members.name(row), score(row))));
            }
        }

        /** Like {@link #forEach}. A large source has the order that a {@link MemberCursor} needs. */
        void forEachProbe(Predicate<Scored> visitor) {
            if (members == null || members.isSmall()) {
                forEach(visitor);
            } else {
                members.forEachByName(row -> visitor.test(new Scored(members.name(row), score(row))));
            }
        }

        /** Visits all members. */
        void visit(Consumer<Scored> action) {
            forEach(member -> {
                action.accept(member);
                return true;
            });
        }

        private double score(Row row) {
            return members instanceof SortedSet ? SortedSet.score(row) : 1;
        }

        @Nullable
        Double score(byte[] name) {
            if (members instanceof SortedSet sorted) {
                return sorted.score(name);
            }
            return members != null && members.contains(name) ? Double.valueOf(1) : null;
        }
    }

    /** A source in which members are looked up, by a cursor or one by one. */
    private record Probed(Source source, Function<byte[], @Nullable Double> scores) {}

    /** A new set or sorted set, which takes a result of any size. */
    private record Target(NamedCollection members) {

        void add(Scored member) {
            if (members instanceof SortedSet sorted) {
                sorted.put(member.name(), null, member.score());
            } else {
                ((MemberSet) members).add(member.name());
            }
        }

        void merge(Scored member, Aggregate aggregate) {
            if (members instanceof SortedSet sorted) {
                Double present = sorted.score(member.name());
                sorted.put(
                        member.name(),
                        present,
                        present == null ? member.score() : aggregate.apply(present, member.score()));
            } else {
                add(member);
            }
        }
    }

    /** A difference looks into a source at most so many times for each member of that source. */
    private static final int PROBES_PER_MEMBER_MAX = 16;

    /** A scan passes about so many rows in the time of one lookup. */
    private static final int ROWS_PER_LOOKUP = 8;

    /** Only so many sources get a cursor, since each keeps a page in memory. */
    private static final int CURSORS_MAX = 8;

    private final KeyView view;
    private final List<Source> sources;
    private final Aggregate aggregate;

    SetAlgebra(KeyView view, List<Source> sources, Aggregate aggregate) {
        this.view = view;
        this.sources = sources;
        this.aggregate = aggregate;
    }

    /** Returns the members of the result, in no particular order. */
    List<Scored> compute(Kind kind) {
        List<Scored> result = new ArrayList<>();
        Predicate<Scored> keep = member -> result.add(new Scored(Costs.keep(view, member.name()), member.score()));
        switch (kind) {
            case UNION -> union(result);
            case INTERSECTION -> intersect(keep);
            case DIFFERENCE -> subtract(keep);
        }
        return result;
    }

    /** Adds the result to an empty set or sorted set. It keeps no member in memory. */
    void store(Kind kind, NamedCollection members) {
        Target target = new Target(members);
        switch (kind) {
            case UNION ->
                bySize().forEach(source -> source.visit(member -> target.merge(
                        new Scored(member.name(), zeroIfNan(aggregate.weighted(member.score(), source))), aggregate)));
            case INTERSECTION ->
                intersect(member -> {
                    target.add(member);
                    return true;
                });
            case DIFFERENCE -> { // A member that is stored and removed again would count against the size of the write.
                boolean probesAll = sources.size() <= PROBES_PER_MEMBER_MAX;
                List<Probed> probed =
                        probedBy(sources.getFirst(), probesAll ? sources.subList(1, sources.size()) : others(true));
                sources.getFirst().forEachProbe(member -> {
                    if (!isInAny(probed, member)) {
                        target.add(member);
                    }
                    return true;
                });
                if (!probesAll) {
                    others(false).forEach(other -> other.visit(member -> members.remove(member.name())));
                }
            }
        }
    }

    /** Counts the members of the intersection, up to a limit. It keeps none of them. */
    long countIntersection(long limit) {
        long[] count = {0};
        intersect(_ -> ++count[0] < limit);
        return count[0];
    }

    private void union(List<Scored> result) {
        SequencedMap<String, Double> scores = new LinkedHashMap<>();
        for (Source source : bySize()) {
            source.forEach(member -> {
                int before = scores.size();
                scores.merge(key(member), zeroIfNan(aggregate.weighted(member.score(), source)), aggregate::apply);
                if (scores.size() > before) {
                    Costs.keep(view, member.name());
                }
                return true;
            });
        }
        while (!scores.isEmpty()) { // Each name moves to the result, so that its memory counts once.
            Map.Entry<String, Double> member = scores.pollFirstEntry();
            result.add(new Scored(member.getKey().getBytes(StandardCharsets.ISO_8859_1), member.getValue()));
        }
    }

    private void intersect(Predicate<Scored> result) {
        List<Source> ordered = bySize();
        Source smallest = ordered.removeFirst();
        List<Probed> probed = probedBy(smallest, ordered);
        smallest.forEachProbe(member -> {
            double total = zeroIfNan(aggregate.weighted(member.score(), smallest));
            for (Probed other : probed) {
                Double score = score(other, member);
                if (score == null) {
                    return true;
                }
                total = aggregate.apply(total, aggregate.weighted(score, other.source()));
            }
            return result.test(new Scored(member.name(), total));
        });
    }

    /** Looks each member of the first source up in the others. Sources that are much smaller are read once instead. */
    private void subtract(Predicate<Scored> result) {
        Set<String> excluded = new HashSet<>();
        for (Source other : others(false)) {
            other.visit(member -> {
                Costs.keep(view, member.name());
                excluded.add(key(member));
            });
        }
        List<Probed> probed = probedBy(sources.getFirst(), others(true));
        sources.getFirst()
                .forEachProbe(member -> (!excluded.isEmpty() && excluded.contains(key(member)))
                        || isInAny(probed, member)
                        || result.test(member));
    }

    /** Returns the sources that a difference subtracts: those into which it looks, or the much smaller ones. */
    private List<Source> others(boolean probed) {
        long smallSizeMax = sources.getFirst().size() / Math.min(sources.size(), PROBES_PER_MEMBER_MAX);
        return sources.stream()
                .skip(1)
                .filter(other -> (other.size() > smallSizeMax) == probed)
                .toList();
    }

    /** Prepares some sources for the lookups of the members of another one. */
    private List<Probed> probedBy(Source probes, List<Source> others) {
        boolean isOrdered = probes.members() != null && !probes.members().isSmall();
        List<Probed> probed = new ArrayList<>(others.size());
        for (Source other : others) {
            NamedCollection members = other.members();
            boolean scans = isOrdered && probed.size() < CURSORS_MAX && other.size() <= ROWS_PER_LOOKUP * probes.size();
            probed.add(new Probed(
                    other,
                    scans && members != null ? new MemberCursor(view, members, other::score)::score : other::score));
        }
        return probed;
    }

    private boolean isInAny(List<Probed> others, Scored member) {
        for (int i = 0; i < others.size(); i++) {
            if (score(others.get(i), member) != null) {
                return true;
            }
        }
        return false;
    }

    private @Nullable Double score(Probed other, Scored member) {
        Costs.pass(view, member.name().length);
        return other.scores().apply(member.name());
    }

    /** Returns a key for a hash table. Strings are comparable, so equal hash codes do not slow the table down. */
    private String key(Scored member) {
        Costs.pass(view, member.name().length);
        return new String(member.name(), StandardCharsets.ISO_8859_1);
    }

    private List<Source> bySize() {
        List<Source> ordered = new ArrayList<>(sources);
        ordered.sort(Comparator.comparingLong(Source::size));
        return ordered;
    }

    private static double zeroIfNan(double score) {
        return Double.isNaN(score) ? 0 : score;
    }
}
