package dev.varve.redis;

import dev.varve.redis.StreamReferences.Rule;
import dev.varve.redis.streams.Stream;
import dev.varve.redis.streams.StreamId;
import dev.varve.sequencer.operations.KeyView;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The options of {@code XADD} and {@code XTRIM} that remove the oldest entries. */
final class StreamTrim {

    private static final long DEFAULT_LIMIT = 100L * Stream.BLOCK_ENTRIES;
    private static final long NOT_GIVEN = -1;

    /** So many runs of entries are collected at a time. */
    private static final int BATCH_RUNS = 256;

    private @Nullable Rule rule;
    private long lengthMax = NOT_GIVEN;
    private @Nullable StreamId idMin;
    private long limit = NOT_GIVEN;
    private boolean approximate;

    /** Reads an option. Returns the index of the next argument, or the same index if this is no option of trimming. */
    int read(Arguments arguments, int index) {
        if (rule == null) {
            rule = Rule.named(arguments, index);
            if (rule != null) {
                return index + 1;
            }
        }
        if (index + 1 == arguments.size()) {
            return index;
        }
        if (arguments.is(index, "LIMIT")) {
            limit = notNegative(arguments, index + 1, "LIMIT");
            return index + 2;
        }
        boolean byLength = arguments.is(index, "MAXLEN");
        if (!byLength && !arguments.is(index, "MINID")) {
            return index;
        }
        if (isGiven()) {
            throw syntax("MAXLEN and MINID options at the same time are not compatible");
        }
        int value = index + 1;
        if (value + 1 < arguments.size() && (arguments.is(value, "~") || arguments.is(value, "="))) {
            approximate = arguments.is(value++, "~");
        }
        if (byLength) {
            lengthMax = notNegative(arguments, value, "MAXLEN");
        } else {
            idMin = StreamArguments.id(arguments, value);
        }
        return value + 1;
    }

    private static long notNegative(Arguments arguments, int index, String option) {
        long number = arguments.number(index);
        if (number < 0) {
            throw new CommandException("ERR The " + option + " argument must be >= 0.");
        }
        return number;
    }

    private boolean isGiven() {
        return lengthMax != NOT_GIVEN || idMin != null;
    }

    /** Checks that the options fit together. */
    void check(boolean required) {
        if (limit > 0 && !isGiven()) {
            throw syntax("LIMIT cannot be used without specifying a trimming strategy");
        } else if (required && !isGiven()) {
            throw syntax("XTRIM must be called with a trimming strategy");
        } else if (limit != NOT_GIVEN && !approximate) {
            throw syntax("LIMIT cannot be used without the special ~ option");
        }
    }

    private static CommandException syntax(String reason) {
        return new CommandException("ERR syntax error, " + reason);
    }

    /** Trims a stream, and returns the number of entries that it has removed. */
    long apply(KeyView view, Stream stream) {
        long removedMax = limit == NOT_GIVEN ? DEFAULT_LIMIT : limit == 0 ? Long.MAX_VALUE : limit;
        if (rule == Rule.DELREF || rule == Rule.ACKED) {
            return trimByRule(view, stream, rule, approximate ? removedMax : Long.MAX_VALUE);
        } else if (idMin != null) {
            return approximate ? stream.trimBlocksToId(idMin, removedMax) : stream.trimToId(idMin);
        } else if (lengthMax != NOT_GIVEN) {
            return approximate ? stream.trimBlocksToLength(lengthMax, removedMax) : stream.trimToLength(lengthMax);
        }
        return 0;
    }

    /** Neighbouring entries that a trim removes. */
    private static final class Run {
        final StreamId from;
        StreamId to;

        Run(StreamId from) {
            this.from = from;
            this.to = from;
        }
    }

    /** Finds the next runs. Each entry that a group needs ends one. */
    private static final class Search {
        final List<Run> runs = new ArrayList<>();
        long left;
        boolean isInRun;

        boolean visit(StreamId id, boolean isNeeded) {
            if (isNeeded) {
                isInRun = false;
                return runs.size() < BATCH_RUNS;
            } else if (isInRun) {
                runs.getLast().to = id;
            } else {
                runs.add(new Run(id));
                isInRun = true;
            }
            return --left > 0;
        }
    }

    /** Removes the oldest entries that a rule allows. As in Redis, {@code ~} only sets a limit then. */
    private long trimByRule(KeyView view, Stream stream, Rule given, long removedMax) {
        long before = stream.length();
        boolean isDue = idMin != null ? stream.first().isBefore(idMin) : isGiven() && before > lengthMax;
        if (!isDue) {
            return 0;
        }
        StreamReferences references = new StreamReferences(view, stream, given);
        StreamId end = idMin == null ? StreamId.MAX : idMin.previous();
        StreamId last = given == Rule.ACKED ? end.atMost(references.readByAll()) : end;
        Search search = new Search();
        search.left = Math.min(removedMax, before - Math.max(0, lengthMax));
        StreamId from = StreamId.MIN;
        do {
            search.runs.clear();
            stream.scanIds(from, last, id -> search.visit(id, given == Rule.ACKED && references.isNeeded(id)));
            for (Run run : search.runs) {
                if (given == Rule.DELREF) {
                    references.forgetEntries(run.from, run.to);
                }
                stream.trimRange(run.from, run.to);
                from = run.to;
            }
        } while (search.runs.size() == BATCH_RUNS && search.left > 0 && !search.isInRun);
        references.save();
        return before - stream.length();
    }
}
