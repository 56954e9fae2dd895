package dev.varve.redisserver.resp;

import dev.varve.http.net.Refusals;
import dev.varve.http.options.RespOptions;
import dev.varve.http.traffic.SlowLog;
import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.Glob;
import dev.varve.redis.Plan;
import dev.varve.redis.ReplyWriter;
import dev.varve.redis.script.Scripts;
import dev.varve.redisserver.cluster.KeyEventsAdmin;
import dev.varve.redisserver.waits.Tracking;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.events.EventSetting;
import dev.varve.sequencer.operations.Numbers;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ReadTerms;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The settings of Redis that clients read and change by {@code CONFIG}. They hold for one node, except the one for
 * keyspace events. Thread-safe.
 */
final class Configuration {

    /** Redis's defaults for its encodings. Varve has other encodings, so it only remembers these numbers. */
    private static final String THRESHOLDS = """
            hash-max-listpack-entries 128 hash-max-listpack-value 64 hash-max-ziplist-entries 128
            hash-max-ziplist-value 64 hll-sparse-max-bytes 3000 list-compress-depth 0 list-max-listpack-size -2
            list-max-ziplist-size -2 set-max-intset-entries 512 set-max-listpack-entries 128 set-max-listpack-value 64
            stream-node-max-bytes 4096 stream-node-max-entries 100 zset-max-listpack-entries 128
            zset-max-listpack-value 64 zset-max-ziplist-entries 128 zset-max-ziplist-value 64""";

    private static final String SLOWER_THAN = "slowlog-log-slower-than";
    private static final String EVENTS = "notify-keyspace-events";

    /** The limit for the patterns of one command. Each of their bytes may be compared with each of all names. */
    private static final int PATTERN_BYTES_MAX = 1 << 10;

    /** A setting. Its second function checks a new value, and returns what sets it. */
    private record Setting(Function<Caller, String> value, Function<String, Runnable> change) {}

    private final NavigableMap<String, Setting> settings = new TreeMap<>();

    Configuration(
            RespOptions options,
            int connectionsMax,
            Scripts scripts,
            SlowLog slow,
            Supplier<KeyEventsAdmin> events,
            Supplier<Tracking> tracking) {
        settings.put("appendonly", new Setting(_ -> "yes", wanted -> {
            throw unchangeable("appendonly"); // Also "yes".
        }));
        fixed("appendfsync", "always");
        fixed("cluster-enabled", options.cluster() ? "yes" : "no");
        fixed("databases", Integer.toString(options.databases()));
        fixed("maxclients", Integer.toString(connectionsMax));
        fixed("maxmemory", "0");
        fixed("maxmemory-policy", "noeviction");
        fixed("save", "");
        fixed("timeout", "0");
        settings.put(EVENTS, new Setting(caller -> events.get().shown(caller), _ -> () -> {}));
        number("lua-time-limit", scripts::timeLimitMillis, scripts::setTimeLimitMillis);
        number("busy-reply-threshold", scripts::timeLimitMillis, scripts::setTimeLimitMillis);
        number(
                "tracking-table-max-keys",
                () -> tracking.get().keysMax(),
                keys -> tracking.get().setKeysMax(keys));
        fixed("slowlog-max-len", Integer.toString(SlowLog.CAPACITY));
        number(
                SLOWER_THAN,
                slow::thresholdMicros,
                micros -> slow.setThreshold(micros < 0 ? null : Duration.of(micros, ChronoUnit.MICROS)));
        String[] words = THRESHOLDS.split("\\s", -1);
        for (int i = 0; i < words.length; i += 2) {
            AtomicLong value = new AtomicLong(Long.parseLong(words[i + 1]));
            number(words[i], value::get, value::set);
        }
    }

    /** Adds a setting that accepts only the value that it has. */
    private void fixed(String name, String value) {
        settings.put(name, new Setting(_ -> value, wanted -> {
            if (!wanted.equalsIgnoreCase(value)) {
                throw unchangeable(name);
            }
            return () -> {};
        }));
    }

    private void number(String name, LongSupplier value, LongConsumer change) {
        settings.put(name, new Setting(_ -> Long.toString(value.getAsLong()), text -> {
            Long number = Numbers.parse(text.getBytes(StandardCharsets.ISO_8859_1));
            if (number == null) {
                throw invalid(name, "couldn't be parsed into an integer");
            } else if (number < 0 && !name.startsWith("list-max-") && !name.equals(SLOWER_THAN)) {
                // In those settings, a negative number stands for a size, or for "off".
                throw invalid(name, "must be between 0 and " + Long.MAX_VALUE + " inclusive");
            }
            return () -> change.accept(number);
        }));
    }

    private static CommandException invalid(String name, String reason) {
        return new CommandException(
                "ERR CONFIG SET failed (possibly related to argument '" + name + "') - argument " + reason);
    }

    private static CommandException unchangeable(String name) {
        String remedy = name.equals("maxmemory") || name.equals("maxmemory-policy")
                ? "In Varve a limit belongs to a prefix: varve quota set PREFIX --max SIZE --when-full evict"
                        + " (or evict-expiring, for only the keys with a deadline)"
                : "Set the options of Varve when you start the server";
        return new CommandException("ERR CONFIG SET cannot change '" + name + "'. " + remedy);
    }

