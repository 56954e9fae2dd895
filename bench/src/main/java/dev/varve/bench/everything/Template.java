package dev.varve.bench.everything;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Requests with placeholders. Words are separated by spaces, and requests by the word {@code ;}.
 *
 * <ul>
 *   <li>{@code <text>} is repeated for each number {@code #} from 1 to the size of the input, with spaces between.
 *       {@code <text|,>} names another separator. Within it, {@code $even} is twice that number, {@code $shuffled} is
 *       a permutation of it, and {@code $longitude} and {@code $latitude} place it on a grid.
 *   <li>{@code $n} is the size, and {@code $mid} half of it.
 *   <li>{@code $word}, {@code $item}, {@code $value} and {@code $letters} are random text; see {@link Input}.
 *   <li>{@code $out} is a key that does not exist at first, and the name of a {@link Fixture} is its key.
 * </ul>
 */
record Template(String text) {

    private static final Pattern REPEATED = Pattern.compile("<([^>|]+)(?:\\|([^>]*))?>");
    private static final Pattern NAME = Pattern.compile("\\$([a-zA-Z]+)");
    private static final List<String> NUMBERED = List.of("$even", "$shuffled", "$longitude", "$latitude");
    private static final int GRID_COLUMNS = 61;
    private static final float GRID_DEGREES = 0.05f;

    /** A prime that divides no likely size. */
    private static final long SHUFFLE_FACTOR = 1_000_003;

    /** Returns the names of the placeholders, without repetitions. */
    List<String> names() {
        return NAME.matcher(text)
                .results()
                .map(name -> name.group(1))
                .distinct()
                .toList();
    }

    boolean isSized() {
        return REPEATED.matcher(text).find()
                || names().stream().anyMatch(List.of("n", "mid", "value", "letters")::contains);
    }

    /**
     * Returns the words of each request.
     *
     * @param given further placeholders. Their values may have spaces
     */
    List<List<String>> expand(Input input, Map<String, String> given) {
        String repeated = REPEATED.matcher(text)
                .replaceAll(part -> Matcher.quoteReplacement(
                        repeat(part.group(1), part.group(2) == null ? " " : part.group(2), input.size())));
        List<List<String>> requests = new ArrayList<>();
        requests.add(new ArrayList<>());
        for (String word : repeated.split(" ", -1)) {
            if (word.equals(";")) {
                requests.add(new ArrayList<>());
            } else {
                requests.getLast().add(word.contains("$") ? fill(word, input, given) : word);
            }
        }
        return requests;
    }

    private static String repeat(String part, String separator, int size) {
        StringJoiner parts = new StringJoiner(separator);
        for (int i = 1; i <= size; i++) {
            String text = part.replace("#", Integer.toString(i));
            for (int n = 0; n < NUMBERED.size() && text.contains("$"); n++) {
                String name = NUMBERED.get(n);
                text = text.contains(name) ? text.replace(name, numbered(name, i, size)) : text;
            }
            parts.add(text);
        }
        return parts.toString();
    }

    private static String numbered(String name, int number, int size) {
        return switch (name) {
            case "$even" -> Integer.toString(2 * number);
            case "$shuffled" -> Long.toString(1 + number * SHUFFLE_FACTOR % size);
            case "$longitude" -> Float.toString(number % GRID_COLUMNS * GRID_DEGREES);
            default -> Float.toString(Math.floorDiv(number, GRID_COLUMNS) * GRID_DEGREES);
        };
    }

    private static String fill(String word, Input input, Map<String, String> given) {
        StringBuilder filled = new StringBuilder();
        int copied = 0;
        for (Matcher name = NAME.matcher(word); name.find(); copied = name.end()) {
            filled.append(word, copied, name.start()).append(valueOf(name.group(1), input, given));
        }
        return filled.append(word, copied, word.length()).toString();
    }

    private static String valueOf(String name, Input input, Map<String, String> given) {
        return switch (name) {
            case "n" -> Integer.toString(input.size());
            case "mid" -> Integer.toString(input.size() / 2);
            case "word" -> input.word();
            case "item" -> input.item();
            case "value" -> input.value();
            case "letters" -> input.letters(input.size());
            default -> given.getOrDefault(name, input.key(name));
        };
    }
}
