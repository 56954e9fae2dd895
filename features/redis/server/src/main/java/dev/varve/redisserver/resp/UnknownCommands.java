package dev.varve.redisserver.resp;

import dev.varve.redis.Arguments;
import dev.varve.redis.CommandException;
import dev.varve.redis.MissingFeature;

/**
 * Refuses commands that Varve does not have. The error always begins as in Redis, because clients that probe for a
 * command look for those words. For a command of Redis that is left out on purpose, it also says what is missing.
 */
final class UnknownCommands {

    private UnknownCommands() {}

    static CommandException refusal(Arguments arguments) {
        String name = arguments.shown(0);
        MissingFeature missing = MissingFeature.of(name);
        if (missing != null) {
            return new CommandException("ERR unknown command '" + name + "', since " + missing.explanation());
        }
        StringBuilder first = new StringBuilder();
        for (int i = 1; i < arguments.size() && first.length() < Arguments.SHOWN_CHARACTERS_MAX; i++) {
            String text = arguments.shown(i);
            int room = Arguments.SHOWN_CHARACTERS_MAX - first.length();
            first.append('\'').append(text, 0, Math.min(room, text.length())).append("' ");
        }
        return new CommandException("ERR unknown command '" + name + "', with args beginning with: " + first);
    }
}
