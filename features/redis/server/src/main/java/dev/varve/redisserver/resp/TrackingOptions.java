package dev.varve.redisserver.resp;

import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redisserver.waits.Tracking;
import dev.varve.sequencer.operations.Database;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The options of {@code CLIENT TRACKING ON}.
 *
 * @param redirect the id of the connection that gets the invalidations; 0 for the client's own
 * @param prefixes not empty with {@code BCAST}. None begins with another one
 */
record TrackingOptions(Mode mode, boolean noLoop, long redirect, List<String> prefixes) {

    /** Each new prefix is compared with all others. */
    private static final int PREFIXES_MAX = 128;

    private static final String OTHER_MODE =
            " before disabling tracking for this client, and then re-enabling it with a different mode.";

    enum Mode {
        DEFAULT,
        BCAST,
        OPTIN,
        OPTOUT
    }

    /** @param before the options that are in force, or null. Their prefixes stay */
    static TrackingOptions parse(Arguments arguments, @Nullable TrackingOptions before) {
        Set<Mode> modes = EnumSet.noneOf(Mode.class);
        boolean noLoop = false;
        long redirect = 0;
        List<String> added = new ArrayList<>();
        for (int i = 3; i < arguments.size(); i++) {
            boolean hasValue = i + 1 < arguments.size();
            switch (arguments.shown(i).toUpperCase(Locale.ROOT)) {
                case String word
                when word.equals("REDIRECT") && hasValue -> {
                    if (redirect != 0) {
                        throw new CommandException("ERR A client can only redirect to a single other client");
                    }
                    redirect = arguments.number(++i);
                }
                case String word when word.equals("PREFIX") && hasValue -> added.add(prefix(arguments, ++i));
                case "NOLOOP" -> noLoop = true;
                case "BCAST" -> modes.add(Mode.BCAST);
                case "OPTIN" -> modes.add(Mode.OPTIN);
                case "OPTOUT" -> modes.add(Mode.OPTOUT);
                default -> throw CommandException.syntax();
            }
        }
        Mode mode = mode(modes, !added.isEmpty(), before);
        List<String> present = before == null ? List.of() : before.prefixes;
        return new TrackingOptions(
                mode, noLoop, redirect, join(present, mode == Mode.BCAST && added.isEmpty() ? List.of("") : added));
    }

    /** Returns the prefix with which a name begins; an empty one if there is none. */
    String prefixOf(byte[] name) {
        String start =
                new String(name, 0, Math.min(name.length, Tracking.PREFIX_BYTES_MAX), StandardCharsets.ISO_8859_1);
        return prefixes.stream().filter(start::startsWith).findFirst().orElse("");
    }

    private static String prefix(Arguments arguments, int index) {
        if (arguments.bytes(index).length > Tracking.PREFIX_BYTES_MAX) {
            throw new CommandException(
                    "ERR the prefix is too long, the limit is " + Tracking.PREFIX_BYTES_MAX + " bytes");
        } else if (arguments.text(index).startsWith(Database.PREFIX)) {
            throw new CommandException("ERR a prefix holds in all databases; leave out " + Database.PREFIX + "N/");
        }
        return arguments.text(index);
    }

    private static Mode mode(Set<Mode> modes, boolean hasPrefixes, @Nullable TrackingOptions before) {
        boolean broadcasts = modes.contains(Mode.BCAST);
        if (hasPrefixes && !broadcasts) {
            throw new CommandException("ERR PREFIX option requires BCAST mode to be enabled");
        } else if (before != null && broadcasts != (before.mode == Mode.BCAST)) {
            throw new CommandException("ERR You can't switch BCAST mode on/off" + OTHER_MODE);
        } else if (modes.size() > 1) {
            throw new CommandException(
                    broadcasts
                            ? "ERR OPTIN and OPTOUT are not compatible with BCAST"
                            : "ERR You can't use both OPTIN and OPTOUT");
        }
        Mode mode = modes.stream().findFirst().orElse(Mode.DEFAULT);
        if (before != null && before.mode != mode && before.mode != Mode.DEFAULT && mode != Mode.DEFAULT) {
            throw new CommandException("ERR You can't switch OPTIN/OPTOUT mode" + OTHER_MODE);
        }
        return mode;
    }

    private static List<String> join(List<String> present, List<String> added) {
        if (present.size() + added.size() > PREFIXES_MAX) {
            throw new CommandException("ERR the client has too many prefixes, the limit is " + PREFIXES_MAX);
        }
        List<String> all = new ArrayList<>(present);
        for (String prefix : added) {
            if (present.contains(prefix)) {
                continue;
            }
            for (String other : all) {
                if (prefix.startsWith(other) || other.startsWith(prefix)) {
                    throw new CommandException("ERR Prefix '"
                            + (present.contains(other)
                                    ? prefix + "' overlaps with an existing prefix '" + other
                                    : other + "' overlaps with another provided prefix '" + prefix)
                            + "'. Prefixes for a single client must not overlap.");
                }
            }
            all.add(prefix);
        }
        return all;
    }
}
