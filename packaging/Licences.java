import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.net.URLEncoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.ObjectWriteContext;
import tools.jackson.core.PrettyPrinter;
import tools.jackson.core.json.JsonFactory;
import tools.jackson.core.util.DefaultPrettyPrinter;

/**
 * Writes {@code THIRD-PARTY.txt} and {@code sbom.json} into the directory of an installed Varve. The script {@code
 * assemble} runs it on the JDK from which the runtime is made.
 *
 * <p>Its arguments are Maven's SBOM, the file with further copyright notices, and the directory. That SBOM has the
 * standard text of each licence, but without the owner of the copyright. The owner comes from the licence files in a
 * jar, or else from the further notices.
 */
final class Licences {

    /** These licences demand no copyright notice beside their text. */
    private static final Set<String> WITHOUT_NOTICE = Set.of("Apache-2.0", "MIT-0", "CC0-1.0");

    private static final Pattern LICENCE_FILE =
            Pattern.compile("(?i)(.*/)?([^/]*-)?(LICEN[CS]E|COPYING|NOTICE)(\\.txt|\\.md)?");

    private static final String RUNTIME_LICENCE = "GPL-2.0-only WITH Classpath-exception-2.0";

    private record Notice(String jarPrefix, String licence, String text) {}

    private final List<Notice> notices;
    private final Map<String, String> standardTexts = new HashMap<>();

    /** The texts to print, with their numbers. Many jars have the same. */
    private final Map<String, Integer> texts = new LinkedHashMap<>();

    private Licences(List<Notice> notices) {
        this.notices = notices;
    }

    public static void main(String[] arguments) throws IOException {
        Path directory = Path.of(arguments[2]);
        Map<String, Object> sbom;
        try (JsonParser in = new JsonFactory().createParser(ObjectReadContext.empty(), Path.of(arguments[0]))) {
            in.nextToken();
            sbom = object(read(in));
        }
        List<Notice> notices = Files.readAllLines(Path.of(arguments[1])).stream()
                .filter(line -> !line.isBlank() && !line.startsWith("#"))
                .map(line -> line.split(" +", 3))
                .map(fields -> new Notice(fields[0], fields[1], fields[2]))
                .toList();
        try {
            Files.writeString(directory.resolve("THIRD-PARTY.txt"), new Licences(notices).report(sbom, directory));
        } catch (IllegalStateException e) {
            System.err.println(e.getMessage() + " Correct " + arguments[1] + ".");
            System.exit(1);
        }
        addRuntime(sbom);
        ObjectWriteContext indented = new ObjectWriteContext.Base() {
            @Override
            public PrettyPrinter getPrettyPrinter() {
                return new DefaultPrettyPrinter();
            }
        };
        try (JsonGenerator out =
                new JsonFactory().createGenerator(indented, Files.newOutputStream(directory.resolve("sbom.json")))) {
            write(sbom, out);
        }
    }

    /** Returns the notices and licences of all libraries. Removes the standard texts from the SBOM. */
    private String report(Map<String, Object> sbom, Path directory) throws IOException {
        takeStandardTexts(object(object(sbom.get("metadata")).get("component")));
        List<Map<String, Object>> components = objects(sbom.get("components"));
        components.forEach(this::takeStandardTexts);
        List<Map<String, Object>> libraries = components.stream()
                .filter(component -> !"dev.varve".equals(component.get("group")))
                .sorted(Comparator.comparing(Licences::jarOf, String.CASE_INSENSITIVE_ORDER))
                .toList();
        // JLine calls its licence "The BSD License", which CycloneDX takes for the one with four clauses.
        libraries.stream()
                .filter(library -> "org.jline".equals(library.get("group")))
                .forEach(library -> library.put("licenses", List.of(Map.of("license", Map.of("id", "BSD-3-Clause")))));
        for (Notice notice : notices) {
            if (libraries.stream().noneMatch(library -> jarOf(library).startsWith(notice.jarPrefix()))) {
                throw new IllegalStateException("No jar begins with " + notice.jarPrefix() + ".");
            }
        }

        StringBuilder report = new StringBuilder("""
            Software of others in Varve

            runtime/ is OpenJDK %s from %s, under %s.
            runtime/legal has its licences. Its sources are among the downloads of each release of Varve.

            lib/ has the following libraries, unchanged. Maven Central has their sources under these names.
            The numbers refer to the texts at the end. In a standard text, the library's notice gives the year and owner.
            """.formatted(Runtime.version(), System.getProperty("java.vendor"), RUNTIME_LICENCE));
        for (Map<String, Object> library : libraries) {
            report.append("\n%s:%s:%s\n".formatted(library.get("group"), library.get("name"), library.get("version")));
            describe(library, directory).forEach(line -> report.append("    " + line + "\n"));
        }
        texts.forEach((text, number) -> report.append("\n%s\n[%d]\n\n%s\n".formatted("=".repeat(80), number, text)));
        return report.toString();
    }

    private void takeStandardTexts(Map<String, Object> component) {
        for (Map<String, Object> licence : licencesOf(component)) {
            if (licence.remove("text") instanceof Map<?, ?> text) {
                byte[] bytes = Base64.getDecoder().decode((String) text.get("content"));
                standardTexts.put(nameOf(licence), new String(bytes, UTF_8));
            }
        }
    }

