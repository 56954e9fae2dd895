package dev.varve.protocol;

import java.io.ByteArrayInputStream;
import java.io.InputStreamReader;
import java.io.Reader;
import java.nio.charset.CharacterCodingException;
import java.util.function.Consumer;
import java.util.function.Function;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonParser;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.StreamReadConstraints;
import tools.jackson.core.TokenStreamFactory;
import tools.jackson.core.TokenStreamLocation;
import tools.jackson.core.exc.UnexpectedEndOfInputException;
import tools.jackson.core.json.JsonFactory;

/** Opens the JSON body of a request, which may be large. */
final class JsonBody {

    /** Enough for the deepest body: an object in an array, which has operations with members. */
    private static final int DEPTH_MAX = 5;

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
     * @param remedy says which body to send instead
     * @throws ProblemException if the body is not JSON in a {@link TextEncoding}
     */
    static void parse(byte[] body, int length, String remedy, Consumer<JsonParser> reader) {
        read(body, length, remedy, parser -> {
            reader.accept(parser);
            return true;
        });
    }

    /** Like {@link #parse}, and returns the reader's result. */
    static <T> T read(byte[] body, int length, String remedy, Function<JsonParser, T> reader) {
        TextEncoding encoding = TextEncoding.of(body, length);
        int from = encoding.markBytes();
        // The parser gets characters, because it would guess the encoding of bytes.
        Reader characters = new InputStreamReader(
                new ByteArrayInputStream(body, from, length - from),
                encoding.charset().newDecoder());
        try (JsonParser parser = FACTORY.createParser(ObjectReadContext.empty(), characters)) {
            return reader.apply(parser);
        } catch (JacksonException e) {
            String detail = e.getCause() instanceof CharacterCodingException
                    ? "The body is not " + encoding.charset() + "."
                    : notJson(e);
            throw new ProblemException(ErrorCode.MALFORMED_BODY, detail, remedy);
        }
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
