package dev.varve.backup.format;

/** An object of a repository is missing, or has bytes that Varve cannot have written under its name. */
public final class DamagedObjectException extends BackupException {

    private static final long serialVersionUID = 1L;

    private enum Kind {
        WRONG,
        MISSING,
        UNREADABLE
    }

    private final String path;
    private final String state;
    private final Kind kind;

    /** @param reason a clause, such as "its SHA-256 does not match" */
    public DamagedObjectException(String object, String reason) {
        this(object, Kind.WRONG, "is damaged: " + reason);
    }

    private DamagedObjectException(String path, Kind kind, String state) {
        super("The object " + path + " " + state + ".");
        this.path = path;
        this.state = state;
        this.kind = kind;
    }

    /** Returns the exception for an object that does not exist. */
    public static DamagedObjectException missing(String object) {
        return new DamagedObjectException(object, Kind.MISSING, "is missing");
    }

    /** Returns the exception for an object that the device has failed to read. */
    public static DamagedObjectException unreadable(String object, String error) {
        return new DamagedObjectException(object, Kind.UNREADABLE, "is damaged: it cannot be read: " + error);
    }

    /** Returns the same finding, with the whole name of an object of a shard. */
    public DamagedObjectException in(int shard) {
        String whole = ShardFolder.path(shard, object());
        return whole.equals(path) ? this : new DamagedObjectException(whole, kind, state);
    }

    /** The name of the object, without the folder of its shard. */
    public String object() {
        return ShardFolder.object(path);
    }

    /** The name of the object as in the message. */
    public String path() {
        return path;
    }

    /** True if the object does not exist. */
    public boolean isMissing() {
        return kind == Kind.MISSING;
    }

    /** True if the device has failed to read the object. A later attempt may succeed. */
    public boolean isUnreadable() {
        return kind == Kind.UNREADABLE;
    }
}
