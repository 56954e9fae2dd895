package dev.varve.redis;

import dev.varve.redis.types.SortedSet;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Rows.Row;
import java.util.Arrays;
import java.util.List;

/** A member with its score, in memory. */
@SuppressWarnings("ArrayRecordComponent") // Compared only by the method below.
record Scored(byte[] name, double score) {

    /** Returns the member of a row that a sorted set visits in order, and counts its memory. */
    static Scored kept(KeyView view, Row row) {
        return new Scored(Costs.keep(view, SortedSet.nameOf(row)), SortedSet.score(row));
    }

    /** Sorts members by score, and then by name. */
    static void sort(KeyView view, List<Scored> members) {
        Costs.sort(view, members, Scored::compare, member -> member.name.length);
    }

    /** Unlike {@link Double#compare}, this takes -0 and 0 as equal. */
    static int compare(Scored one, Scored other) {
        return one.score == other.score
                ? Arrays.compareUnsigned(one.name, other.name)
                : Double.compare(one.score, other.score);
    }

    /** Writes members as one array. With scores, RESP3 has an array for each member. */
    static void write(ReplyWriter out, List<Scored> members, boolean withScores) {
        Pairs.begin(out, members.size(), withScores);
        members.forEach(member -> member.write(out, withScores));
    }

    /** Writes this member as a part of such an array. */
    void write(ReplyWriter out, boolean withScore) {
        Pairs.name(out, name, withScore);
        if (withScore) {
            out.decimal(score);
        }
    }
}
