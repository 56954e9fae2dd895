package dev.varve.http.routes;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.joining;
import static java.util.stream.Collectors.mapping;
import static java.util.stream.Collectors.toList;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.ErrorCode;
import dev.varve.testkit.GoldenFile;
import dev.varve.testkit.Markdown;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Generates docs/reference/routes.md from {@code openapi.json}. */
class RoutesReferenceTest {

    private static final String INTRODUCTION = """
            # HTTP routes

            This page lists every route with its rules, its parameters and the fields of its JSON. A server returns the
            same description at `/openapi.json`. [HTTP](../manual/http.md) introduces the routes for keys with examples.
            Some [rules](#rules-for-all-routes) hold for all routes, and any route can answer with an [error](#errors).

            """;

    /** The parameters that many routes have. The page describes them once. */
    private static final List<String> COMMON =
            List.of("timeout", "consistency", "minRevision", "durability", "idempotencyKey");

    private static final Pattern VARIABLE = Pattern.compile("\\{(\\w+)}");

    /** A link to a heading of the page, after {@link Markdown#escape}. */
    private static final Pattern ESCAPED_LINK = Pattern.compile("\\\\(\\[[^]]+]\\(#[\\w-]+\\))");

    /** The member of an enum's schema that explains each value. */
    private static final String MEANINGS = "x-meanings";

    private static final String PARAMETERS = "\n| parameter | meaning |\n| --- | --- |\n";

    private final Map<?, ?> api = OpenApiTest.parse();
    private final List<String> undescribed = new ArrayList<>();

    RoutesReferenceTest() throws IOException {}

    private static Map<?, ?> map(Object parent, String name) {
        return ((Map<?, ?>) parent).get(name) instanceof Map<?, ?> map ? map : Map.of();
    }

    private static List<?> list(Object parent, String name) {
        return ((Map<?, ?>) parent).get(name) instanceof List<?> list ? list : List.of();
    }

    private static String text(Object parent, String name) {
        return Objects.toString(((Map<?, ?>) parent).get(name), "");
    }

    private static String escape(String text) {
        return ESCAPED_LINK.matcher(Markdown.escape(text)).replaceAll("$1");
    }

    /** Returns a description as Markdown. Empty lines separate its paragraphs, headings, tables and code blocks. */
    private static String blocks(String description) {
        StringBuilder blocks = new StringBuilder();
        for (String block : description.strip().split("\n\n", -1)) {
            if (block.startsWith("```")) {
                blocks.append("\n" + block + "\n");
            } else if (block.startsWith("|")) {
                blocks.append("\n" + escape(block) + "\n");
            } else {
                blocks.append(Markdown.paragraph(block.startsWith("#") ? "#" + block : escape(block)));
            }
        }
        return blocks.toString();
    }

    /** Returns the name of the component to which a part refers, or an empty string. */
    private static String target(Object part) {
        return text(part, "$ref").replaceAll(".*/", "");
    }

    private Object resolve(Object part) {
        String reference = text(part, "$ref");
        return reference.isEmpty()
                ? part
                : OpenApiTest.at(api, reference.substring(2).split("/", -1));
    }

    private static List<?> variants(Object schema) {
        return Stream.<Object>concat(list(schema, "oneOf").stream(), list(schema, "anyOf").stream())
                .toList();
    }

    /** Returns whether a component has a section. Other components, such as {@code Time}, stand in place. */
    private static boolean hasSection(Object schema) {
        return !text(schema, "description").isEmpty();
    }

    /** Returns the possible types or values of a schema. */
    private List<String> types(Object schema) {
        if (!target(schema).isEmpty()) {
            return hasSection(resolve(schema))
                    ? List.of("[%s](#%s)".formatted(target(schema), Markdown.anchor(target(schema))))
                    : types(resolve(schema));
        }
        if (!map(schema, MEANINGS).isEmpty()) {
            return List.of("[string](#errors)");
        }
        if (!list(schema, "enum").isEmpty() || !text(schema, "const").isEmpty()) {
            return Stream.<Object>concat(list(schema, "enum").stream(), Stream.of(text(schema, "const")))
                    .filter(value -> !value.equals(""))
                    .map(value -> "`" + value + "`")
                    .toList();
        }
        if (text(schema, "type").equals("array")) {
            return List.of(map(schema, "items").isEmpty() ? "array" : "array of " + type(map(schema, "items")));
        }
        if (text(schema, "type").isEmpty()) {
            return variants(schema).stream()
                    .flatMap(variant -> types(variant).stream())
                    .toList();
        }
        return list(schema, "type").isEmpty()
                ? List.of(text(schema, "type"))
                : list(schema, "type").stream().map(Object::toString).toList();
    }

