package dev.varve.server.http;

import dev.varve.protocol.JsonText;
import dev.varve.server.net.AnonymousClients;
import dev.varve.service.admin.SecretUsage;
import dev.varve.service.admin.UserStatus;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Users as JSON. */
final class UserPage {

    private UserPage() {}

    static byte[] of(List<UserStatus> users) {
        StringBuilder json = new StringBuilder(256).append("{\"users\":[");
        String separator = "";
        for (UserStatus user : users) {
            json.append(separator);
            user(json, user, Map.of());
            json.append('}');
            separator = ",";
        }
        return AnswerWriter.utf8(json.append("]}\n").toString());
    }

    /**
     * @param usage when the secrets were last used; null if the nodes were not asked
     * @param clients those that send no secret, if the page is about {@code anonymous}; otherwise null
     */
    static byte[] of(UserStatus user, @Nullable SecretUsage usage, @Nullable List<AnonymousClients.Seen> clients) {
        StringBuilder json = new StringBuilder(256);
        user(json, user, usage == null ? Map.of() : usage.lastUsed());
        if (usage != null) {
            json.append(",\"usesKnownSince\":\"").append(usage.since()).append("\",\"silentNodes\":[");
            String separator = "";
            for (String node : usage.silent()) {
                json.append(separator);
                JsonText.quote(json, node);
                separator = ",";
            }
            json.append(']');
        }
        if (clients != null) {
            json.append(",\"requests\":[");
            String separator = "";
            for (AnonymousClients.Seen client : clients) {
                json.append(separator).append("{\"address\":");
                JsonText.quote(json, client.address());
                json.append(",\"time\":\"").append(client.time()).append("\"}");
                separator = ",";
            }
            json.append(']');
        }
        return AnswerWriter.utf8(json.append("}\n").toString());
    }

    /** A new secret, which is never shown again. */
    static byte[] ofSecret(String secret) {
        // No character of a secret needs an escape.
        return AnswerWriter.utf8("{\"id\":\"" + secret.split("_", 3)[1] + "\",\"secret\":\"" + secret + "\"}\n");
    }

    /** The name and the rights of a caller. */
    static byte[] ofCaller(UserStatus user) {
        StringBuilder json = new StringBuilder(256).append("{\"name\":");
        JsonText.quote(json, user.name());
        rights(json, user.rights());
        return AnswerWriter.utf8(json.append("}\n").toString());
    }

    /** Without the end of the object. */
    private static void user(StringBuilder json, UserStatus user, Map<String, Instant> lastUsed) {
        json.append("{\"name\":");
        JsonText.quote(json, user.name());
        json.append(",\"disabled\":").append(user.disabled());
        rights(json, user.rights());
        json.append(",\"secrets\":[");
        String separator = "";
        for (UserStatus.SecretStatus secret : user.secrets()) {
            json.append(separator).append("{\"id\":\"").append(secret.id());
            json.append("\",\"created\":\"").append(secret.created()).append('"');
            if (secret.expires() != null) {
                json.append(",\"expires\":\"").append(secret.expires()).append('"');
            }
            if (lastUsed.containsKey(secret.id())) {
                json.append(",\"lastUsed\":\"")
                        .append(lastUsed.get(secret.id()))
                        .append('"');
            }
            json.append('}');
            separator = ",";
        }
        json.append(']');
    }

    private static void rights(StringBuilder json, List<UserStatus.Grant> rights) {
        json.append(",\"rights\":[");
        String separator = "";
        for (UserStatus.Grant right : rights) {
            json.append(separator).append("{\"").append(right.label()).append("\":");
            if (right.permission().isForKeys()) {
                JsonText.quote(json, right.prefix());
            } else {
                json.append(true);
            }
            json.append('}');
            separator = ",";
        }
        json.append(']');
    }
}
