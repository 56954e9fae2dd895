package dev.varve.cli.user;

import dev.varve.client.EntryJson;
import dev.varve.protocol.JsonText;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;

/**
 * A user as the server shows it. Unknown fields are skipped, so that a server may be newer than this program.
 *
 * @param rights what the user may do, in the order of the server
 * @param secrets the secrets without their text
 * @param clients of {@code anonymous}: the clients that sent the latest requests without a secret
 * @param usage how complete the times of the last uses are
 */
record UserPage(
        String name, boolean disabled, Set<Right> rights, List<Secret> secrets, List<Client> clients, Usage usage) {

    /**
     * A right.
     *
     * @param name {@code read}, {@code write}, {@code monitor} or {@code admin}
     * @param prefix the prefix of the keys; empty for {@code monitor} and {@code admin}
     */
    record Right(String name, String prefix) {

        private boolean isForKeys() {
            return name.equals("read") || name.equals("write");
        }

        @Override
        public String toString() {
            return isForKeys() ? name + " " + (prefix.isEmpty() ? "\"\"" : prefix) : name;
        }
    }

    /** A secret: its id, and when it was created, expires and was last used. A missing time is empty. */
    record Secret(String id, String created, String expires, String lastUsed) {}

    /**
     * How complete the times of the last uses are.
     *
     * @param since from when on the nodes know of every use; empty if the server does not say
     * @param silent the nodes whose uses are missing
     */
    record Usage(String since, List<String> silent) {}

    /** A client: its address, and when it sent its last request. */
    record Client(String address, String time) {}

    /** Returns this user with other rights. */
    UserPage with(Set<Right> others) {
        return new UserPage(name, disabled, others, secrets, clients, usage);
    }

    /** Returns this user, switched off or on. */
    UserPage with(boolean off) {
        return new UserPage(name, off, rights, secrets, clients, usage);
    }

    static UserPage parse(String json) {
        try (JsonParser parser = EntryJson.FACTORY.createParser(ObjectReadContext.empty(), json)) {
            parser.nextToken();
            return user(parser);
        }
    }

    /** Parses the page of all users. */
    static List<UserPage> parseAll(String json) {
        List<UserPage> users = new ArrayList<>();
        try (JsonParser parser = EntryJson.FACTORY.createParser(ObjectReadContext.empty(), json)) {
            parser.nextToken();
            while (parser.nextToken() == JsonToken.PROPERTY_NAME) {
                boolean wanted = parser.currentName().equals("users");
                parser.nextToken();
                if (wanted) {
                    while (parser.nextToken() == JsonToken.START_OBJECT) {
                        users.add(user(parser));
                    }
                } else {
                    parser.skipChildren();
                }
            }
        }
        return users;
    }

    private static UserPage user(JsonParser parser) {
        String name = "";
        boolean disabled = false;
        Set<Right> rights = new LinkedHashSet<>();
        List<Secret> secrets = new ArrayList<>();
        List<Client> clients = new ArrayList<>();
        String since = "";
        List<String> silent = new ArrayList<>();
        while (parser.nextToken() == JsonToken.PROPERTY_NAME) {
            String field = parser.currentName();
            JsonToken value = parser.nextToken();
            switch (field) {
                case "name" -> name = parser.getString();
                case "disabled" -> disabled = value == JsonToken.VALUE_TRUE;
                case "rights" -> {
                    while (parser.nextToken() == JsonToken.START_OBJECT) {
                        rights.add(right(parser));
                    }
                }
                case "secrets" -> {
                    while (parser.nextToken() == JsonToken.START_OBJECT) {
                        Map<String, String> secret = texts(parser);
                        secrets.add(new Secret(
                                secret.getOrDefault("id", ""),
                                secret.getOrDefault("created", ""),
                                secret.getOrDefault("expires", ""),
                                secret.getOrDefault("lastUsed", "")));
                    }
                }
                case "requests" -> {
                    while (parser.nextToken() == JsonToken.START_OBJECT) {
                        Map<String, String> client = texts(parser);
                        clients.add(new Client(client.getOrDefault("address", ""), client.getOrDefault("time", "")));
                    }
                }
                case "usesKnownSince" -> since = parser.getString();
                case "silentNodes" -> {
                    while (parser.nextToken() == JsonToken.VALUE_STRING) {
                        silent.add(parser.getString());
                    }
                }
                default -> parser.skipChildren();
            }
        }
        return new UserPage(name, disabled, rights, secrets, clients, new Usage(since, silent));
    }

    private static Right right(JsonParser parser) {
        Right right = new Right("", "");
        while (parser.nextToken() == JsonToken.PROPERTY_NAME) {
            String name = parser.currentName();
            right = new Right(name, parser.nextToken() == JsonToken.VALUE_STRING ? parser.getString() : "");
        }
        return right;
    }

    /** Returns the fields of an object that are text. */
    private static Map<String, String> texts(JsonParser parser) {
        Map<String, String> texts = new HashMap<>();
        while (parser.nextToken() == JsonToken.PROPERTY_NAME) {
            String name = parser.currentName();
            if (parser.nextToken() == JsonToken.VALUE_STRING) {
                texts.put(name, parser.getString());
            } else {
                parser.skipChildren();
            }
        }
        return texts;
    }

    /** Returns the body that gives a user these rights. */
    static String json(boolean disabled, Set<Right> rights) {
        StringBuilder json = new StringBuilder("{\"disabled\":" + disabled + ",\"rights\":[");
        String separator = "";
        for (Right right : rights) {
            json.append(separator).append("{\"").append(right.name()).append("\":");
            if (right.isForKeys()) {
                JsonText.quote(json, right.prefix());
            } else {
                json.append(true);
            }
            json.append('}');
            separator = ",";
        }
        return json.append("]}").toString();
    }

    /** Returns the rights for people. */
    String words() {
        String list = rights.stream().map(Right::toString).collect(Collectors.joining(", "));
        return (list.isEmpty() ? "no rights" : list) + (disabled ? " (disabled)" : "");
    }
}
