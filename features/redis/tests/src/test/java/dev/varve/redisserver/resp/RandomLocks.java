package dev.varve.redisserver.resp;

import java.util.List;

/** The commands of Valkey 9.1 that Redis lacks. {@code k} is a key, and {@code v} a value. */
final class RandomLocks extends RandomFamily {

    RandomLocks(Round round) {
        super(round);
    }

    @Override
    List<String> forms() {
        return List.of("DELIFEQ k v", "SET k v|SET k v NX PX 9000000|SET k v IFEQ v|GET k|SADD set v");
    }

    @Override
    String argument(String word) {
        return switch (word) {
            case "k" -> pick("a", "b", "c", "n1", "s2", "set");
            case "v" -> pick("", "1", "ann", "ann".repeat(large ? 500 : 2));
            default -> word;
        };
    }
}
