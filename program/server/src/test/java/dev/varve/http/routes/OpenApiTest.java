package dev.varve.http.routes;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.OpenApiPart;
import dev.varve.sequencer.failures.FailureReason;
import dev.varve.server.AllRoutes;
import dev.varve.service.Permission;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.json.JsonFactory;

/** The OpenAPI description says the same as the table of routes. */
class OpenApiTest {

    private static Map<?, ?> description = Map.of();

    @BeforeAll
    static void read() throws IOException {
        description = parse();
    }

    /** Returns the description as maps, lists and strings. */
    static Map<?, ?> parse() throws IOException {
        try (InputStream file = Objects.requireNonNull(Endpoints.class.getResourceAsStream("openapi.json"));
                JsonParser parser = new JsonFactory().createParser(ObjectReadContext.empty(), file)) {
            parser.nextToken();
            return (Map<?, ?>) value(parser);
        }
    }

    private static Object value(JsonParser parser) {
        if (parser.currentToken() == JsonToken.START_OBJECT) {
            Map<String, Object> members = new LinkedHashMap<>();
            while (parser.nextToken() != JsonToken.END_OBJECT) {
                String name = parser.currentName();
                parser.nextToken();
                members.put(name, value(parser));
            }
            return members;
        }
        if (parser.currentToken() == JsonToken.START_ARRAY) {
            List<Object> items = new ArrayList<>();
            while (parser.nextToken() != JsonToken.END_ARRAY) {
                items.add(value(parser));
            }
            return items;
        }
        return parser.getString();
    }

    /** What stands at a place of the description, such as {@code components}, {@code schemas}. */
    static Object at(Object from, String... names) {
        Object found = from;
        for (String name : names) {
            found = Objects.requireNonNull(((Map<?, ?>) found).get(name), () -> "no " + Arrays.toString(names));
        }
        return found;
    }

    /** The described operations, by method and path. Variable parts of paths are written as in the table. */
    private static Map<String, Map<?, ?>> operations() {
        Map<String, Map<?, ?>> operations = new TreeMap<>();
        ((Map<?, ?>) at(description, "paths"))
                .forEach((path, methods) -> ((Map<?, ?>) methods)
                        .forEach((method, operation) -> operations.put(
                                method.toString().toUpperCase(Locale.ROOT) + " "
                                        + path.toString().replaceAll("\\{[a-z]+}", "{id}"),
                                (Map<?, ?>) operation)));
        return operations;
    }

    /** The routes of the table, by method and path, without {@code HEAD}. */
    private static Map<String, Endpoint> routes() {
        Map<String, Endpoint> routes = new TreeMap<>();
        for (Endpoint endpoint : AllRoutes.TABLE.all()) {
            endpoint.methods().stream()
                    .filter(method -> !method.equals("HEAD"))
                    .forEach(method -> routes.put(method + " " + endpoint.path(), endpoint));
        }
        return routes;
    }

    @Test
    void everyRouteIsDescribed() {
        assertThat(operations()).containsOnlyKeys(routes().keySet());
    }

    @Test
    void theParametersAreThoseThatARouteTakes() {
        Map<String, Map<?, ?>> operations = operations();
        routes().forEach((name, endpoint) -> {
            if (endpoint.query() != null || !name.startsWith("GET ")) {
                assertThat(queryParameters(Objects.requireNonNull(operations.get(name))))
                        .as(name)
                        .containsExactlyInAnyOrderElementsOf(endpoint.query());
            }
        });
    }

    private static List<String> queryParameters(Map<?, ?> operation) {
        List<String> names = new ArrayList<>();
        for (Object each : (List<?>) at(operation, "parameters")) {
            Object reference = ((Map<?, ?>) each).get("$ref");
            Object parameter = reference == null
                    ? each
                    : at(description, reference.toString().substring(2).split("/"));
            if (at(parameter, "in").equals("query")) {
                names.add(at(parameter, "name").toString());
            }
        }
        return names;
    }

    @Test
    void onlyOpenRoutesNeedNoSecret() {
        Set<String> open = routes().entrySet().stream()
                .filter(route -> route.getValue().permission() == Permission.NONE)
                .map(Map.Entry::getKey)
                .collect(Collectors.toSet());
        Map<String, Map<?, ?>> described = operations();
        described.values().removeIf(operation -> !List.of().equals(operation.get("security")));
        assertThat(described).containsOnlyKeys(open);
    }

    @Test
    void thePartForKeysHasTheirRoutesAndAllThatTheseUse() throws IOException {
        byte[] part;
        try (InputStream file = Objects.requireNonNull(Endpoints.class.getResourceAsStream("openapi.json"))) {
            part = OpenApiPart.of(file.readAllBytes(), "keys");
        }
        Object keys;
        try (JsonParser parser = new JsonFactory().createParser(ObjectReadContext.empty(), part)) {
            parser.nextToken();
            keys = value(parser);
        }

        assertThat(((Map<?, ?>) at(keys, "paths")).keySet())
                .map(Object::toString)
                .containsExactly(
                        "/v1/key", "/v1/increment", "/v1/items", "/v1/keys", "/v1/read", "/v1/batch", "/v1/watch");
        assertThat(((Map<?, ?>) at(keys, "components", "schemas")).keySet())
                .map(Object::toString)
                .doesNotContain("Shard");
        assertThat(Pattern.compile("#/(components/[^\"]*)")
                        .matcher(new String(part, StandardCharsets.UTF_8))
                        .results())
                .map(reference -> reference.group(1).split("/"))
                .isNotEmpty()
                .allSatisfy(names -> assertThat(at(keys, names)).isEqualTo(at(description, names)));
    }

    @Test
    void everyErrorCodeIsListed() {
        assertThat((List<?>) at(description, "components", "schemas", "Problem", "properties", "code", "enum"))
                .map(Object::toString)
                .containsExactlyElementsOf(Arrays.stream(ErrorCode.values())
                        .map(ErrorCode::code)
                        .distinct()
                        .sorted()
                        .toList());
    }

    @Test
    void everyReasonIsListed() {
        assertThat((List<?>) at(description, "components", "schemas", "Problem", "properties", "reason", "enum"))
                .map(Object::toString)
                .containsExactlyElementsOf(Arrays.stream(FailureReason.values())
                        .map(FailureReason::code)
                        .sorted()
                        .toList());
    }
}
