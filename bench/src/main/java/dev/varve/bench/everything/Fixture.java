package dev.varve.bench.everything;

import static java.util.Map.entry;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The keys that a {@link Template} can name, with the commands that store them. */
final class Fixture {

    private static final String STREAM = "<XADD $self # f $word ;> ";

    private static final Map<String, String> COMMANDS = Map.ofEntries(
            entry("key", "MSET <$self# $item>"),
            entry("text", "SET $self $value"),
            entry("session", "SET $self $value EX 9000"),
            entry("zeros", "SETBIT $self $n00 1"),
            entry("number", "SET $self 7"),
            entry("line", "SET $self $letters"),
            entry("otherLine", "SET $self $letters"),
            entry("sketch", "PFADD $self <m#>"),
            entry("otherSketch", "PFADD $self <n#>"),
            entry("hash", "HSET $self <f# $word>"),
            entry("wide", "HSET $self <f# $item>"),
            entry("timed", "HSETEX $self EXAT 4000000000 FIELDS $n <f# $word>"),
            entry("set", "SADD $self <m#>"),
            entry("otherSet", "SADD $self <m$even>"), // Half of the members are also in the first set.
            entry("few", "SADD $self m2 m3 m5 m7 m11 m13 m17 m19 m23 m29 m31 m37 m41 m43 m47 m53 m59 m61 m67 m71"),
            entry("list", "RPUSH $self <e#>"),
            entry("numbers", "RPUSH $self <$shuffled>"),
            entry("board", "ZADD $self <# m#>"),
            entry("otherBoard", "ZADD $self <# m$even>"),
            entry("names", "ZADD $self <0 m#>"),
            entry("map", "GEOADD $self <$longitude $latitude m#>"),
            entry("stream", STREAM + "XLEN $self"),
            entry(
                    "jobs", // All entries are pending in the group "all".
                    STREAM + "XGROUP CREATE $self unread 0 ; XGROUP CREATE $self all 0"
                            + " ; XREADGROUP GROUP all ann STREAMS $self >"));

    private Fixture() {}

    /** Returns the commands that store a key, or null if there is no such fixture. */
    static @Nullable Template commands(String name) {
        String text = COMMANDS.get(name);
        return text == null ? null : new Template(text.replace("$self", "$" + name));
    }
}
