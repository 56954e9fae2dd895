package dev.varve.backup.restore;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.catalog.Period;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.sequencer.users.Right;
import dev.varve.sequencer.users.User;
import dev.varve.sequencer.users.UserRow;
import dev.varve.storage.engine.StoreRestore;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.UnsupportedVersionException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The changes of users after a restored moment. All lists are in the order of the names.
 *
 * @param names the users that were added, changed or removed since the moment
 * @param applied the {@link Revocations} that the restored store has
 * @param undone the users that lack a later addition
 * @param administrators the restored users with the right {@code admin}
 * @param locked true if the applied changes leave none of them a valid secret
 */
public record LaterUsers(
        List<String> names,
        List<UserDifference> applied,
        List<String> undone,
        List<String> administrators,
        boolean locked) {

    /** The result of a restore that does not look for later changes. */
    static final LaterUsers UNREAD = new LaterUsers(List.of(), List.of(), List.of(), List.of(), false);

    /**
     * Writes the later removals into an unfinished store.
     *
     * @param catalog that of the root
     * @param period the period that has the moment
     * @throws BackupException if a gap or damage may hide a removal
     */
    static LaterUsers apply(
            ReplayedStore replayed, Catalog catalog, Period period, RestoredMoment moment, ProgressListener progress)
            throws IOException {
        SortedMap<byte[], byte[]> rows = SystemTable.USERS.entries(replayed.state());
        ArchivedUsers archived;
        try {
            archived = ArchivedUsers.read(catalog, period, moment, rows, replayed, progress);
        } catch (UnsupportedVersionException e) {
            throw new BackupException(
                    "Cannot read which users and secrets were removed after the moment: " + e.getMessage()
                            + ". Restore with a newer Varve, or give --old-users to restore the users as they were.",
                    e);
        }
        SortedMap<String, User> then = decode(rows);
        List<SortedMap<String, User>> later =
                archived.ends().stream().map(LaterUsers::decode).toList();
        long nowMicros = replayed.nowMicros();
        SortedMap<String, User> restored = Revocations.apply(then, later, nowMicros);
        List<UserDifference> applied = differences(then, restored);
        if (!archived.isComplete()) {
            throw incomplete(applied);
        }
        for (UserDifference difference : applied) {
            write(replayed.store(), difference.name(), restored.get(difference.name()));
        }
        return new LaterUsers(
                namesThatDiffer(then, later),
                applied,
                namesThatDiffer(restored, later.isEmpty() ? later : List.of(later.getLast())),
                restored.values().stream()
                        .filter(user -> user.has(Right.Kind.ADMIN))
                        .map(User::name)
                        .toList(),
                !applied.isEmpty() && !Revocations.hasAdministrator(restored, nowMicros));
    }

    private static BackupException incomplete(List<UserDifference> known) {
        String names = known.stream().map(UserDifference::name).collect(Collectors.joining(", "));
        return new BackupException("Cannot read which users and secrets were removed after the moment: the repository"
                + " has a gap or damage after it. 'varve backup verify' names damaged objects. If the store still runs,"
                + " make a new backup, and repeat the command. Otherwise give --old-users to restore the users as they"
                + " were, and repeat the removals."
                + (known.isEmpty() ? "" : " The readable part changes these users: " + names + "."));
    }

    /** Like a server, it takes a row that it cannot read for a user who may do nothing. */
    private static SortedMap<String, User> decode(SortedMap<byte[], byte[]> rows) {
        SortedMap<String, User> users = new TreeMap<>();
        users.put(User.ANONYMOUS, User.administrator(User.ANONYMOUS));
        rows.forEach((key, value) -> {
            String name = new String(key, 1, key.length - 1, StandardCharsets.US_ASCII);
            try {
                users.put(name, UserRow.decode(key, value, 0));
            } catch (IllegalArgumentException e) {
                users.put(name, new User(name, true, List.of(), List.of(), 0));
            }
        });
        return users;
    }

    private static List<UserDifference> differences(SortedMap<String, User> before, SortedMap<String, User> after) {
        SortedSet<String> names = new TreeSet<>(before.keySet());
        names.addAll(after.keySet());
        return names.stream()
                .map(name -> UserDifference.of(name, before.get(name), after.get(name)))
                .filter(difference -> !difference.isEmpty())
                .toList();
    }

    private static List<String> namesThatDiffer(SortedMap<String, User> users, List<SortedMap<String, User>> others) {
        return others.stream()
                .flatMap(other -> differences(users, other).stream())
                .map(UserDifference::name)
                .distinct()
                .sorted()
                .toList();
    }

    /** @param user null to remove the user */
    private static void write(StoreRestore store, String name, @Nullable User user) throws IOException {
        FrameEncoder frames = new FrameEncoder(0);
        if (user == null) {
            store.write(frames.add(FrameKind.DELETE, true, Frames.SYSTEM, UserRow.key(name), new byte[0]));
            return;
        }
        boolean needsLevel =
                user.isAnonymous() || user.secrets().stream().anyMatch(secret -> secret.expiresMicros() != 0);
        if (needsLevel && store.state().clusterLevel() < ClusterLevel.USERS) {
            store.write(ClusterLevel.row(ClusterLevel.USERS));
        }
        store.write(frames.add(FrameKind.PUT, true, Frames.SYSTEM, UserRow.key(name), UserRow.encode(user)));
    }
}
