package dev.varve.redis;

import dev.varve.redis.RedisCommand.Flag;
import java.util.List;
import java.util.concurrent.TimeUnit;

/** The commands without keys that scripts may call. */
public final class GeneralCommands {

    /** The version of Redis that clients see. Some choose their commands by it, or cache only from 7.4 on. */
    public static final String REDIS_VERSION = "7.4.7";

    private GeneralCommands() {}

    static Family family() {
        return new Family("connection")
                .read("ping", -1, Keys.NONE, new PlanFunction(GeneralCommands::ping), Flag.FAST)
                .read("echo", 2, Keys.NONE, new PlanFunction(GeneralCommands::echo), Flag.FAST)
                .read("time", 1, Keys.NONE, new PlanFunction(GeneralCommands::time), Flag.FAST)
                .read("info", -1, Keys.NONE, GeneralCommands::info);
    }

    public static Plan ping(Arguments arguments) {
        if (arguments.size() > 2) {
            throw CommandException.arity("ping");
        }
        return Plan.reply(arguments.size() == 1 ? out -> out.simple("PONG") : out -> out.bulk(arguments.bytes(1)));
    }

    public static Plan echo(Arguments arguments) {
        return Plan.reply(out -> out.bulk(arguments.bytes(1)));
    }

    public static Plan time(Arguments arguments) {
        return new Plan(List.of(), (results, times, out) -> {
            out.array(2);
            long micros = times.get().wallMicros();
            out.bulk(Long.toString(TimeUnit.MICROSECONDS.toSeconds(micros)));
            out.bulk(Long.toString(micros % 1_000_000));
        });
    }

    /** A script learns only what is the same on all nodes. */
    private static void info(Call call, ReplyWriter out) {
        out.verbatim("# Server\r\nredis_version:" + REDIS_VERSION + "\r\nredis_mode:standalone\r\n\r\n"
                + "# Replication\r\nrole:master\r\n");
    }
}
