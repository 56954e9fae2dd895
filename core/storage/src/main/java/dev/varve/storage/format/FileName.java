package dev.varve.storage.format;

import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;

/**
 * The name of a file of a store: its id as 16 hexadecimal digits, a dot, and the suffix of its kind. Names are never
 * reused.
 *
 * <p>The high 32 bits of an id are the origin, a random number drawn when a node founds or joins a store. The low 32
 * bits count the files that this node created. So ids are unique among all replicas, and replicas can exchange files
 * without renaming them.
 *
 * @param kind kind of the file
 * @param id id of the file
 */
public record FileName(FileKind kind, long id) {

    /** The file that is locked while a store is open. It has no header and no contents. */
    public static final String LOCK = "LOCK";
    /** The file with the secret of the server's administrator. It is no part of the store. */
    public static final String ADMIN_SECRET = "admin-secret";
    /** An empty file that nodes of 0.6.0 leave in their directory. It is no part of the store. */
    public static final String LONG_KEYS = ".long-keys";
    /** The file with the events of a server, and the status of its backups. It is no part of the store. */
    public static final String JOURNAL = "journal";
    /** The file with the lag of cluster time behind the wall clock of this machine. It is no part of the store. */
    public static final String CLOCK = "clock";
    /** The file with the position of an unfinished scrub. It is no part of the store, and older versions ignore it. */
    public static final String SCRUB = ".scrub";
    /** The file with the progress of a group's members. It is no part of the store, and older versions ignore it. */
    public static final String PROGRESS = ".progress";
    /** The directory for files that are being fetched from another member. It is kept until the fetch is complete. */
    public static final String INCOMING = "incoming";
    /** Where earlier versions kept the files that they sent to another member. Opening a store removes it. */
    public static final String OUTGOING = "outgoing";
    /**
     * The directory of hard links that keep files alive. It has one subdirectory for each purpose. Opening a store
     * removes it.
     */
    public static final String HELD = "held";
    /** The directory with the replicas of shards, in that of the root. It is no part of the root's store. */
    public static final String SHARDS = "shards";
    /** The suffix of a file that is still being written. Opening a store removes such files. */
    public static final String TEMPORARY_SUFFIX = ".tmp";

    private static final List<FileKind> KINDS = List.of(FileKind.values());

    /** The file's name in the directory. */
    @Override
    public String toString() {
        return HexFormat.of().toHexDigits(id) + '.' + kind.suffix();
    }

    /** The id with this origin and count. */
    public static long id(int origin, int count) {
        return ((long) origin << 32) | Integer.toUnsignedLong(count);
    }

    /** The low half of an id, which counts the files of its node. */
    public static int count(long id) {
        return (int) id;
    }

    /** The high half of an id, which identifies its node. */
    public static int origin(long id) {
        return (int) (id >>> 32);
    }

    /** Parses a name; empty if it is not a file name of a store. */
    public static Optional<FileName> parse(String name) {
        if (name.length() < 18 || name.charAt(16) != '.') {
            return Optional.empty();
        }
        long id = 0;
        for (int i = 0; i < 16; i++) {
            char c = name.charAt(i);
            int digit = c >= '0' && c <= '9' ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
            if (digit < 0) {
                return Optional.empty();
            }
            id = id << 4 | digit;
        }
        for (FileKind kind : KINDS) {
            if (name.length() == 17 + kind.suffix().length() && name.endsWith(kind.suffix())) {
                return Optional.of(new FileName(kind, id));
            }
        }
        return Optional.empty();
    }

    /** Parses names and skips those that are not file names of a store. */
    public static List<FileName> parseAll(List<String> names) {
        List<FileName> parsed = new ArrayList<>(names.size());
        for (String name : names) {
            parse(name).ifPresent(parsed::add);
        }
        return parsed;
    }
}
