package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.checks.FindingText;
import dev.varve.storage.io.ByteSizes;
import dev.varve.testkit.Checkout;
import java.io.IOException;
import java.lang.reflect.Field;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** The Java sources of the product, from which the generated pages take names and limits. */
final class ProductSources {

    private static final Pattern CONSTANT = Pattern.compile("\\{(\\w+)\\.([A-Z_]+)}");

    /** A string, a bracket or a comma. */
    private static final Pattern TOKEN = Pattern.compile("\"(?:[^\"\\\\]|\\\\.)*+\"|[(),]");

    private final List<Source> sources = new ArrayList<>();

    /** The file of one class. */
    record Source(String simpleName, String text) {

        /** Returns the first group of each match. */
        List<String> find(String regex) {
            return groups(regex, text);
        }

        /** Returns the arguments of each call, as they are written. A declaration counts as a call. */
        List<List<String>> calls(String nameRegex) {
            return Pattern.compile("\\b(?:" + nameRegex + ")\\(")
                    .matcher(text)
                    .results()
                    .map(call -> arguments(call.end()))
                    .toList();
        }

        private List<String> arguments(int offset) {
            List<String> arguments = new ArrayList<>();
            Matcher token = TOKEN.matcher(text).region(offset, text.length());
            int start = offset;
            int depth = 1;
            while (depth > 0 && token.find()) {
                depth += token.group().equals("(") ? 1 : token.group().equals(")") ? -1 : 0;
                if (depth == 0 || (depth == 1 && token.group().equals(","))) {
                    arguments.add(text.substring(start, token.start()).strip());
                    start = token.end();
                }
            }
            return arguments;
        }
    }

    /** Reads the sources of all modules whose path begins with one of the folders. */
    ProductSources(String... folders) throws IOException {
        for (Path module : Checkout.modules()) {
            Path main = module.resolve("src/main/java");
            if (Stream.of(folders).map(Checkout::file).anyMatch(module::startsWith) && Files.isDirectory(main)) {
                try (Stream<Path> files = Files.walk(main)) {
                    for (Path file : files.filter(Files::isRegularFile).toList()) {
                        String name = file.getFileName().toString().replace(".java", "");
                        sources.add(new Source(name, Files.readString(file)));
                    }
                }
            }
        }
    }

    List<Source> containing(String text) {
        return sources.stream().filter(source -> source.text.contains(text)).toList();
    }

    Source named(String simpleName) {
        List<Source> found = sources.stream()
                .filter(source -> source.simpleName.equals(simpleName))
                .toList();
        assertThat(found.size()).as("classes with the name %s", simpleName).isOne();
        return found.getFirst();
    }

    /** Returns the strings of an expression that have the form of an id, such as {@code slow-disk}. */
    static List<String> ids(String expression) {
        return groups("\"([a-z]+(?:-[a-z]+)*)\"", expression);
    }

    private static List<String> groups(String regex, String text) {
        return Pattern.compile(regex)
                .matcher(text)
                .results()
                .map(match -> match.group(1))
                .toList();
    }

    /** Replaces each {@code {Class.CONSTANT}} by its value, with the unit that its name or type implies. */
    String withConstants(String text) {
        return CONSTANT.matcher(text).replaceAll(this::constant);
    }

    private String constant(MatchResult reference) {
        Source source = named(reference.group(1));
        String name = reference.group(2);
        try {
            Field field = Class.forName(source.find("(?m)^package (.*);").getFirst() + "." + source.simpleName)
                    .getDeclaredField(name);
            field.setAccessible(true);
            return switch (field.get(null)) {
                case Duration time -> FindingText.length(time);
                case Long nanos when name.contains("NANOS") -> FindingText.length(Duration.ofNanos(nanos));
                case Long micros when name.contains("MICROS") -> FindingText.micros(micros);
                case Long bytes when name.contains("BYTES") -> ByteSizes.show(bytes);
                case Double share when name.contains("SHARE") -> Math.round(100 * share) + " %";
                case Number count -> String.format(Locale.ROOT, "%,d", count.longValue());
                default -> throw new AssertionError(reference.group() + " is no number and no duration");
            };
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("cannot read " + reference.group(), e);
        }
    }
}
