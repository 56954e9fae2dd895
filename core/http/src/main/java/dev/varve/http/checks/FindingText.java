package dev.varve.http.checks;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;

/** Formats the figures in findings. */
public final class FindingText {

    /** Follows the names of the quotas or users whose prefix lacks its slash. */
    public static final String COVERS_FURTHER_DATABASES =
            ": A prefix ends within the number of a Redis database, so it may cover further databases.";

    private static final int NAMED_MAX = 8;

    private FindingText() {}

    public static String micros(long micros) {
        return micros < 100 ? count(micros, "microsecond") : number(micros / 1e3) + " ms";
    }

    /** Uses the largest unit of which there are at least two. */
    public static String length(Duration time) {
        if (time.toDays() >= 2) {
            return count(time.toDays(), "day");
        }
        if (time.toHours() >= 2) {
            return count(time.toHours(), "hour");
        }
        return time.toMinutes() >= 2 ? count(time.toMinutes(), "minute") : count(time.toSeconds(), "second");
    }

    public static String count(long number, String noun) {
        return String.format(Locale.ROOT, "%,d %s%s", number, noun, number == 1 ? "" : "s");
    }

    /** Returns "Shard 2", or "Shards 2, 3 and 5". Of many shards only the first ones are named. */
    public static String shards(Collection<Integer> ids) {
        return numbered("Shard", ids);
    }

    /** Like {@link #shards}, for any noun. */
    public static <T extends Comparable<T>> String numbered(String noun, Collection<T> ids) {
        List<String> names = new ArrayList<>(
                ids.stream().sorted().limit(NAMED_MAX).map(String::valueOf).toList());
        String last = ids.size() > NAMED_MAX ? ids.size() - NAMED_MAX + " more" : names.removeLast();
        return names.isEmpty() ? noun + " " + last : noun + "s " + String.join(", ", names) + " and " + last;
    }

    private static String number(double value) {
        return String.format(Locale.ROOT, value < 10 ? "%.1f" : "%,.0f", value);
    }

    /** Returns the remedy for some nodes that do not answer. */
    public static String start(List<String> nodes) {
        return "Start " + String.join(", ", nodes) + ", or repair the network there.";
    }

    /** Ends a text of another layer with a full stop. */
    public static String stopped(String text) {
        return text.endsWith(".") ? text : text + ".";
    }
}
