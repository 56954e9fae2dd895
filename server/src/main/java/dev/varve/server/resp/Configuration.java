package dev.varve.server.resp;

import dev.varve.commands.operations.Numbers;
import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.Glob;
import dev.varve.redis.Plan;
import dev.varve.redis.ReplyWriter;
import dev.varve.redis.script.Scripts;
import dev.varve.server.RespOptions;
import dev.varve.server.traffic.SlowLog;
import dev.varve.service.Permission;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** The settings of Redis that clients read and change by {@code CONFIG}. They hold for one node. Thread-safe. */
final class Configuration {

    /** Redis's defaults for its encodings. Varve has other encodings, so it only remembers these numbers. */
    private static final String THRESHOLDS = """
            hash-max-listpack-entries 128 hash-max-listpack-value 64 hash-max-ziplist-entries 128
            hash-max-ziplist-value 64 hll-sparse-max-bytes 3000 list-compress-depth 0 list-max-listpack-size -2
            list-max-ziplist-size -2 set-max-intset-entries 512 set-max-listpack-entries 128 set-max-listpack-value 64
            stream-node-max-bytes 4096 stream-node-max-entries 100 zset-max-listpack-entries 128
            zset-max-listpack-value 64 zset-max-ziplist-entries 128 zset-max-ziplist-value 64""";

    private static final String SLOWER_THAN = "slowlog-log-slower-than";

    /** The limit for the patterns of one command. Each of their bytes may be compared with each of all names. */
    private static final int PATTERN_BYTES_MAX = 1 << 10;

    /** A setting. Its second function checks a new value, and returns what sets it. */
    private record Setting(Supplier<String> value, Function<String, Runnable> change) {}

    private final NavigableMap<String, Setting> settings = new TreeMap<>();

    Configuration(RespOptions options, int connectionsMax, Scripts scripts, SlowLog slow) {
        settings.put("appendonly", new Setting(() -> "yes", wanted -> {
            throw unchangeable("appendonly"); // Also "yes", as in version 0.2.
        }));
        fixed("appendfsync", "always");
        fixed("cluster-enabled", options.cluster() ? "yes" : "no");
        fixed("databases", Integer.toString(options.databases()));
        fixed("maxclients", Integer.toString(connectionsMax));
        fixed("maxmemory", "0");
        fixed("maxmemory-policy", "noeviction");
        fixed("save", "");
        fixed("timeout", "0");
        settings.put("notify-keyspace-events", new Setting(() -> ChannelCommands.KEYSPACE_EVENTS, letters -> {
            ChannelCommands.checkKeyspaceEvents(letters);
            return () -> {};
        }));
        number("lua-time-limit", scripts::timeLimitMillis, scripts::setTimeLimitMillis);
        number("busy-reply-threshold", scripts::timeLimitMillis, scripts::setTimeLimitMillis);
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
        settings.put(name, new Setting(() -> value, wanted -> {
            if (!wanted.equalsIgnoreCase(value)) {
                throw unchangeable(name);
            }
            return () -> {};
        }));
    }

    private void number(String name, LongSupplier value, LongConsumer change) {
        settings.put(name, new Setting(() -> Long.toString(value.getAsLong()), text -> {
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
        return new CommandException(
                "ERR CONFIG SET cannot change '" + name + "'. Set the options of Varve when you start the server");
    }

    /** {@code CONFIG GET}, {@code SET} or {@code RESETSTAT}. */
    static Plan config(RespConnection connection, Arguments arguments) {
        RespServer server = connection.server();
        if (arguments.is(1, "GET")) {
            return server.configuration().get(arguments);
        }
        connection.login().caller().require(Permission.ADMIN);
        if (arguments.is(1, "SET")) {
            server.configuration().set(arguments);
        } else {
            server.resetCounts();
        }
        return Plan.reply(ReplyWriter::ok);
    }

    private Plan get(Arguments arguments) {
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
                    found.put(name, setting.value.get());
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

    /** Changes all settings that a command names, or none. */
    private void set(Arguments arguments) {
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
        changes.forEach(Runnable::run);
    }
}
