package dev.varve.systemtests.requests;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.StringJoiner;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A request with placeholders, which an {@link Input} fills.
 *
 * @param line the words of a Redis command, or method and target of an HTTP request
 * @param body null for a Redis command
 */
record Row(Need need, String line, @Nullable String body) {

    /** Sets its key, or reads it if there is no value; {@code $script} and {@code $sha} stand for it. */
    static final String SCRIPT =
            "if ARGV[1] then return redis.call('set',KEYS[1],ARGV[1]) end return redis.call('get',KEYS[1])";

    static final String SCRIPT_SHA = sha(SCRIPT);

    /** The dump of a short list; {@code $dump} stands for it. */
    private static final String DUMP =
            new String(HexFormat.of().parseHex("01020161c0070600c6ac08cd051efac7"), ISO_8859_1);

    /** Has the functions that the rows call; {@code $library} stands for it. */
    static final String LIBRARY = """
            #!lua name=rows
            redis.register_function('set', function(keys, args) return redis.call('set', keys[1], args[1]) end)
            redis.register_function{function_name='get', flags={'no-writes'},
                callback=function(keys) return redis.call('get', keys[1]) end}
            redis.register_function{function_name='spin', flags={'no-writes'}, callback=function() repeat until false end}
            redis.register_function('spinWriting', function() repeat until false end)
            """;

    private static final Pattern GROUP = Pattern.compile("(.*)<(.*)>(.*)");
    private static final Pattern OFFSET = Pattern.compile("^((?:setbit|setrange) \\S+) \\d+");

    /** The right that a request needs. {@code READ} and {@code WRITE} are about the keys that it names. */
    enum Need {
        NOTHING,
        LOGIN,
        READ,
        /** The right to read some keys. The answer leaves out the others. */
        SOME_KEYS,
        WRITE,
        ALL_KEYS,
        MONITOR,
        MONITOR_AND_READ,
        BACKUP,
        ADMIN
    }

    /** Returns the name of a script. */
    static String sha(String script) {
        try {
            return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-1").digest(script.getBytes(ISO_8859_1)));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }

    boolean isRedis() {
        return body == null;
    }

    boolean has(String placeholder) {
        return line.contains(placeholder) || (body != null && body.contains(placeholder));
    }

    /** Returns whether a placeholder is part of the repeated group. */
    boolean repeats(String placeholder) {
        Matcher group = GROUP.matcher(body == null ? line : body);
        return group.matches() && group.group(2).contains(placeholder);
    }

    /** Returns whether this is a row for an entry of the server's tables. */
    boolean isFor(String entry) {
        return isRedis()
                ? (line + " ").startsWith(entry + " ")
                : line.split("\\?", -1)[0].replace("$text", "{id}").equals(entry);
    }

    /** Returns whether the command needs the {@link #LIBRARY}. */
    boolean callsFunction() {
        return isFor("fcall") || isFor("fcall_ro");
    }

    /** Returns this row without an offset that makes a value of megabytes. Each later row would copy that value. */
    Row withSmallOffset() {
        return new Row(need, OFFSET.matcher(line).replaceFirst("$1 200"), body);
    }

    /** Returns whether the request undoes earlier rows, whose effects could mislead a test of later ones. */
    boolean cleansUp() {
        return line.startsWith("DELETE ")
                || List.of("del", "flushall", "readwrite", "client tracking off").stream()
                        .anyMatch(this::isFor);
    }

    /** Returns whether the command cannot be queued in a transaction. */
    boolean endsTransaction() {
        return subscribes()
                || List.of("multi", "exec", "discard", "watch", "quit", "reset", "pubsub", "monitor").stream()
                        .anyMatch(this::isFor);
    }

    /** Returns whether the connection takes only a subscriber's commands afterwards. */
    boolean subscribes() {
        return List.of("subscribe", "psubscribe", "ssubscribe").stream().anyMatch(this::isFor);
    }

    /**
     * Returns the bytes of the request, in pieces.
     *
     * @param secret for HTTP; null for none
     */
    List<byte[]> bytes(Input input, @Nullable String secret) {
        if (body == null) {
            return Wire.command(words(input));
        }
        Matcher group = GROUP.matcher(body);
        String content;
        if (group.matches()) {
            StringJoiner all = new StringJoiner(",", input.fill(group.group(1), 0), input.fill(group.group(3), 0));
            for (int i = 0; i < input.repeats(); i++) {
                all.add(input.fill(group.group(2), i));
            }
            content = all.toString();
        } else {
            content = input.fill(body, 0);
        }
        String head = input.fill(line, 0) + " HTTP/1.1\r\nHost: localhost\r\n"
                + (secret == null ? "" : "Authorization: Bearer " + secret + "\r\n") + "Content-Length: "
                + content.length() + "\r\n\r\n";
        return List.of(head.getBytes(ISO_8859_1), content.getBytes(ISO_8859_1));
    }

    /** Returns the words of a Redis command. */
    List<String> words(Input input) {
        Matcher group = GROUP.matcher(line);
        List<String> words = new ArrayList<>();
        add(words, group.matches() ? group.group(1) : line, input, 0);
        for (int i = 0; group.matches() && i < input.repeats(); i++) {
            add(words, group.group(2), input, i);
        }
        if (group.matches() && !group.group(3).isEmpty()) {
            add(words, group.group(3), input, 0);
        }
        return words;
    }

    private static void add(List<String> words, String templates, Input input, int repetition) {
        for (String word : templates.strip().split(" ", -1)) {
            words.add(
                    switch (word) {
                        case "$script" -> SCRIPT;
                        case "$sha" -> SCRIPT_SHA;
                        case "$dump" -> DUMP;
                        case "$dumped" -> ListDump.of(input.value());
                        case "$library" -> LIBRARY;
                        default -> input.fill(word, repetition);
                    });
        }
    }

    @Override
    public String toString() {
        return body == null || body.isEmpty() ? line : line + " " + body;
    }
}
