package dev.varve.replication.messages;

import dev.varve.sequencer.Sender;
import dev.varve.sequencer.events.EventSetting;
import dev.varve.sequencer.failures.FailureReason;
import dev.varve.sequencer.functions.Library;
import dev.varve.sequencer.functions.LibraryChange;
import dev.varve.sequencer.quotas.QuotaChange;
import dev.varve.sequencer.quotas.WhenFull;
import dev.varve.sequencer.users.Right;
import dev.varve.sequencer.users.SettingChange;
import dev.varve.sequencer.users.SettingChange.Guard;
import dev.varve.sequencer.users.User;
import dev.varve.sequencer.users.UserDecision.Refusal;
import dev.varve.sequencer.users.UserOutcome;
import dev.varve.sequencer.users.UserRow;
import dev.varve.storage.StoreException;
import java.util.ArrayList;
import java.util.List;

/** Encodes and decodes changes of users and their outcomes: {@code docs/formats/raft-messages.md}. */
public final class UserCodec {

    private static final int PUT = 1;
    private static final int REMOVE = 2;
    private static final int ADD_SECRET = 3;
    private static final int REMOVE_SECRET = 4;
    private static final int FOUND = 5;
    private static final int LIBRARIES = 6;
    private static final int EVENTS = 7;
    private static final int QUOTA = 8;
    private static final int CHANGED = 1;
    private static final int REFUSED = 2;
    private static final int FAILED = 3;
    private static final int FORCED = 1;
    private static final int NEEDS_SECRET = 2;

    private UserCodec() {}

    /** A change for the leader. */
    public record Forwarded(Sender sender, SettingChange change) {}

    public static byte[] encode(Forwarded forwarded) {
        BodyWriter out = new BodyWriter(256)
                .text(forwarded.sender().user())
                .i64(forwarded.sender().usersRevision());
        switch (forwarded.change()) {
            case SettingChange.Put put -> {
                out.u8(PUT).text(put.name()).u8(put.disabled() ? 1 : 0).i64(put.condition());
                out.u8(put.guard() == Guard.NONE ? 1 : 0).u16(put.rights().size());
                put.rights().forEach(right -> out.u8(right.kind().number()).shortBytes(right.prefix()));
            }
            case SettingChange.Remove remove ->
                out.u8(REMOVE).text(remove.name()).u8(remove.guard() == Guard.NONE ? 1 : 0);
            case SettingChange.AddSecret add ->
                out.u8(ADD_SECRET)
                        .text(add.name())
                        .i64(add.id())
                        .shortBytes(add.hash())
                        .i64(add.lifetimeMicros());
            case SettingChange.RemoveSecret remove ->
                out.u8(REMOVE_SECRET).text(remove.name()).i64(remove.id());
            case SettingChange.Found found ->
                out.u8(FOUND).text(found.name()).i64(found.id()).shortBytes(found.hash());
            case SettingChange.OfEvents(EventSetting setting) ->
                out.u8(EVENTS).text("").shortBytes(setting.row());
            case SettingChange.OfQuota(QuotaChange change) ->
                out.u8(QUOTA)
                        .text("")
                        .shortBytes(change.prefix())
                        .i64(change.maxBytes())
                        .u8(change.whenFull().number());
            case SettingChange.OfLibraries(LibraryChange change) -> {
                out.u8(LIBRARIES)
                        .text(change.deleted())
                        .text(change.mode().name())
                        .i32(change.added().size());
                change.added().forEach(library -> out.longBytes(library.encode()));
            }
        }
        out.i64(forwarded.sender().secretId());
        int guard = switch (forwarded.change()) {
            case SettingChange.Put put when put.guard() == Guard.ADMIN_WITH_SECRET -> NEEDS_SECRET;
            case SettingChange.Remove remove when remove.guard() == Guard.ADMIN_WITH_SECRET -> NEEDS_SECRET;
            case SettingChange.RemoveSecret remove when remove.guard() == Guard.ADMIN_WITH_SECRET -> NEEDS_SECRET;
            case SettingChange.RemoveSecret remove when remove.guard() == Guard.NONE -> FORCED;
            default -> 0;
        };
        return (guard == 0 ? out : out.u8(guard)).bytes();
    }

    /**
     * Decodes a change.
     *
     * @throws IllegalArgumentException if the bytes are not a change
     */
    public static Forwarded decode(byte[] body) {
        BodyReader in = new BodyReader(body);
        String sender = in.text();
        long usersRevision = in.i64();
        SettingChange change = change(in);
        Sender from = new Sender(sender, usersRevision, in.i64Or(0));
        int guard = in.u8Or(0);
        return new Forwarded(
                from, guard == 0 ? change : with(change, guard == FORCED ? Guard.NONE : Guard.ADMIN_WITH_SECRET));
    }

