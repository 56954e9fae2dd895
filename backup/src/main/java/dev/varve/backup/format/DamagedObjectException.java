package dev.varve.backup.format;

/** An object of a repository is missing, or has bytes that Varve cannot have written under its name. */
public final class DamagedObjectException extends BackupException {

    private static final long serialVersionUID = 1L;

    private final String object;
    private final boolean missing;

    /** @param reason a clause, such as "its SHA-256 does not match" */
    public DamagedObjectException(String object, String reason) {
        this(object, false, "is damaged: " + reason);
    }

    private DamagedObjectException(String object, boolean missing, String state) {
        super("The object " + object + " " + state + ".");
        this.object = object;
        this.missing = missing;
    }

    /** Returns the exception for an object that does not exist. */
    public static DamagedObjectException missing(String object) {
        return new DamagedObjectException(object, true, "is missing");
    }

    /** The name of the object. */
    public String object() {
        return object;
    }

    /** True if the object does not exist. */
    public boolean isMissing() {
        return missing;
    }
}
