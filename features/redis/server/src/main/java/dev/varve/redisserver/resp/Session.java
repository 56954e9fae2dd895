package dev.varve.redisserver.resp;

import dev.varve.redis.CommandException;
import dev.varve.sequencer.operations.Database;
import java.util.Locale;
import java.util.concurrent.TimeUnit;

/** What the commands of one connection have set. Used only on the connection's event loop. */
final class Session {

    /** Which replies the client wants. */
    enum Replies {
        ALL,
        /** Not that to the next command. */
        SKIP_NEXT,
        NONE
    }

    private final long id;
    private final long openedNanos;
    private final ScriptLoads scripts = new ScriptLoads();
    private long usedNanos;
    private String lastCommand = "NULL";
    private boolean version3;
    private boolean readsOwnCopy;
    private String name = "";
    private String libraryName = "";
    private String libraryVersion = "";
    private Replies replies = Replies.ALL;

    private Database database;

    Session(long id, Database database, long nowNanos) {
        this.openedNanos = nowNanos;
        this.usedNanos = nowNanos;
        this.database = database;
        this.id = id;
    }

    long id() {
        return id;
    }

    /** Notes the start of a command, for {@code CLIENT LIST}. */
    void begins(Request request) {
        usedNanos = request.startNanos();
        lastCommand = request.command();
    }

    long ageSeconds(long nowNanos) {
        return TimeUnit.NANOSECONDS.toSeconds(nowNanos - openedNanos);
    }

    long idleSeconds(long nowNanos) {
        return TimeUnit.NANOSECONDS.toSeconds(nowNanos - usedNanos);
    }

    String lastCommand() {
        return lastCommand;
    }

    Database database() {
        return database;
    }

    void select(Database wanted) {
        database = wanted;
    }

    boolean version3() {
        return version3;
    }

    void setVersion3(boolean wanted) {
        version3 = wanted;
    }

    /** Whether the client allows stale reads, which this node answers without asking the leader. */
    boolean readsOwnCopy() {
        return readsOwnCopy;
    }

    void setReadsOwnCopy(boolean wanted) {
        readsOwnCopy = wanted;
    }

    String name() {
        return name;
    }

    void setName(String newName) {
        name = checkedName(newName);
    }

    /** @throws CommandException if the name has spaces or other characters that would break lists of clients */
    static String checkedName(String name) {
        requirePlain(name, "Client names cannot contain spaces, newlines or special characters.");
        return name;
    }

    String libraryName() {
        return libraryName;
    }

    String libraryVersion() {
        return libraryVersion;
    }

    /** Sets an attribute of the client's library: {@code LIB-NAME} or {@code LIB-VER}. */
    void setLibrary(String attribute, String value) {
        requirePlain(
                value, attribute.toLowerCase(Locale.ROOT) + " cannot contain spaces, newlines or special characters.");
        if (attribute.equalsIgnoreCase("LIB-NAME")) {
            libraryName = listed(value);
        } else if (attribute.equalsIgnoreCase("LIB-VER")) {
            libraryVersion = listed(value);
        } else {
            throw new CommandException("ERR Unrecognized option '" + attribute + "'");
        }
    }

    ScriptLoads scripts() {
        return scripts;
    }

    /** Returns what lists of clients show of a text. As in Redis, that ends at a zero byte, and only it is checked. */
    static String listed(String text) {
        int zero = text.indexOf(0);
        return zero < 0 ? text : text.substring(0, zero);
    }

    private static void requirePlain(String text, String message) {
        if (!listed(text).chars().allMatch(character -> character >= '!' && character <= '~')) {
            throw new CommandException("ERR " + message);
        }
    }

    Replies replies() {
        return replies;
    }

    void setReplies(Replies wanted) {
        replies = wanted;
    }

    /** Sets everything as for a new connection. */
    void reset() {
        version3 = false;
        database = Database.of(0, database.count());
        readsOwnCopy = false;
        name = "";
        replies = Replies.ALL;
    }
}
