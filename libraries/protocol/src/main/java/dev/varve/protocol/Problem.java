package dev.varve.protocol;

import java.nio.charset.StandardCharsets;

/**
 * An error response: {@code application/problem+json} of RFC 9457, with the additional members {@code code} and
 * {@code remedy}.
 *
 * @param code the error
 * @param detail a sentence that says what was wrong, with the limit and the actual value if there is one
 * @param remedy a sentence that says what to do about it
 * @param condition the index of the condition of a batch that does not hold; -1 for other errors
 * @param reason divides the code further for programs; empty for most errors
 * @param shard the shard that the reason concerns; -1 for none
 */
public record Problem(ErrorCode code, String detail, String remedy, int condition, String reason, int shard) {

    /** The media type of {@link #toJson}. */
    public static final String MEDIA_TYPE = "application/problem+json";

    public Problem(ErrorCode code, String detail, String remedy) {
        this(code, detail, remedy, -1);
    }

    public Problem(ErrorCode code, String detail, String remedy, int condition) {
        this(code, detail, remedy, condition, "", -1);
    }

    /** Returns this error in other words. */
    public Problem worded(String newDetail, String newRemedy) {
        return new Problem(code, newDetail, newRemedy, condition, reason, shard);
    }

    /** Encodes the problem as JSON in UTF-8, followed by a newline. */
    public byte[] toJson() {
        return JsonWriter.line(this::write).getBytes(StandardCharsets.UTF_8);
    }

    private void write(JsonWriter json) {
        json.text("type", "urn:varve:error:" + code.code());
        json.text("title", code.title());
        json.number("status", code.status());
        if (condition >= 0) {
            json.number("condition", condition);
        }
        json.text("code", code.code());
        if (!reason.isEmpty()) {
            json.text("reason", reason);
        }
        if (shard >= 0) {
            json.number("shard", shard);
        }
        json.text("detail", detail);
        json.text("remedy", remedy);
    }
}
