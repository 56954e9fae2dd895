package dev.varve.protocol;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;

/**
 * The body of {@code PUT /v1/users/NAME}, such as
 * <code>{"disabled":false,"rights":[{"read":"conf/"},{"write":"app/"},{"monitor":true}]}</code>.
 *
 * @param disabled true if the user may do nothing
 * @param rights what the user may do
 */
public record UserJson(boolean disabled, List<UserRight> rights) {

    private static final String REMEDY = "Send an object such as"
            + " {\"rights\":[{\"read\":\"conf/\"},{\"write\":\"app/\"},{\"monitor\":true},{\"admin\":true}]}; nothing was"
            + " changed.";

    public UserJson {
        rights = List.copyOf(rights);
    }

    public String toJson() {
        return JsonWriter.object(json -> {
            json.flag("disabled", disabled);
            json.objects("rights", rights, UserRight::write);
        });
    }

    /**
     * Parses the body. It may be what {@code GET} has answered, but cannot change the name or the secrets in that.
     *
     * @param user the name of the user
     * @param secretIds the ids of the user's secrets
     * @throws ProblemException if it has another form
     */
    public static UserJson parse(byte[] json, String user, Set<String> secretIds) {
        return JsonBody.read(json, json.length, REMEDY, parser -> user(parser, user, secretIds));
    }

    private static UserJson user(JsonParser parser, String user, Set<String> secretIds) {
        Set<String> seen = new HashSet<>();
        boolean disabled = false;
        List<UserRight> rights = null;
        expect(parser.nextToken() == JsonToken.START_OBJECT, "The body is not a JSON object.");
        while (parser.nextToken() == JsonToken.PROPERTY_NAME) {
            String name = parser.currentName();
            JsonToken value = parser.nextToken();
            expect(seen.add(name), "The name \"" + ParameterText.shown(name) + "\" appears more than once.");
            switch (name) {
                case "disabled" -> {
                    expect(value.isBoolean(), "\"disabled\" is neither true nor false.");
                    disabled = value == JsonToken.VALUE_TRUE;
                }
                case "rights" -> {
                    expect(value == JsonToken.START_ARRAY, "\"rights\" is not an array.");
                    rights = new ArrayList<>();
                    while (parser.nextToken() != JsonToken.END_ARRAY) {
                        rights.add(right(parser));
                    }
                }
                case "name" ->
                    expect(
                            value == JsonToken.VALUE_STRING
                                    && parser.getString().equals(user),
                            "\"name\" differs from the name in the path, and a user cannot be renamed.");
                case "secrets" ->
                    expect(
                            secretIds(parser).equals(secretIds),
                            "\"secrets\" differs from the secrets of the user. Only the routes below"
                                    + " /v1/users/NAME/secrets change them.");
                default -> throw malformed("There is no member \"" + ParameterText.shown(name) + "\".");
            }
        }
        expect(parser.nextToken() == null, "The body continues after the JSON object.");
        expect(rights != null, "There is no member \"rights\".");
        return new UserJson(disabled, rights == null ? List.of() : rights);
    }

    /** Returns the ids in an array of secrets. A secret without one has an empty id. */
    private static Set<String> secretIds(JsonParser parser) {
        expect(parser.currentToken() == JsonToken.START_ARRAY, "\"secrets\" is not an array.");
        Set<String> ids = new HashSet<>();
        while (parser.nextToken() != JsonToken.END_ARRAY) {
            expect(parser.currentToken() == JsonToken.START_OBJECT, "A member of \"secrets\" is not an object.");
            String id = "";
            while (parser.nextToken() == JsonToken.PROPERTY_NAME) {
                boolean isId = parser.currentName().equals("id");
                if (parser.nextToken() == JsonToken.VALUE_STRING && isId) {
                    id = parser.getString();
                }
                parser.skipChildren();
            }
            ids.add(id);
        }
        return ids;
    }

    private static UserRight right(JsonParser parser) {
        expect(parser.currentToken() == JsonToken.START_OBJECT, "A right is not an object.");
        expect(parser.nextToken() == JsonToken.PROPERTY_NAME, "A right is empty.");
        String name = parser.currentName();
        JsonToken value = parser.nextToken();
        UserRight right = switch (name) {
            case "read", "write" -> {
                expect(value == JsonToken.VALUE_STRING, "\"" + name + "\" needs the beginning of keys as a string.");
                yield new UserRight(name, parser.getString());
            }
            case "monitor", "admin" -> {
                expect(value == JsonToken.VALUE_TRUE, "\"" + name + "\" can only be true.");
                yield new UserRight(name, "");
            }
            default -> throw malformed("There is no right \"" + name + "\".");
        };
        expect(parser.nextToken() == JsonToken.END_OBJECT, "A right has more than one member.");
        return right;
    }

    private static void expect(boolean holds, String otherwise) {
        if (!holds) {
            throw malformed(otherwise);
        }
    }

    private static ProblemException malformed(String detail) {
        return new ProblemException(ErrorCode.MALFORMED_BODY, detail, REMEDY);
    }
}
