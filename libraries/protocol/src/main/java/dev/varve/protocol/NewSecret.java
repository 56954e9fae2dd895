package dev.varve.protocol;

import org.jspecify.annotations.Nullable;

/**
 * The answer of {@code POST /v1/users/NAME/secrets}. A server shows a secret only this once.
 *
 * @param id the ID of the secret, which is the part after {@code vrv_}
 * @param secret the whole secret
 */
public record NewSecret(String id, String secret) {

    public String toJson() {
        return toJson(null);
    }

    /** Adds a warning, unless it is null. That says why the secret does not work in all shards yet. */
    public String toJson(@Nullable String warning) {
        return JsonWriter.line(json -> {
            json.text("id", id);
            json.text("secret", secret);
            if (warning != null) {
                json.text("warning", warning);
            }
        });
    }

    /** Reads the answer of a server of any version. */
    public static NewSecret parse(String text) {
        JsonFields json = JsonFields.parse(text);
        return new NewSecret(json.text("id"), json.text("secret"));
    }

    /** Returns the warning in an answer, or null. */
    public static @Nullable String warning(String text) {
        return JsonFields.parse(text).optionalText("warning");
    }

    /** Omits the secret, so that it cannot get into a log. */
    @Override
    public String toString() {
        return "secret " + id;
    }
}
