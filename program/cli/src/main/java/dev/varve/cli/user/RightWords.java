package dev.varve.cli.user;

import dev.varve.protocol.UserJson;
import dev.varve.protocol.UserRight;
import java.util.stream.Collectors;

/** Rights as the commands print them, such as {@code read conf/, monitor (disabled)}. */
final class RightWords {

    private RightWords() {}

    static String of(UserJson user) {
        String list = user.rights().stream().distinct().map(RightWords::of).collect(Collectors.joining(", "));
        return (list.isEmpty() ? "no rights" : list) + (user.disabled() ? " (disabled)" : "");
    }

    static String of(UserRight right) {
        return right.isForKeys()
                ? right.name() + " " + (right.prefix().isEmpty() ? "\"\"" : right.prefix())
                : right.name();
    }
}