    private static SettingChange with(SettingChange change, Guard guard) {
        return switch (change) {
            case SettingChange.Put put ->
                new SettingChange.Put(put.name(), put.disabled(), put.rights(), put.condition(), guard);
            case SettingChange.Remove remove -> new SettingChange.Remove(remove.name(), guard);
            case SettingChange.RemoveSecret remove -> new SettingChange.RemoveSecret(remove.name(), remove.id(), guard);
            default -> change;
        };
    }

    private static Guard guard(int force) {
        return force == 0 ? Guard.ANY_ADMIN : Guard.NONE;
    }

    private static SettingChange change(BodyReader in) {
        int kind = in.u8();
        String name = in.text();
        return switch (kind) {
            case PUT -> {
                boolean disabled = in.u8() != 0;
                long condition = in.i64();
                Guard guard = guard(in.u8());
                yield new SettingChange.Put(name, disabled, rights(in), condition, guard);
            }
            case REMOVE -> new SettingChange.Remove(name, guard(in.u8()));
            case ADD_SECRET -> new SettingChange.AddSecret(name, in.i64(), in.shortBytes(), in.i64());
            case REMOVE_SECRET -> new SettingChange.RemoveSecret(name, in.i64(), Guard.ANY_ADMIN);
            case FOUND -> new SettingChange.Found(name, in.i64(), in.shortBytes());
            case EVENTS -> new SettingChange.OfEvents(EventSetting.ofRow(in.shortBytes()));
            case QUOTA -> new SettingChange.OfQuota(new QuotaChange(in.shortBytes(), in.i64(), WhenFull.of(in.u8())));
            case LIBRARIES ->
                new SettingChange.OfLibraries(
                        new LibraryChange(LibraryChange.Mode.valueOf(in.text()), libraries(in), name));
            default -> throw new IllegalArgumentException("unknown kind of user change: " + kind);
        };
    }

    private static List<Library> libraries(BodyReader in) {
        List<Library> libraries = new ArrayList<>();
        for (int left = in.i32(); left > 0; left--) {
            libraries.add(Library.decode(in.longBytes()));
        }
        return libraries;
    }

    private static List<Right> rights(BodyReader in) {
        List<Right> rights = new ArrayList<>();
        for (int left = in.u16(); left > 0; left--) {
            int number = in.u8();
            Right.Kind kind = Right.Kind.of(number);
            if (kind == null) {
                throw new IllegalArgumentException("unknown kind of right: " + number);
            }
            rights.add(new Right(kind, in.shortBytes()));
        }
        return rights;
    }

    public static byte[] encode(UserOutcome outcome) {
        BodyWriter out = new BodyWriter(64);
        StoreException failure = outcome.failure();
        if (failure != null) {
            CommandCodec.failure(out.u8(FAILED), failure);
        } else if (outcome.refusal() != null) {
            out.u8(REFUSED).u8(outcome.refusal().number()).text(outcome.message());
        } else {
            User user = outcome.user();
            out.u8(CHANGED).i64(outcome.revision()).text(user == null ? "" : user.name());
            out.longBytes(user == null ? new byte[0] : UserRow.encode(user));
        }
        return out.bytes();
    }

    /**
     * Decodes the outcome of a change.
     *
     * @throws IllegalArgumentException if the bytes are not an outcome
     */
    public static UserOutcome decodeOutcome(byte[] body) {
        BodyReader in = new BodyReader(body);
        int kind = in.u8();
        return switch (kind) {
            case CHANGED -> {
                long revision = in.i64();
                byte[] key = UserRow.key(in.text());
                byte[] row = in.longBytes();
                yield UserOutcome.changed(revision, row.length == 0 ? null : UserRow.decode(key, row, revision));
            }
            case REFUSED -> UserOutcome.refused(Refusal.of(in.u8()), in.text());
            case FAILED -> UserOutcome.failed(withReason(CommandCodec.failure(in)));
            default -> throw new IllegalArgumentException("unknown outcome of a user change: " + kind);
        };
    }

    /** A leader of 0.6.0 sends no reason. Its words are final, so they tell whether it has saved the change. */
    private static StoreException withReason(StoreException failure) {
        return failure.kind() == StoreException.Kind.OUTCOME_UNKNOWN
                        && failure.getMessage().startsWith("the change is saved, but ")
                ? FailureReason.CHANGE_SAVED.addTo(failure)
                : failure;
    }
}
