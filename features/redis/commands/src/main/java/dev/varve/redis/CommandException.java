package dev.varve.redis;

import java.util.Locale;

/** A command that cannot be carried out. The message is the reply, which begins with a word in capitals. */
public final class CommandException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    /** The beginning of the error for a transaction that is discarded. */
    public static final String ABORTED = "EXECABORT Transaction discarded ";

    private final boolean needsLogin;

    public CommandException(String reply) {
        this(reply, false);
    }

    private CommandException(String reply, boolean needsLogin) {
        super(reply, null, false, false);
        this.needsLogin = needsLogin;
    }

    /** The client has to log in, or has sent a wrong secret. */
    public static CommandException unauthenticated(String reply) {
        return new CommandException(reply, true);
    }

    /** Returns whether the command is refused because the client has not logged in. */
    public boolean needsLogin() {
        return needsLogin;
    }

    /** The reply. */
    public String reply() {
        return String.valueOf(getMessage());
    }

    public static CommandException wrongType() {
        return new CommandException("WRONGTYPE Operation against a key holding the wrong kind of value");
    }

    public static CommandException syntax() {
        return new CommandException("ERR syntax error");
    }

    public static CommandException notAnInteger() {
        return new CommandException("ERR value is not an integer or out of range");
    }

    /** Refuses a command, named in small letters. The name of a subcommand follows after a {@code |}. */
    public static CommandException arity(String command) {
        String reason = "wrong number of arguments for '" + command + "' command";
        return new CommandException(command.equals("exec") ? ABORTED + "because of: " + reason : "ERR " + reason);
    }

    /** Refuses the second argument of a command, which is named in small letters. */
    public static CommandException unknownSubcommand(Arguments arguments, String command) {
        return new CommandException("ERR unknown subcommand '" + arguments.shown(1) + "'. Try "
                + command.toUpperCase(Locale.ROOT) + " HELP.");
    }

    /** Refuses a subcommand whose options are wrong. */
    public static CommandException subcommandSyntax(Arguments arguments) {
        return new CommandException("ERR unknown subcommand or wrong number of arguments for '" + arguments.shown(1)
                + "'. Try " + arguments.text(0).toUpperCase(Locale.ROOT) + " HELP.");
    }

    public static CommandException expireTime(String command) {
        return new CommandException("ERR invalid expire time in '" + command + "' command");
    }
}
