package dev.varve.protocol;

import java.util.ArrayList;
import java.util.List;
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
     * Parses the body.
     *
     * @throws ProblemException if it has another form
     */
    public static UserJson parse(byte[] json) {
        return JsonBody.read(json, json.length, REMEDY, UserJson::user);
    }

    private static UserJson user(JsonParser parser) {
        boolean disabled = false;
        List<UserRight> rights = null;
        expect(parser.nextToken() == JsonToken.START_OBJECT, "The body is not a JSON object.");
        while (parser.nextToken() == JsonToken.PROPERTY_NAME) {
            String name = parser.currentName();
            JsonToken value = parser.nextToken();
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
                // What GET answers can be sent back: its other members are ignored.
                case "name", "secrets" -> parser.skipChildren();
                default -> throw malformed("There is no member \"" + name + "\".");
            }
        }
        expect(parser.nextToken() == null, "The body continues after the JSON object.");
        expect(rights != null, "There is no member \"rights\".");
        return new UserJson(disabled, rights == null ? List.of() : rights);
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
