package dev.varve.cli.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redis.MissingFeature;
import dev.varve.transfer.check.CommandSupport;
import java.io.IOException;
import java.io.InputStream;
import java.lang.classfile.ClassFile;
import java.lang.classfile.constantpool.PoolEntry;
import java.lang.classfile.constantpool.StringEntry;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * When a message of import or export names a command or an option, a test {@link Follows} that advice. The messages are
 * the string constants of the compiled classes, which leaves out the help texts.
 */
class AdviceRuleTest {

    /** Options, programs, variables, rights and settings of Redis, and words that may be commands of Redis. */
    private static final Pattern NAME = Pattern.compile("(?<![\\w-])(--[a-z][a-z-]*|-o [a-z]+|(?<=['\"])varve [a-z]+"
            + "|redis-cli|redis-check-aof|etcdctl|REDISCLI_AUTH|\\+@?[a-z]+|[A-Z]{3,}"
            + "|maxmemory|client-output-buffer-limit|repl-[a-z-]+|min-replicas-[a-z-]+)(?![\\w-])");

    /** The rows of messages that name something, but advise nothing with it. */
    private static final String ONLY_MENTIONS = """
            Redis answers CLUSTER NODES in another form.
            Redis answers FUNCTION LIST in another form.
            Redis answers PTTL in another form.
            Redis answers SCAN in another form.
            where SELECT does not reach them.
            This is the output of etcdctl.
            """;

    /** Advice about durations, which no test can confirm on a busy machine. */
    private static final String ABOUT_TIME = "A lower --parallel shortens that.";

    @Test
    void eachAdviceIsFollowedByATest() throws Exception {
        Map<String, Set<String>> unfollowed = new TreeMap<>();
        List<Class<?>> product = classes("../transfer/src/main/java", "dev");
        product.addAll(classes("src/main/java", "dev/varve/cli/transfer"));
        for (Class<?> type : product) {
            for (String string : strings(type)) {
                messages(string).forEach(message -> unfollowed.put(message, names(message)));
            }
        }
        List<String> stale = new ArrayList<>();
        for (String row : rows()) {
            // A row belongs to one message, so a new message cannot share the row of an old one.
            unfollowed.keySet().stream()
                    .filter(Follows.Printed.pattern(row).asPredicate())
                    .min(Comparator.comparingInt(String::length))
                    .map(unfollowed::get)
                    .ifPresentOrElse(names -> names.removeAll(names(row)), () -> stale.add(row));
        }
        unfollowed.values().removeIf(Set::isEmpty);
        List<String> problems = new ArrayList<>();
        unfollowed.forEach((message, names) ->
                problems.add("No test @Follows " + names + " in: " + message.replace("\u0001", "...")));
        stale.forEach(row -> problems.add("No message has the row: " + row));
        assertThat(String.join("\n", problems)).isEmpty();
    }

    @Test
    void theNamesInAMessageAreFound() {
        assertThat(names("Run 'varve quota set' with --max, or send CONFIG SET. Allow +psync. An RDB file is no-go."))
                .containsExactlyInAnyOrder("varve quota", "--max", "CONFIG", "SET", "+psync");
    }

    /** Returns the text if it is a sentence with a name. Of a script, returns the lines that name an option. */
    private static Stream<String> messages(String text) {
        Stream<String> parts =
                text.contains("\n") ? text.lines().filter(line -> line.matches(".* --[a-z].*")) : Stream.of(text);
        return parts.map(part -> part.replaceAll("^[ \1]+|[ \1]+$", ""))
                .filter(part -> isSentence(part) && !names(part).isEmpty());
    }

    /** Leaves out bare options and commands, which other strings take as a variable part. */
    private static boolean isSentence(String text) {
        return text.contains(" ") && !text.matches("(--[a-z-]+ ?)+") && !text.matches("[A-Za-z \1]+");
    }

    private static Set<String> names(String text) {
        return NAME.matcher(text)
                .results()
                .map(MatchResult::group)
                .filter(name -> !name.matches("[A-Z]+") || isCommandOfRedis(name.toLowerCase(Locale.ROOT)))
                .collect(Collectors.toCollection(TreeSet::new));
    }

    private static boolean isCommandOfRedis(String word) {
        return CommandSupport.supported().contains(word) || MissingFeature.of(word) != null;
    }

    private static List<String> rows() throws Exception {
        List<String> rows = new ArrayList<>(ONLY_MENTIONS.lines().toList());
        rows.add(ABOUT_TIME);
        for (Class<?> type : classes("src/test/java", "dev/varve/cli/transfer")) {
            for (Method method : type.getDeclaredMethods()) {
                Follows follows = method.getAnnotation(Follows.class);
                if (follows != null) {
                    rows.addAll(List.of(follows.value()));
                }
            }
        }
        return rows;
    }

    /** Returns the classes of the sources in a folder, with their nested classes. */
    private static List<Class<?>> classes(String root, String folder) throws Exception {
        List<Class<?>> classes = new ArrayList<>();
        try (Stream<Path> files = Files.walk(Path.of(root, folder))) {
            for (Path file : files.toList()) {
                String name = Path.of(root).relativize(file).toString();
                if (name.endsWith(".java") && !name.endsWith("-info.java")) {
                    String className = name.replace(".java", "").replace('/', '.');
                    classes.addAll(List.of(Class.forName(className, false, AdviceRuleTest.class.getClassLoader())
                            .getNestMembers()));
                }
            }
        }
        return classes;
    }

    /** A concatenation is one string, with the character 1 for each variable part. */
    private static List<String> strings(Class<?> type) throws IOException {
        List<String> strings = new ArrayList<>();
        try (InputStream in = type.getResourceAsStream("/" + type.getName().replace('.', '/') + ".class")) {
            byte[] bytes = Objects.requireNonNull(in).readAllBytes();
            for (PoolEntry entry : ClassFile.of().parse(bytes).constantPool()) {
                if (entry instanceof StringEntry string) {
                    strings.add(string.stringValue());
                }
            }
        }
        return strings;
    }
}
