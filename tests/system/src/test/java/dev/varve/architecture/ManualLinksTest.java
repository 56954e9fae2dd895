package dev.varve.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.Checkout;
import dev.varve.testkit.Markdown;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Each page and anchor exists that the manual links to, or that the product names. */
class ManualLinksTest {

    private static final Path ROOT = Checkout.ROOT;

    private static final Pattern CODE_BLOCK = Pattern.compile("(?ms)^ *```.*?^ *```$");
    private static final Pattern HEADING = Pattern.compile("(?m)^#+ (.*)$");
    private static final Pattern LINK = Pattern.compile("]\\(([^):\\s]+)\\)");
    private static final Pattern PAGE = Pattern.compile("docs/[\\w/.-]+\\.md(#[\\w-]+)?");

    /** The place where the formatter or an author has split a string of Java. */
    private static final Pattern JOINT = Pattern.compile("\"\\s*\\+\\s*\"");

    private final Map<Path, Set<String>> anchors = new HashMap<>();

    private static List<Path> files(Path directory, int depth) throws IOException {
        try (Stream<Path> files = Files.walk(directory, depth)) {
            return files.filter(Files::isRegularFile).toList();
        }
    }

    private static String prose(Path page) throws IOException {
        return CODE_BLOCK.matcher(Files.readString(page)).replaceAll("");
    }

    private Set<String> anchorsOf(Path page) throws IOException {
        if (!anchors.containsKey(page)) {
            Set<String> found = new HashSet<>();
            for (MatchResult heading : HEADING.matcher(prose(page)).results().toList()) {
                String anchor = Markdown.anchor(LINK.matcher(heading.group(1)).replaceAll(""));
                String unique = anchor;
                for (int i = 1; !found.add(unique); i++) {
                    unique = anchor + "-" + i;
                }
            }
            anchors.put(page, found);
        }
        return anchors.get(page);
    }

    /** Returns whether a link of a file leads somewhere. */
    private boolean resolves(Path file, String link) throws IOException {
        String[] parts = link.split("#", 2);
        Path target = (parts[0].isEmpty() ? file : file.resolveSibling(parts[0])).normalize();
        return Files.exists(target) && (parts.length == 1 || anchorsOf(target).contains(parts[1]));
    }

    @Test
    void everyLinkOfTheManualResolves() throws IOException {
        List<Path> pages = Stream.concat(files(ROOT, 2).stream(), files(ROOT.resolve("docs"), 9).stream())
                .filter(file -> file.toString().endsWith(".md") && !file.startsWith(ROOT.resolve("target")))
                .distinct()
                .toList();
        assertThat(pages).contains(ROOT.resolve("README.md"), ROOT.resolve("docs/manual/http.md"));

        List<String> broken = new ArrayList<>();
        for (Path page : pages) {
            for (MatchResult link : LINK.matcher(prose(page)).results().toList()) {
                if (!resolves(page, link.group(1))) {
                    broken.add(ROOT.relativize(page) + ": " + link.group(1));
                }
            }
        }
        assertThat(broken).as("links to a missing file or heading").isEmpty();
    }

    /** Returns the files that users get, or whose texts they see: messages, help, the console, alarms and charts. */
    private static List<Path> product() throws IOException {
        List<Path> product = new ArrayList<>(files(ROOT.resolve("packaging"), 1));
        product.add(ROOT.resolve("varve"));
        for (String directory : List.of("debian", "helm", "monitoring")) {
            product.addAll(files(ROOT.resolve("packaging").resolve(directory), Integer.MAX_VALUE));
        }
        for (Path module : Checkout.modules()) {
            Path sources = module.resolve("src/main");
            product.addAll(Files.isDirectory(sources) ? files(sources, Integer.MAX_VALUE) : List.of());
        }
        return product;
    }

    @Test
    void everyPageThatTheProductNamesExists() throws IOException {
        Set<String> named = new HashSet<>();
        List<String> broken = new ArrayList<>();
        for (Path file : product()) {
            String text = JOINT.matcher(Files.readString(file, StandardCharsets.ISO_8859_1))
                    .replaceAll("");
            for (MatchResult page : PAGE.matcher(text).results().toList()) {
                named.add(page.group());
                if (!resolves(ROOT.resolve("README.md"), page.group())) {
                    broken.add(ROOT.relativize(file) + ": " + page.group());
                }
            }
        }
        assertThat(named).contains("docs/manual/security.md").anyMatch(page -> page.contains("#"));
        assertThat(broken).as("pages and headings that do not exist").isEmpty();
    }
}
