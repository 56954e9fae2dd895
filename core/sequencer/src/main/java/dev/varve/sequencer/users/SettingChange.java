package dev.varve.sequencer.users;

import dev.varve.sequencer.events.EventSetting;
import dev.varve.sequencer.functions.LibraryChange;
import dev.varve.sequencer.quotas.QuotaChange;
import java.util.List;

/** A change of a user, the libraries, a quota or a setting, which the leader decides. Its arrays must not change. */
public sealed interface SettingChange {

    /** Returns the name of the user. */
    String name();

    /** Who must be able to administer the cluster after a change. */
    enum Guard {
        /** Nobody: the change is forced. */
        NONE,
        /** An administrator with a valid secret, or {@code anonymous}. */
        ANY_ADMIN,
        /** An administrator with a valid secret, since the port refuses {@code anonymous} whatever its rights are. */
        ADMIN_WITH_SECRET
    }

    /**
     * Creates a user, or replaces what the user may do. The secrets stay.
     *
     * @param condition what must hold for the user's row: one of the constants, or its revision
     */
    record Put(String name, boolean disabled, List<Right> rights, long condition, Guard guard)
            implements SettingChange {

        /** The change needs no condition. */
        public static final long ALWAYS = -1;

        /** There must be no such user. */
        public static final long ABSENT = -2;
    }

    /** Removes a user with all secrets. */
    record Remove(String name, Guard guard) implements SettingChange {}

    /**
     * Adds a secret.
     *
     * @param hash see {@link Secret#hash}
     * @param lifetimeMicros after which time it expires; 0 for never
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    record AddSecret(String name, long id, byte[] hash, long lifetimeMicros) implements SettingChange {}

    /** Changes the libraries of Redis functions, and no user. */
    record OfLibraries(LibraryChange change) implements SettingChange {

        @Override
        public String name() {
            return "";
        }
    }

    /** Sets or removes a quota, and changes no user. */
    record OfQuota(QuotaChange change) implements SettingChange {

        @Override
        public String name() {
            return "";
        }
    }

    /** Changes the setting for keyspace events, and no user. */
    record OfEvents(EventSetting setting) implements SettingChange {

        @Override
        public String name() {
            return "";
        }
    }

    /** Removes a secret. */
    record RemoveSecret(String name, long id, Guard guard) implements SettingChange {}

    /**
     * Creates the first administrator, and takes all rights from {@code anonymous}. Does nothing if there are other
     * users.
     *
     * @param hash see {@link Secret#hash}
     */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    record Found(String name, long id, byte[] hash) implements SettingChange {}
}