    private String type(Object schema) {
        return alternatives(types(schema));
    }

    private static String alternatives(List<String> types) {
        List<String> all = types.stream().distinct().toList();
        return all.size() < 2
                ? String.join("", all)
                : String.join(", ", all.subList(0, all.size() - 1)) + " or " + all.getLast();
    }

    private String parameterRow(Object parameter) {
        String name = text(parameter, "name");
        String place = text(parameter, "in");
        Object schema = map(parameter, "schema");
        String values = type(schema).replace("boolean", "`true` or `false`");
        String minimum = text(schema, "minimum");
        String maximum = text(schema, "maximum");
        if (text(parameter, "description").isEmpty()) {
            undescribed.add(name);
        }
        return Markdown.row(
                "`" + (place.equals("path") ? name.toUpperCase(Locale.ROOT) : name) + "`"
                        + (place.equals("query") ? "" : " (" + place + ")"),
                (place.equals("query") && text(parameter, "required").equals("true") ? "**Required.** " : "")
                        + Markdown.escape(text(parameter, "description"))
                        + (values.matches("`.*`") && !values.equals("`*`") ? " Values: " + values + "." : "")
                        + (minimum.matches("[01]?") || !maximum.isEmpty() ? "" : " At least " + minimum + ".")
                        + (maximum.isEmpty() ? "" : " From " + minimum + " to " + maximum + "."));
    }

    /** A field of an object, with what all variants of the object say about it. */
    private record Field(List<String> types, StringBuilder meaning) {}

    /** Collects the fields of a schema and of the objects in it, by paths such as {@code jobs[].kind}. */
    private void collect(Object schema, String prefix, Map<String, Field> fields) {
        map(schema, "properties").forEach((name, property) -> {
            Field field = fields.computeIfAbsent(prefix + name, _ -> new Field(new ArrayList<>(), new StringBuilder()));
            field.types().addAll(types(property));
            if (field.meaning().isEmpty()) {
                field.meaning().append(text(property, "description"));
            }
            collect(property, prefix + name + ".", fields);
        });
        if (!map(schema, "items").isEmpty()) {
            collect(map(schema, "items"), prefix.replaceAll("\\.$", "") + "[].", fields);
        }
        variants(schema).forEach(variant -> collect(variant, prefix, fields));
    }

    private String fieldTable(String owner, Object schema) {
        Map<String, Field> fields = new LinkedHashMap<>();
        collect(schema, "", fields);
        StringBuilder table = new StringBuilder();
        // The variants of an object may name its fields in turns.
        Map<String, List<String>> groups = fields.keySet().stream()
                .collect(groupingBy(path -> path.replaceAll("[.\\[].*", ""), LinkedHashMap::new, toList()));
        groups.values().stream().flatMap(List::stream).forEach(path -> {
            Field field = Objects.requireNonNull(fields.get(path));
            if (field.meaning().isEmpty()) {
                undescribed.add(owner + " " + path);
            }
            String type = alternatives(field.types());
            String meaning = Markdown.escape(field.meaning().toString());
            table.append(
                    type.startsWith("`") && type.contains(",")
                            ? Markdown.row("`" + path + "`", "string", meaning + " Values: " + type + ".")
                            : Markdown.row("`" + path + "`", type, meaning));
        });
        return table.isEmpty() ? "" : "\n| field | type | meaning |\n| --- | --- | --- |\n" + table;
    }

    /** Describes the body of a request, or an answer. */
    private String message(String route, String title, Object message) {
        Object json = map(map(map(message, "content"), "application/json"), "schema");
        String headers = map(message, "headers").keySet().stream()
                .map(name -> "`" + name + "`")
                .collect(joining(", "));
        return Markdown.paragraph("**" + title + ":** " + escape(text(message, "description"))
                        + (type(json).contains("](") ? " JSON: " + type(json) + "." : "")
                        + (headers.isEmpty() ? "" : " Headers: " + headers + "."))
                + fieldTable(route, json);
    }

    private String section(String route, Object operation) {
        StringBuilder section = new StringBuilder("\n### " + route + "\n");
        section.append(blocks(text(operation, "summary") + " " + text(operation, "description")));
        String own = list(operation, "parameters").stream()
                .filter(parameter -> !COMMON.contains(target(parameter)))
                .map(parameter -> parameterRow(resolve(parameter)))
                .collect(joining());
        String common = list(operation, "parameters").stream()
                .filter(parameter -> COMMON.contains(target(parameter)))
                .map(parameter -> "`" + text(resolve(parameter), "name") + "`")
                .collect(joining(", "));
        section.append(own.isEmpty() ? "" : PARAMETERS + own);
        section.append(
                common.isEmpty() ? "" : Markdown.paragraph("[Common parameters](#common-parameters): " + common + "."));
        if (!map(operation, "requestBody").isEmpty()) {
            section.append(message(route, "Body", map(operation, "requestBody")));
        }
        map(operation, "responses").forEach((status, response) -> {
            if (!status.equals("default")) {
                section.append(message(route, "Answer " + status, response));
            }
        });
        return section.toString();
    }

