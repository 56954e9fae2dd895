package dev.varve.protocol;

import java.nio.charset.StandardCharsets;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.json.JsonFactory;

/**
 * An error response as a client reads it: the counterpart of {@link Problem}. Any part may be empty, because a proxy
 * may have sent the response. The code may be unknown, because the server may be newer.
 *
 * @param code the stable name of the error, as {@link ErrorCode#code} returns it
 * @param title the error in a few words
 * @param detail a sentence about this occurrence
 * @param remedy what to do about it
 * @param condition the index of the condition of a batch that does not hold; -1 for other errors
 * @param reason divides the code further; empty for most errors
 * @param shard the shard that the reason concerns; -1 for none
 */
public record ReceivedProblem(
        String code, String title, String detail, String remedy, int condition, String reason, int shard) {

    private static final JsonFactory FACTORY = new JsonFactory();
    private static final int SHOWN_CHARS_MAX = 300;

    /** Creates an error without a reason. */
    public ReceivedProblem(String code, String title, String detail, String remedy, int condition) {
        this(code, title, detail, remedy, condition, "", -1);
    }

    /** Parses the body of an error response. A body of another form becomes the detail. */
    public static ReceivedProblem parse(int status, byte[] body) {
        String code = "";
        String title = "";
        String detail = "";
        String remedy = "";
        String reason = "";
        int condition = -1;
        int shard = -1;
        try (JsonParser parser = FACTORY.createParser(ObjectReadContext.empty(), body)) {
            if (parser.nextToken() != JsonToken.START_OBJECT) {
                return unstructured(status, body);
            }
            while (parser.nextToken() == JsonToken.PROPERTY_NAME) {
                String name = parser.currentName();
                JsonToken value = parser.nextToken();
                if (value == JsonToken.VALUE_NUMBER_INT && name.equals("condition")) {
                    condition = parser.getIntValue();
                } else if (value == JsonToken.VALUE_NUMBER_INT && name.equals("shard")) {
                    shard = parser.getIntValue();
                }
                if (value != JsonToken.VALUE_STRING) {
                    parser.skipChildren();
                    continue;
                }
                switch (name) {
                    case "code" -> code = parser.getString();
                    case "title" -> title = parser.getString();
                    case "detail" -> detail = parser.getString();
                    case "remedy" -> remedy = parser.getString();
                    case "reason" -> reason = parser.getString();
                    default -> {}
                }
            }
        } catch (JacksonException noJson) {
            return unstructured(status, body);
        }
        if (title.isEmpty() && detail.isEmpty()) {
            title = "the server answered with status " + status;
        }
        return new ReceivedProblem(code, title, detail, remedy, condition, reason, shard);
    }

    private static ReceivedProblem unstructured(int status, byte[] body) {
        String text = new String(body, StandardCharsets.UTF_8).strip();
        if (text.length() > SHOWN_CHARS_MAX) {
            text = text.substring(0, SHOWN_CHARS_MAX) + "...";
        }
        return new ReceivedProblem("", "the server answered with status " + status, text, "", -1);
    }

    /** Returns whether the server reported this error. */
    public boolean is(ErrorCode error) {
        return code.equals(error.code());
    }

    /** Returns the whole description in one line. */
    public String message() {
        StringBuilder message = new StringBuilder(detail.isEmpty() ? title : detail);
        if (code.isEmpty() && !detail.isEmpty()) {
            message.insert(0, title + ": ");
        }
        if (!remedy.isEmpty()) {
            if (!message.isEmpty() && ".!?".indexOf(message.charAt(message.length() - 1)) < 0) {
                message.append('.');
            }
            message.append(' ').append(remedy);
        }
        return message.toString();
    }
}
