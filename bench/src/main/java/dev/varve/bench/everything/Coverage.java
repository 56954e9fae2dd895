package dev.varve.bench.everything;

import dev.varve.client.EntryJson;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.TokenStreamContext;

/** Finds the commands and routes of a server that have no row. */
final class Coverage {

    /** The subcommands that work on keys. For others, one row of their command is enough. */
    private static final Pattern KEY_SUBCOMMAND = Pattern.compile("(XGROUP|XINFO) (?!HELP).*|MEMORY USAGE");

    private static final Set<String> LEFT_OUT = Set.of(
            "FLUSHALL", // It would delete the inputs of other rows. FLUSHDB stands for it.
            "CLUSTER", // These two need --resp-cluster.
            "ASKING");

    private static final Pattern NOT_ON_KEYS = Pattern.compile("[A-Z]+ /(|openapi.*|livez|readyz|metrics"
            + "|v1/(admin|backup|cluster|quotas|resp|shards|users|whoami)(/.*)?)");

    private Coverage() {}

    /**
     * Returns the names of the commands and of the routes on keys that no row covers.
     *
     * @param commands the reply to {@code COMMAND LIST}
     */
    static List<String> missing(List<Row> rows, List<String> commands, String openApi) {
        Set<String> covered =
                rows.stream().flatMap(row -> row.covered().stream()).collect(Collectors.toSet());
        return Stream.concat(
                        commands.stream()
                                .map(name -> name.toUpperCase(Locale.ROOT).replace('|', ' '))
                                .filter(name -> !name.contains(" ")
                                        || KEY_SUBCOMMAND.matcher(name).matches()),
                        routes(openApi).stream()
                                .filter(NOT_ON_KEYS.asMatchPredicate().negate()))
                .filter(name -> !covered.contains(name) && !LEFT_OUT.contains(name))
                .toList();
    }

    /** Returns the method and path of each operation: of each object {@code paths.PATH.METHOD}. */
    private static List<String> routes(String openApi) {
        List<String> routes = new ArrayList<>();
        try (JsonParser json = EntryJson.FACTORY.createParser(ObjectReadContext.empty(), openApi)) {
            while (json.nextToken() != null) {
                TokenStreamContext object = json.streamReadContext();
                if (json.currentToken() == JsonToken.START_OBJECT
                        && object.getNestingDepth() == 4
                        && "paths"
                                .equals(object.getParent()
                                        .getParent()
                                        .getParent()
                                        .currentName())) {
                    routes.add(object.getParent().currentName().toUpperCase(Locale.ROOT) + " "
                            + object.getParent().getParent().currentName());
                }
            }
        }
        return routes;
    }
}
