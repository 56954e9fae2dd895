package dev.varve.protocol;

import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.StreamReadConstraints;
import tools.jackson.core.TokenStreamFactory;
import tools.jackson.core.TokenStreamLocation;
import tools.jackson.core.exc.StreamConstraintsException;
import tools.jackson.core.exc.UnexpectedEndOfInputException;
import tools.jackson.core.json.JsonFactory;

/** Opens the JSON body of a request, which may be large. */
final class JsonBody {

    /** Enough for the deepest body: a batch that puts an item with a string in base64. */
    private static final int DEPTH_MAX = 7;

    /** A shorter body is parsed without regard to memory. No name or number of a longer one may exceed this. */
    private static final int SHORT_BYTES_MAX = 1 << 20;

    private static final JsonFactory FACTORY = JsonFactory.builder()
            // Keys from clients must not fill a table that outlives the request.
            .disable(TokenStreamFactory.Feature.CANONICALIZE_PROPERTY_NAMES)
            .disable(TokenStreamFactory.Feature.INTERN_PROPERTY_NAMES)
            .streamReadConstraints(StreamReadConstraints.builder()
                    .maxNestingDepth(DEPTH_MAX)
                    .maxNameLength(Integer.MAX_VALUE)
                    .maxStringLength(Integer.MAX_VALUE)
                    .maxNumberLength(Integer.MAX_VALUE)
                    .build())
            .build();

    private JsonBody() {}

    /**
     * Passes a parser of the body to the reader.
     *
     * @param valueBytesMax the largest value. A string that is too long for it even as base64 is not read to its end
     * @param remedy says which body to send instead
     * @throws ProblemException if the body is not JSON in a {@link TextEncoding}
     */
    static void parse(byte[] body, int length, int valueBytesMax, String remedy, Consumer<JsonParser> reader) {
        JsonFactory factory = length <= SHORT_BYTES_MAX
                ? FACTORY
                : FACTORY.rebuild()
                        .streamReadConstraints(StreamReadConstraints.builder()
                                .maxNestingDepth(DEPTH_MAX)
                                .maxNameLength(SHORT_BYTES_MAX)
                                .maxNumberLength(SHORT_BYTES_MAX)
                                .maxStringLength(Math.max(SHORT_BYTES_MAX, 4 * Math.ceilDiv(valueBytesMax, 3)))
                                .build())
                        .build();
        read(factory, body, length, remedy, parser -> {
            reader.accept(parser);
            return true;
        });
    }

    /** Like {@link #parse} for a short body, and returns the reader's result. */
    static <T> T read(byte[] body, int length, String remedy, Function<JsonParser, T> reader) {
        return read(FACTORY, body, length, remedy, reader);
    }

    private static <T> T read(
            JsonFactory factory, byte[] body, int length, String remedy, Function<JsonParser, T> reader) {
        TextEncoding encoding = TextEncoding.of(body, length);
        // The parser gets characters, because it would guess the encoding of bytes.
        try (JsonParser parser = factory.createParser(ObjectReadContext.empty(), encoding.reader(body, length))) {
            return reader.apply(parser);
        } catch (StreamConstraintsException e) {
            throw new ProblemException(
                    ErrorCode.VALUE_TOO_LARGE,
                    "A name or a value in the body is too long; the limit for a value in base64 is "
                            + factory.streamReadConstraints().getMaxStringLength() + " characters.",
                    "Send less, or start the server with a larger --max-value-bytes.");
        } catch (JacksonException e) {
            String detail = e.getCause() instanceof CharacterCodingException
                    ? "The body is not " + encoding.charset() + "."
                    : notJson(e);
            throw new ProblemException(ErrorCode.MALFORMED_BODY, detail, remedy);
        }
    }

    /** Returns the current string in UTF-8, or null if it contains half of a surrogate pair. */
    static byte @Nullable [] utf8(JsonParser parser) {
        if (parser.streamReadConstraints().getMaxNameLength() == Integer.MAX_VALUE) { // The body is short.
            return Utf8.encode(parser.getString());
        }
        Utf8Writer bytes = new Utf8Writer(); // As a String, the text would take five times its size.
        parser.readString(bytes);
        return bytes.finish();
    }

    /** Returns the bytes of the current string, which is base64 if the name of its member ends in 64. */
    static byte[] bytes(JsonParser parser, String name, String remedy) {
        byte[] text = utf8(parser);
        byte[] bytes = text != null && name.endsWith("64") ? Base64Text.decode(text) : text;
        if (bytes == null) {
            String flaw = name.endsWith("64") ? "is not valid base64." : "contains half of a surrogate pair.";
            throw new ProblemException(ErrorCode.MALFORMED_BODY, "\"" + name + "\" " + flaw, remedy);
        }
        return bytes;
    }

    /** Returns the current string or number, of a long one only the beginning. */
    static String shortText(JsonParser parser) {
        if (parser.currentToken().isNumeric()) {
            return parser.getString();
        }
        byte[] bytes = utf8(parser);
        return bytes == null
                ? ""
                : new String(bytes, 0, Math.min(bytes.length, SHORT_BYTES_MAX), StandardCharsets.UTF_8);
    }

    /** Describes where the body stops being valid JSON. The parser's own messages are meant for its developers. */
    private static String notJson(JacksonException failure) {
        TokenStreamLocation location = failure.getLocation();
        if (failure instanceof UnexpectedEndOfInputException) {
            return "The body ends before the JSON does.";
        }
        return location == null || location.getCharOffset() < 0
                ? "The body is not JSON."
                : "The body is not JSON: see character " + location.getCharOffset() + ", in line "
                        + location.getLineNr() + ".";
    }
}
