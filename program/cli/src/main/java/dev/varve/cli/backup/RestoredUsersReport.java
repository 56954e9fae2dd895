package dev.varve.cli.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.backup.restore.LaterUsers;
import dev.varve.backup.restore.RestoreResult;
import dev.varve.backup.restore.UserDifference;
import dev.varve.backup.restore.UserPolicy;
import dev.varve.cli.Printable;
import dev.varve.sequencer.users.Right;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import tools.jackson.core.JsonGenerator;

/** Describes the users of a restored store, as text and as JSON. */
final class RestoredUsersReport {

    private RestoredUsersReport() {}

    static List<String> lines(RestoreResult result, UserPolicy policy, Path directory) {
        int users = result.users();
        if (policy == UserPolicy.DROP) {
            return List.of(Reports.count(users, "user") + " deleted. Requests need no secret, unless the server gets"
                    + " --first-admin-file");
        }
        LaterUsers later = result.laterUsers();
        List<String> lines = new ArrayList<>();
        if (later.applied().isEmpty()) {
            lines.add(
                    users == 0
                            ? "the store had no users"
                            : users == 1 ? "1, as it was then" : users + ", as they were then");
        } else {
            lines.add(users + ", with these later changes. --old-users restores them as they were then");
            later.applied().forEach(difference -> lines.add(describe(difference)));
        }
        if (!later.undone().isEmpty()) {
            lines.add("later additions are not restored: " + Reports.text(String.join(", ", later.undone())));
        }
        if (policy == UserPolicy.OLD) {
            lines.add("later changes are not applied, since --old-users was given");
        }
        if (later.locked()) {
            String command = later.administrators().isEmpty()
                    ? "add NAME --admin"
                    : "secret " + Reports.text(later.administrators().getFirst());
            lines.add("no administrator has a valid secret. Once the server runs: varve user " + command + " --data "
                    + directory);
        }
        return lines;
    }

    private static String describe(UserDifference difference) {
        String name = Reports.text(difference.name());
        if (difference.kind() == UserDifference.Kind.REMOVED) {
            return name + ": removed";
        }
        List<String> parts = new ArrayList<>();
        if (difference.kind() != UserDifference.Kind.CHANGED) {
            parts.add(word(difference.kind()));
        }
        difference.removedRights().forEach(right -> parts.add("loses " + describe(right)));
        difference.addedRights().forEach(right -> parts.add("gets " + describe(right)));
        difference.removedSecrets().forEach(id -> parts.add("loses secret " + Reports.text(id)));
        difference.addedSecrets().forEach(id -> parts.add("gets secret " + Reports.text(id)));
        difference.shortenedSecrets().forEach(id -> parts.add("secret " + Reports.text(id) + " expires earlier"));
        return name + ": " + String.join(", ", parts);
    }

    private static String describe(Right right) {
        String prefix = right.prefix().length == 0 ? "\"\"" : Printable.of(right.prefix());
        return word(right.kind()) + (isForKeys(right) ? " " + prefix : "");
    }

    private static boolean isForKeys(Right right) {
        return right.kind() == Right.Kind.READ || right.kind() == Right.Kind.WRITE;
    }

    private static String word(Enum<?> constant) {
        return constant.name().toLowerCase(Locale.ROOT);
    }

    static void write(JsonGenerator out, RestoreResult result, UserPolicy policy) {
        LaterUsers later = result.laterUsers();
        out.writeObjectPropertyStart("users");
        out.writeNumberProperty("kept", policy == UserPolicy.DROP ? 0 : result.users());
        out.writeNumberProperty("deleted", policy == UserPolicy.DROP ? result.users() : 0);
        writeTexts(out, "changedSince", later.names());
        out.writeBooleanProperty("changesComplete", policy != UserPolicy.OLD);
        Reports.writeObjects(out, "applied", later.applied(), RestoredUsersReport::write);
        writeTexts(out, "additionsUndone", later.undone());
        out.writeBooleanProperty("administratorNeedsSecret", later.locked());
        out.writeEndObject();
    }

    private static void write(JsonGenerator out, UserDifference difference) {
        out.writeStringProperty("name", difference.name());
        out.writeStringProperty("change", word(difference.kind()));
        Reports.writeObjects(out, "removedRights", difference.removedRights(), RestoredUsersReport::write);
        Reports.writeObjects(out, "addedRights", difference.addedRights(), RestoredUsersReport::write);
        writeTexts(out, "removedSecrets", difference.removedSecrets());
        writeTexts(out, "addedSecrets", difference.addedSecrets());
        writeTexts(out, "shortenedSecrets", difference.shortenedSecrets());
    }

    private static void write(JsonGenerator out, Right right) {
        if (isForKeys(right)) {
            out.writeStringProperty(word(right.kind()), new String(right.prefix(), UTF_8));
        } else {
            out.writeBooleanProperty(word(right.kind()), true);
        }
    }

    private static void writeTexts(JsonGenerator out, String name, List<String> texts) {
        out.writeArrayPropertyStart(name);
        texts.forEach(out::writeString);
        out.writeEndArray();
    }
}
