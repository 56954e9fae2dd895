package dev.varve.systemtests.requests;

import java.util.function.IntFunction;

/**
 * What fills the placeholders of a {@link Row}.
 *
 * @param key {@code $key}, for each repetition of a group
 * @param other {@code $other}: a second key
 * @param prefix {@code $prefix}
 * @param value {@code $value}
 * @param text {@code $text}: a name, a secret, a script or a number
 * @param repeats {@code $count}: how often a group in {@code <>} is repeated
 */
record Input(IntFunction<String> key, String other, String prefix, String value, String text, int repeats) {

    /** Short keys with a prefix. */
    static Input under(String prefix) {
        return new Input(i -> prefix + "key", prefix + "second", prefix, "1", "1", 1);
    }

    Input withKey(String newKey) {
        return withKeys(1, i -> newKey);
    }

    Input withKeys(int count, IntFunction<String> keys) {
        return new Input(keys, other, prefix, value, text, count);
    }

    Input withOther(String newOther) {
        return new Input(key, newOther, prefix, value, text, repeats);
    }

    Input withPrefix(String newPrefix) {
        return new Input(key, other, newPrefix, value, text, repeats);
    }

    /** Sets the value and the text. */
    Input withBytes(String bytes) {
        return new Input(key, other, prefix, bytes, bytes, repeats);
    }

    /** Fills in the placeholders for one repetition. */
    String fill(String template, int repetition) {
        return switch (template) {
            case "$key" -> key.apply(repetition);
            case "$value" -> value; // Without a copy, since it can be large.
            case "$text" -> text;
            case "$count" -> Integer.toString(repeats);
            default ->
                template.replace("$key", key.apply(repetition))
                        .replace("$other", other)
                        .replace("$prefix", prefix)
                        .replace("$text", text)
                        .replace("$value", value);
        };
    }
}