    private List<String> describe(Map<String, Object> library, Path directory) throws IOException {
        String jar = jarOf(library);
        Set<String> licences = new TreeSet<>();
        licencesOf(library).forEach(licence -> licences.add(nameOf(licence)));
        List<String> lines = new ArrayList<>(List.of("Licence: " + String.join(", ", licences)));
        boolean hasOwnLicence = false;
        try (ZipFile zip = new ZipFile(directory.resolve("lib").resolve(jar).toFile())) {
            for (ZipEntry entry : Collections.list(zip.entries())) {
                if (LICENCE_FILE.matcher(entry.getName()).matches()) {
                    String text = new String(zip.getInputStream(entry).readAllBytes(), UTF_8);
                    lines.add(number(text) + " " + entry.getName());
                    hasOwnLicence |= !entry.getName().contains("NOTICE");
                }
            }
        }
        List<Notice> own =
                notices.stream().filter(each -> jar.startsWith(each.jarPrefix())).toList();
        own.forEach(notice -> lines.add(standardText(notice.licence(), jar) + ": " + notice.text()));
        if (!hasOwnLicence && own.stream().noneMatch(notice -> licences.contains(notice.licence()))) {
            if (licences.isEmpty() || !WITHOUT_NOTICE.containsAll(licences)) {
                throw new IllegalStateException(jar + " lacks the copyright notice for its licence " + licences + ".");
            }
            licences.forEach(licence -> lines.add(standardText(licence, jar)));
        }
        return lines;
    }

    private String standardText(String licence, String jar) {
        if (!standardTexts.containsKey(licence)) {
            throw new IllegalStateException("The SBOM has no text of " + licence + ", which " + jar + " needs.");
        }
        return number(standardTexts.get(licence)) + " " + licence;
    }

    private String number(String text) {
        return "[" + texts.computeIfAbsent(text.replace("\r", "").stripTrailing(), _ -> texts.size() + 1) + "]";
    }

    private static void addRuntime(Map<String, Object> sbom) {
        String version = Runtime.version().toString();
        String purl = "pkg:generic/openjdk@" + URLEncoder.encode(version, UTF_8);
        Map<String, Object> runtime = new LinkedHashMap<>();
        runtime.put("type", "platform");
        runtime.put("bom-ref", purl);
        runtime.put("publisher", System.getProperty("java.vendor"));
        runtime.put("name", "openjdk");
        runtime.put("version", version);
        runtime.put("licenses", List.of(Map.of("expression", RUNTIME_LICENCE)));
        runtime.put("cpe", "cpe:2.3:a:oracle:openjdk:" + System.getProperty("java.version") + ":*:*:*:*:*:*:*");
        runtime.put("purl", purl);
        array(sbom.get("components")).add(runtime);

        Object varve = object(object(sbom.get("metadata")).get("component")).get("bom-ref");
        objects(sbom.get("dependencies")).stream()
                .filter(dependency -> varve.equals(dependency.get("ref")))
                .forEach(dependency -> array(dependency.get("dependsOn")).add(purl));
        array(sbom.get("dependencies")).add(Map.of("ref", purl));
    }

    private static String jarOf(Map<String, Object> library) {
        return library.get("name") + "-" + library.get("version") + ".jar";
    }

    private static List<Map<String, Object>> licencesOf(Map<String, Object> component) {
        return objects(component.getOrDefault("licenses", List.of())).stream()
                .map(choice -> object(choice.getOrDefault("license", choice)))
                .toList();
    }

    private static String nameOf(Map<String, Object> licence) {
        return (String) licence.getOrDefault("id", licence.getOrDefault("name", licence.get("expression")));
    }

    @SuppressWarnings("unchecked")
    private static Map<String, Object> object(Object json) {
        return (Map<String, Object>) json;
    }

    @SuppressWarnings("unchecked")
    private static List<Object> array(Object json) {
        return (List<Object>) json;
    }

    private static List<Map<String, Object>> objects(Object json) {
        return array(json).stream().map(Licences::object).toList();
    }

    /** Reads the value that begins at the current token. */
    private static Object read(JsonParser in) {
        if (in.isExpectedStartObjectToken()) {
            Map<String, Object> members = new LinkedHashMap<>();
            for (String name = in.nextName(); name != null; name = in.nextName()) {
                in.nextToken();
                members.put(name, read(in));
            }
            return members;
        }
        if (in.isExpectedStartArrayToken()) {
            List<Object> elements = new ArrayList<>();
            while (in.nextToken() != JsonToken.END_ARRAY) {
                elements.add(read(in));
            }
            return elements;
        }
        return in.hasToken(JsonToken.VALUE_STRING) ? in.getString() : new Literal(in.getString());
    }

    /** A number, a boolean or null. */
    private record Literal(String text) {}

    private static void write(Object json, JsonGenerator out) {
        switch (json) {
            case Map<?, ?> members -> {
                out.writeStartObject();
                members.forEach((name, value) -> write(value, out.writeName((String) name)));
                out.writeEndObject();
            }
            case List<?> elements -> {
                out.writeStartArray();
                elements.forEach(element -> write(element, out));
                out.writeEndArray();
            }
            case Literal literal -> out.writeRawValue(literal.text());
            default -> out.writeString((String) json);
        }
    }
}