    /** {@code CONFIG} outside a transaction. */
    static void handle(RespConnection connection, Request request, Arguments arguments) {
        EventSetting wanted = arguments.is(1, "SET") ? wantedEvents(connection, arguments) : null;
        if (wanted == null) {
            connection.plans().run(request, config(connection, arguments));
            return;
        }
        Runnable others = connection.server().configuration().prepare(arguments);
        new PendingRead(connection, request) {
            @Override
            void begin(ReadTerms terms) {
                Caller caller = connection.login().caller();
                requireRight(connection, arguments);
                Executor suspended = connection.suspend(Refusals.outcomeUnknown());
                KeyEventsAdmin admin = connection.server().redis().keyEvents();
                admin.change(
                        caller,
                        wanted,
                        terms.deadlineNanos(),
                        failure -> suspended.execute(() -> {
                            if (failure == null) {
                                others.run();
                                reply(0, ReplyWriter::ok);
                            } else {
                                failed(failure);
                            }
                        }));
            }
        }.start(Consistency.LINEARIZABLE);
    }

    private static void requireRight(RespConnection connection, Arguments arguments) {
        Caller caller = connection.login().caller();
        EventSetting only = arguments.size() == 4 && arguments.shown(2).equalsIgnoreCase(EVENTS)
                ? EventSetting.parse(arguments.kept(3))
                : null;
        if (only == null || !connection.server().redis().keyEvents().needsOnlyWrite(caller, only)) {
            caller.require(Permission.ADMIN);
        }
    }

    /** Checks the right for {@code CONFIG SET}, and returns its last value for keyspace events, or null. */
    private static @Nullable EventSetting wantedEvents(RespConnection connection, Arguments arguments) {
        requireRight(connection, arguments);
        EventSetting wanted = null;
        for (int i = 2; i + 1 < arguments.size(); i += 2) {
            if (arguments.shown(i).equalsIgnoreCase(EVENTS)) {
                wanted = EventSetting.parse(arguments.kept(i + 1));
                if (wanted == null) {
                    throw new CommandException("ERR CONFIG SET failed (possibly related to argument '" + EVENTS
                            + "') - Invalid event class character. Use 'Ag$lshzxeKEtdn'.");
                } else if (wanted.wantsMisses()) {
                    throw new CommandException("ERR CONFIG SET cannot change '" + EVENTS
                            + "'. Varve never sends the event 'keymiss'. Leave out the letter m");
                }
            }
        }
        return wanted;
    }

    /** {@code CONFIG GET}, {@code RESETSTAT}, or a {@code SET} that changes only this node. */
    static Plan config(RespConnection connection, Arguments arguments) {
        RespServer server = connection.server();
        if (arguments.is(1, "GET")) {
            return server.configuration().get(connection.login().caller(), arguments);
        }
        connection.login().caller().require(Permission.ADMIN);
        if (arguments.is(1, "SET")) {
            EventSetting wanted = wantedEvents(connection, arguments);
            EventSetting present = server.redis().keyEvents().known();
            if (wanted != null && !present.isEquivalent(wanted)) {
                throw new CommandException(
                        "ERR CONFIG SET " + EVENTS + " cannot be part of a transaction. Send it alone");
            }
            server.configuration().prepare(arguments).run();
        } else {
            server.resetCounts();
        }
        return Plan.reply(ReplyWriter::ok);
    }

    private Plan get(Caller caller, Arguments arguments) {
        Map<String, String> found = new TreeMap<>();
        long patternBytes = 0;
        for (int i = 2; i < arguments.size(); i++) {
            String asked = arguments.text(i).toLowerCase(Locale.ROOT);
            Glob pattern = new Glob(asked.getBytes(StandardCharsets.ISO_8859_1));
            boolean isName = pattern.prefix().length == asked.length();
            patternBytes += isName ? 0 : asked.length();
            if (patternBytes > PATTERN_BYTES_MAX) {
                throw new CommandException("ERR the patterns are too long, the limit is " + PATTERN_BYTES_MAX
                        + " bytes for all. Use CONFIG GET *");
            }
            (isName ? settings.subMap(asked, true, asked, true) : settings).forEach((name, setting) -> {
                if (pattern.matches(name.getBytes(StandardCharsets.ISO_8859_1))) {
                    found.put(name, setting.value.apply(caller));
                }
            });
        }
        return Plan.reply(out -> {
            out.map(found.size());
            found.forEach((name, value) -> {
                out.bulk(name);
                out.bulk(value);
            });
        });
    }

    /** Checks all values of {@code CONFIG SET}, and returns what changes the settings of this node. */
    private Runnable prepare(Arguments arguments) {
        if (arguments.size() % 2 != 0) {
            throw CommandException.syntax();
        }
        List<Runnable> changes = new ArrayList<>();
        for (int i = 2; i < arguments.size(); i += 2) {
            Setting setting = settings.get(arguments.shown(i).toLowerCase(Locale.ROOT));
            if (setting == null) {
                throw unchangeable(arguments.shown(i));
            }
            changes.add(setting.change.apply(arguments.kept(i + 1)));
        }
        return () -> changes.forEach(Runnable::run);
    }
}