    /** Returns the meanings of the values of a field of an error, which must explain exactly the listed values. */
    private Map<?, ?> meanings(String field) {
        Object schema = OpenApiTest.at(api, "components", "schemas", "Problem", "properties", field);
        assertThat(List.copyOf(map(schema, MEANINGS).keySet())).as(field).isEqualTo(list(schema, "enum"));
        return map(schema, MEANINGS);
    }

    private String errors() {
        StringBuilder errors = new StringBuilder("\n## Errors\n");
        errors.append(Markdown.paragraph("The body of an error is a [Problem](#problem)."));
        errors.append("\n| status | `code` | cause |\n| --- | --- | --- |\n");
        Map<?, ?> codes = meanings("code");
        Stream.of(ErrorCode.values())
                .collect(groupingBy(
                        ErrorCode::code, LinkedHashMap::new, mapping(each -> "" + each.status(), joining(", "))))
                .forEach((code, statuses) ->
                        errors.append(Markdown.row(statuses, "`" + code + "`", escape(text(codes, code)))));
        errors.append("\n### Reasons\n");
        errors.append(Markdown.paragraph("Some errors have the field `reason`, which divides their `code` further."));
        errors.append("\n| `reason` | cause |\n| --- | --- |\n");
        meanings("reason")
                .forEach((reason, cause) -> errors.append(Markdown.row("`" + reason + "`", escape(cause.toString()))));
        return errors.toString();
    }

    private String page() {
        StringBuilder page = new StringBuilder(INTRODUCTION + "| route | what it does |\n| --- | --- |\n");
        Map<String, StringBuilder> groups = new LinkedHashMap<>();
        for (Object tag : list(api, "tags")) {
            String heading = "\n## Routes: " + text(tag, "name") + "\n";
            groups.put(text(tag, "name"), new StringBuilder(heading + blocks(text(tag, "description"))));
        }
        map(api, "paths")
                .forEach((path, methods) -> ((Map<?, ?>) methods).forEach((method, operation) -> {
                    // mdBook takes braces at the end of a heading for its attributes.
                    String route = method.toString().toUpperCase(Locale.ROOT) + " "
                            + VARIABLE.matcher(path.toString())
                                    .replaceAll(name -> name.group(1).toUpperCase(Locale.ROOT));
                    page.append(Markdown.row(
                            "[`%s`](#%s)".formatted(route, Markdown.anchor(route)),
                            Markdown.escape(text(operation, "summary"))));
                    String tag = list(operation, "tags").getFirst().toString();
                    Objects.requireNonNull(groups.get(tag), tag).append(section(route, operation));
                }));
        // The first paragraph says what Varve is.
        String rules = text(map(api, "info"), "description").split("\n\n", 2)[1];
        page.append("\n## Rules for all routes\n").append(blocks(rules));
        Object components = map(api, "components");
        page.append("\n## Common parameters\n").append(PARAMETERS);
        COMMON.forEach(name -> page.append(parameterRow(map(map(components, "parameters"), name))));
        page.append("\n## Headers of answers\n\n| header | meaning |\n| --- | --- |\n");
        map(components, "headers")
                .forEach((name, header) ->
                        page.append(Markdown.row("`" + name + "`", Markdown.escape(text(header, "description")))));
        page.append(errors()).append(String.join("", groups.values())).append("\n## JSON objects\n");
        page.append(Markdown.paragraph("`jobs[].kind` means the field `kind` of each element of the array `jobs`."));
        map(components, "schemas").forEach((name, schema) -> {
            String fields = fieldTable(name.toString(), schema);
            if (hasSection(schema)) {
                page.append("\n### " + name + "\n")
                        .append(blocks(text(schema, "description")))
                        .append(fields);
            } else if (!fields.isEmpty()) {
                undescribed.add(name.toString());
            }
        });
        return page.toString();
    }

    @Test
    void thePageHasEveryRoute() throws IOException {
        GoldenFile.comparePage("routes.md", page());
    }

    @Test
    void everyParameterAndFieldIsDescribed() {
        assertThat(page()).contains("| `certificates[].port` | `http` or `raft` |");
        assertThat(undescribed)
                .as("parts of openapi.json without a description")
                .isEmpty();
    }
}
