package dev.varve.backup.format;

import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** The folder {@code shards/ID} in which a shard has the same objects as the root has at the top. */
public final class ShardFolder {

    /** The folder of all shards. */
    public static final String FOLDER = "shards";

    private static final Pattern ID = Pattern.compile("[1-9]\\d{0,8}");
    private static final Pattern PREFIX = Pattern.compile("^" + FOLDER + "/" + ID + "/");

    private ShardFolder() {}

    /** True if this is the name of a shard's folder, without the folder of all shards. */
    public static boolean isShard(String name) {
        return ID.matcher(name).matches();
    }

    /** Returns the whole name of an object of a shard, or of the root for 0. */
    public static String path(int shard, String object) {
        return shard == 0 ? object : FOLDER + "/" + shard + "/" + object;
    }

    /** Returns a whole name without the folder of its shard. */
    public static String object(String path) {
        return PREFIX.matcher(path).replaceFirst("");
    }

    /** Returns the objects of one group among whole names. */
    public static Set<String> objects(int shard, Set<String> paths) {
        return paths.stream()
                .filter(path -> path.equals(path(shard, object(path))))
                .map(ShardFolder::object)
                .collect(Collectors.toSet());
    }
}
