package dev.varve.storage.format;

/** The kinds of files of a store. Codes never change. */
public enum FileKind {
    /** A segment of the write-ahead log. */
    LOG(1, "log", 1, 1),
    /**
     * A sorted table. It has version 3 with deadlines, 4 with attributes, 5 with indexed deadlines, 6 with origins, and
     * 7 if it names segments in groups.
     */
    TABLE(2, "table", 2, 7),
    /** A manifest. */
    MANIFEST(3, "manifest", 1, 1),
    /** The vote of a Raft node. */
    VOTE(4, "vote", 1, 1),
    /** A value segment. */
    VALUES(5, "values", 1, 1);

    private final int code;
    private final String suffix;
    private final int version;
    private final int newestVersion;

    FileKind(int code, String suffix, int version, int newestVersion) {
        this.code = code;
        this.suffix = suffix;
        this.version = version;
        this.newestVersion = newestVersion;
    }

    /** The number in the file header. */
    public int code() {
        return code;
    }

    /** The end of the file's name, without the dot. */
    public String suffix() {
        return suffix;
    }

    /** The format version that is written, unless the file has something that needs a newer one. */
    public int version() {
        return version;
    }

    /** The newest format version that can be read. */
    public int newestVersion() {
        return newestVersion;
    }
}
