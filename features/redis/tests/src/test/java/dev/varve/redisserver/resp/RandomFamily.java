package dev.varve.redisserver.resp;

import dev.varve.redisserver.resp.RedisSocket.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Random;

/**
 * Generates the commands of one family for {@link FamilyComparison}. Some are wrong: an argument is missing,
 * superfluous or odd. An instance serves one round, which begins with an empty database.
 */
abstract class RandomFamily {

    /**
     * What a round is about.
     *
     * @param large whether collections should outgrow the small form
     * @param redis70 whether the other server is Redis 7.0, and not a later one
     * @param redis74 whether it is Redis 7.4
     */
    record Round(Random random, boolean large, boolean redis70, boolean redis74) {}

    private static final List<String> ODD = List.of(
            "",
            "x",
            "0",
            "-1",
            "-0",
            "+5",
            " 7",
            "007",
            "1.5",
            "nan",
            "9223372036854775807",
            "9223372036854775808",
            "-9223372036854775808",
            "\u00e9",
            "a\r\nb",
            "COUNT");

    final Random random;
    final boolean large;
    final boolean redis70;
    final boolean redis74;

    RandomFamily(Round round) {
        random = round.random();
        large = round.large();
        redis70 = round.redis70();
        redis74 = round.redis74();
    }

    /** Returns lines such as {@code "HGET k f|HLEN k"}. Each line is equally likely, and so is each form in a line. */
    abstract List<String> forms();

    /** Returns the argument for a word of a form: a random one for a placeholder, otherwise the word. */
    abstract String argument(String word);

    /** Returns the commands that begin a round. They fill collections, and create keys of other types. */
    List<List<String>> fill() {
        return List.of();
    }

    /** Returns false for a command that Varve is known to answer in another way. It may have any arguments. */
    boolean isComparable(List<String> words) {
        return true;
    }

    /**
     * Removes from a reply what may differ, such as order or times. The reply is no error. In RESP2 it may come from
     * a script, which turns null arrays into null strings.
     */
    Reply comparable(List<String> command, Reply reply) {
        return reply;
    }

    /** Returns whether some commands get a wrong argument. */
    boolean spoils() {
        return true;
    }

    final List<String> next() {
        while (true) {
            List<String> words = command(pick(List.of(pick(forms()).split("\\|", -1))));
            if (spoils() && random.nextInt(12) == 0) {
                spoil(words);
            }
            if (isComparable(words)) {
                return words;
            }
        }
    }

    /** Returns a command of one form. */
    final List<String> command(String form) {
        List<String> words = new ArrayList<>();
        for (String word : form.split(" ", -1)) {
            words.add(argument(word));
        }
        return words;
    }

    /** Changes one argument, but never the name. */
    private void spoil(List<String> words) {
        int index = 1 + random.nextInt(words.size() - 1);
        switch (random.nextInt(4)) {
            case 0 -> words.removeLast();
            case 1 -> words.add(pick(ODD));
            case 2 -> words.set(index, words.get(index).toLowerCase(Locale.ROOT));
            default -> words.set(index, pick(ODD));
        }
    }

    final <T> T pick(List<T> list) {
        return list.get(random.nextInt(list.size()));
    }

    final String pick(String... words) {
        return words[random.nextInt(words.length)];
    }

    /** Returns a number from {@code min} to {@code max}, both inclusive. */
    final String between(long min, long max) {
        return Long.toString(random.nextLong(min, max + 1));
    }

    /** Sorts the elements of a reply in groups: 1 for members, 2 for fields that are followed by their values. */
    static Reply sorted(Reply reply, int groupSize) {
        List<List<Reply>> groups = new ArrayList<>();
        List<Reply> elements = reply.elements();
        for (int i = 0; i < elements.size(); i += groupSize) {
            groups.add(elements.subList(i, Math.min(i + groupSize, elements.size())));
        }
        groups.sort((a, b) -> compare(a, b));
        return new Reply(reply.text(), groups.stream().flatMap(List::stream).toList());
    }

    private static int compare(List<Reply> a, List<Reply> b) {
        int order = a.size() - b.size();
        for (int i = 0; order == 0 && i < a.size(); i++) {
            order = a.get(i).text().compareTo(b.get(i).text());
            order = order != 0 ? order : compare(a.get(i).elements(), b.get(i).elements());
        }
        return order;
    }

    /** Keeps only the types and the lengths of arrays, for a reply with random contents. */
    static Reply shape(Reply reply) {
        boolean scalar = reply.elements().isEmpty() && !reply.text().matches("[*%~].*|\\$-1");
        return new Reply(
                scalar ? reply.text().substring(0, 1) : reply.text(),
                reply.elements().stream().map(RandomFamily::shape).toList());
    }
}
