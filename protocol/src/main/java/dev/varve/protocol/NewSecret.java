package dev.varve.protocol;

/**
 * The answer of {@code POST /v1/users/NAME/secrets}. A server shows a secret only this once.
 *
 * @param id the ID of the secret, which is the part after {@code vrv_}
 * @param secret the whole secret
 */
public record NewSecret(String id, String secret) {

    public String toJson() {
        return JsonWriter.line(json -> {
            json.text("id", id);
            json.text("secret", secret);
        });
    }

    /** Reads the answer of a server of any version. */
    public static NewSecret parse(String text) {
        JsonFields json = JsonFields.parse(text);
        return new NewSecret(json.text("id"), json.text("secret"));
    }

    /** Omits the secret, so that it cannot get into a log. */
    @Override
    public String toString() {
        return "secret " + id;
    }
}
