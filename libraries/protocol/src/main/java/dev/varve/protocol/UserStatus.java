package dev.varve.protocol;

import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A user, without secrets and their hashes: the answer of {@code /v1/users/NAME}.
 *
 * @param name the name
 * @param disabled true if the user may do nothing
 * @param rights what the user may do
 * @param secrets the secrets that the user has
 * @param usage how complete the last uses of the secrets are; null if the nodes were not asked
 * @param clients the clients that sent the latest requests without a secret; null unless the user is {@code anonymous}
 * @param revision the revision of the last change; 0 if there was none. It is sent as {@code ETag}, not in the JSON, so
 *     it is 0 in a parsed user
 */
public record UserStatus(
        String name,
        boolean disabled,
        List<UserRight> rights,
        List<Secret> secrets,
        @Nullable Usage usage,
        @Nullable List<Client> clients,
        long revision) {

    public UserStatus {
        rights = List.copyOf(rights);
        secrets = List.copyOf(secrets);
        clients = clients == null ? null : List.copyOf(clients);
    }

    /**
     * A secret, without its text.
     *
     * @param id the part of the secret after {@code vrv_}
     * @param created when it was created, in cluster time
     * @param expires when it expires, in cluster time; null for never
     * @param lastUsed its last use on any node; null if none is known
     */
    public record Secret(
            String id,
            Instant created,
            @Nullable Instant expires,
            @Nullable Instant lastUsed) {

        private void write(JsonWriter json) {
            json.text("id", id);
            json.time("created", created);
            json.time("expires", expires);
            json.time("lastUsed", lastUsed);
        }

        private static Secret read(JsonFields json) {
            return new Secret(
                    json.text("id"), json.time("created"), json.optionalTime("expires"), json.optionalTime("lastUsed"));
        }
    }

    /**
     * How complete the last uses of the secrets are.
     *
     * @param since the last start of a node. Earlier uses may be forgotten
     * @param silent the nodes whose uses are missing, because they did not answer
     */
    public record Usage(Instant since, List<String> silent) {

        public Usage {
            silent = List.copyOf(silent);
        }
    }

    /** The address of a client, and the time of its last request. */
    public record Client(String address, Instant time) {

        private void write(JsonWriter json) {
            json.text("address", address);
            json.time("time", time);
        }

        private static Client read(JsonFields json) {
            return new Client(json.text("address"), json.time("time"));
        }
    }

    /** Returns this user with the clients that send no secret. */
    public UserStatus withClients(List<Client> latest) {
        return new UserStatus(name, disabled, rights, secrets, usage, latest, revision);
    }

    /** The part of the user that {@code PUT} replaces. */
    public UserJson settings() {
        return new UserJson(disabled, rights);
    }

    public String toJson() {
        return JsonWriter.line(this::write);
    }

    /** The answer of {@code /v1/users}. */
    public static String toJson(List<UserStatus> users) {
        return JsonWriter.line(json -> json.objects("users", users, UserStatus::write));
    }

    /** The answer of {@code /v1/whoami}, which has only the name and the rights. */
    public String toWhoamiJson() {
        return JsonWriter.line(json -> {
            json.text("name", name);
            json.objects("rights", rights, UserRight::write);
        });
    }

    private void write(JsonWriter json) {
        json.text("name", name);
        json.flag("disabled", disabled);
        json.objects("rights", rights, UserRight::write);
        json.objects("secrets", secrets, Secret::write);
        if (usage != null) {
            json.time("usesKnownSince", usage.since());
            json.texts("silentNodes", usage.silent());
        }
        if (clients != null) {
            json.objects("requests", clients, Client::write);
        }
    }

    /** Reads one user, or the answer of {@code /v1/whoami}, from a server of any version. */
    public static UserStatus parse(String text) {
        return read(JsonFields.parse(text));
    }

    /** Reads the answer of {@code /v1/users} from a server of any version. */
    public static List<UserStatus> parseAll(String text) {
        return JsonFields.parse(text).objects("users", UserStatus::read);
    }

    private static UserStatus read(JsonFields json) {
        Instant since = json.optionalTime("usesKnownSince");
        return new UserStatus(
                json.text("name"),
                json.flag("disabled"),
                json.objects("rights", UserRight::read),
                json.objects("secrets", Secret::read),
                since == null ? null : new Usage(since, json.texts("silentNodes")),
                json.has("requests") ? json.objects("requests", Client::read) : null,
                0);
    }
}
