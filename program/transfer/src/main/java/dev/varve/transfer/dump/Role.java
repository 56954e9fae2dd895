package dev.varve.transfer.dump;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.redis.rdb.RdbException;
import dev.varve.redis.rdb.RdbFile;
import dev.varve.transfer.files.StoredFile;
import dev.varve.transfer.files.TarFile;
import dev.varve.transfer.files.ZipSource;
import dev.varve.transfer.text.Unpacked;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.regex.Pattern;

/** What a file is to Redis, by its name and its first bytes. */
enum Role {
    SNAPSHOT,
    /** A whole log in one file, as before Redis 7. */
    LOG,
    /** The list of a log's files. */
    MANIFEST,
    /** The first file of a log with a manifest. */
    BASE,
    /** A later file of such a log. */
    INCREMENT,
    /** A file without keys that is usual beside those of Redis. */
    COMPANION,
    OTHER;

    /** A command, or the timestamp that may precede it. Also after an editor has changed it, so that this is named. */
    private static final Pattern COMMANDS = Pattern.compile("(\357\273\277)?(\\*[0-9]+ *[\r\n]+\\$|#TS:[0-9])");

    private static final Pattern BASE_NAME = Pattern.compile(".*\\.[0-9]+\\.base\\.(rdb|aof)");
    private static final Pattern INCREMENT_NAME = Pattern.compile(".*\\.[0-9]+\\.incr\\.aof");

    /** What Redis has not finished, and what macOS adds. Their names look like those of complete files. */
    private static final Pattern LEFTOVER = Pattern.compile("temp-.*\\.(rdb|aof|incr|manifest)|\\._.*|\\.ds_store");

    private static final Pattern COMPANION_NAME = Pattern.compile(
            "(redis|valkey|sentinel|nodes).*\\.(conf|log|pid)" + "|.*\\.(acl|md5|sha[0-9]+)|(md5|sha[0-9]+)sums");

    /** Returns whether a path may be that of a file with keys, so that its first bytes are worth reading. */
    static boolean isSuggestedBy(String path) {
        String name = Unpacked.nameOf(path);
        return name.contains(".rdb") || name.contains(".aof") || name.endsWith(".manifest");
    }

    /** Returns whether these are the first bytes of an archive, and have a name that Redis gives its files. */
    static boolean looksLikeBackup(byte[] head) {
        String text = new String(head, ISO_8859_1);
        return (TarFile.begins(head) || ZipSource.begins(head))
                && (text.contains(".rdb") || text.contains("appendonly"));
    }

    /** Recognizes a file that was found beside others. */
    static Role amongOthers(StoredFile file) {
        String name = Unpacked.nameOf(file.name());
        Role role = LEFTOVER.matcher(name).matches() ? COMPANION : of(name, file.head());
        return role == OTHER && COMPANION_NAME.matcher(name).matches() ? COMPANION : role;
    }

    /** @param name in lower case, and without the suffix of a compression. Empty for a pipe */
    static Role of(String name, byte[] head) {
        String text = new String(head, ISO_8859_1);
        if (name.endsWith(".aof.manifest")
                || (name.endsWith(".manifest") && text.replace("\0", "").contains(" seq "))) {
            return MANIFEST;
        } else if (INCREMENT_NAME.matcher(name).matches()) {
            return INCREMENT;
        } else if (BASE_NAME.matcher(name).matches()) {
            return BASE;
        } else if (name.endsWith(".aof")
                || (!name.endsWith(".rdb") && COMMANDS.matcher(text).lookingAt())) {
            return LOG;
        } else if (isMarkedAsBase(head)) {
            return BASE;
        } else if (name.endsWith(".rdb")) {
            return SNAPSHOT;
        } else if (RdbFile.begins(head)) { // A log may begin with a snapshot.
            return name.contains(".aof") || "1".equals(properties(head).get("aof-preamble")) ? LOG : SNAPSHOT;
        }
        return OTHER;
    }

    /** Returns whether Redis 7 or later has written a snapshot as the base of a log. */
    static boolean isMarkedAsBase(byte[] head) {
        return "1".equals(properties(head).get("aof-base"));
    }

    private static Map<String, String> properties(byte[] head) {
        Map<String, String> properties = new HashMap<>();
        try {
            new RdbFile(new ByteArrayInputStream(head), StoredFile.HEAD_BYTES).read(new RdbFile.Visitor() {
                @Override
                public void property(String name, String value) {
                    properties.put(name, value);
                }
            });
        } catch (IOException | RdbException e) {
            // The head ends within the file, or is no snapshot. The properties come first.
        }
        return properties;
    }

    boolean belongsToLog() {
        return this == LOG || this == MANIFEST || this == BASE || this == INCREMENT;
    }

    boolean isOfRedis() {
        return this == SNAPSHOT || belongsToLog();
    }
}
