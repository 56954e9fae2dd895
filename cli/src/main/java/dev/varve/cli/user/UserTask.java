package dev.varve.cli.user;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import dev.varve.cli.JsonPage;
import dev.varve.cli.Usage;
import dev.varve.client.RefusedException;
import dev.varve.client.VarveClient;
import dev.varve.protocol.RequestTarget;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.LinkedHashSet;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The commands about users. */
abstract sealed class UserTask implements Callable<Integer> {

    private static final String USERS = "/v1/users";
    private static final int PRECONDITION_FAILED = 412;
    private static final int ATTEMPTS = 5;

    final Console console;

    @Mixin
    private ConnectionOptions connection = new ConnectionOptions();

    @Option(
            names = {"-d", "--data"},
            paramLabel = "DIR",
            description =
                    "Data directory of the server on this machine, which has its URL and a secret for administrators."
                            + " Default: VARVE_DATA, ./varve-data or /var/lib/varve.")
    private @Nullable Path data;

    private UserTask(Console console) {
        this.console = console;
    }

    /** Does what the command is for. */
    abstract void act() throws IOException;

    @Override
    public final Integer call() throws IOException {
        act();
        return ExitCode.OK;
    }

    final <T> T run(Function<VarveClient, T> requests) {
        return new UserClient(connection, data).run(requests);
    }

    private static String path(String name) {
        return USERS + "/" + RequestTarget.encode(name.getBytes(StandardCharsets.UTF_8));
    }

    /** Creates a further secret, and returns it. */
    static String newSecret(VarveClient client, String name, @Nullable String expires) {
        String target = new RequestTarget(path(name) + "/secrets")
                .with("expires", expires)
                .text();
        String secret = JsonPage.parse(
                        client.document("POST", target, null, null).text())
                .fields()
                .get("secret");
        if (secret == null) {
            throw new Failure("The answer of the server has no secret.");
        }
        return secret;
    }

    /** A command about one user. */
    abstract static sealed class OfOne extends UserTask {

        @Parameters(paramLabel = "NAME", description = "The name of the user.")
        String name = "";

        private OfOne(Console console) {
            super(console);
        }

        final String path() {
            return UserTask.path(name);
        }
    }

    /** A change that may leave no administrator. */
    abstract static sealed class Change extends OfOne {

        @Option(names = "--force", description = "Make the change even if no user with the right 'admin' is left.")
        private boolean force;

        private Change(Console console) {
            super(console);
        }

        final String target() {
            return new RequestTarget(path())
                    .with("force", force ? "true" : null)
                    .text();
        }
    }

    /** A change of what the user may do. */
    abstract static sealed class Edit extends Change {

        private Edit(Console console) {
            super(console);
        }

        /** Returns the user as it is to become. */
        abstract UserPage edited(UserPage user);

        /** Replaces the user by the edited one. If somebody else has changed it meanwhile, starts again. */
        @Override
        void act() throws IOException {
            UserPage changed = run(client -> {
                for (int attempt = 1; ; attempt++) {
                    VarveClient.Document before = client.document("GET", path(), null, null);
                    UserPage after = edited(UserPage.parse(before.text()));
                    try {
                        client.document("PUT", target(), before.tag(), UserPage.json(after.disabled(), after.rights()));
                        return after;
                    } catch (RefusedException e) {
                        if (e.status() != PRECONDITION_FAILED || attempt == ATTEMPTS) {
                            throw e;
                        }
                    }
                }
            });
            console.println(name + ": " + changed.words());
        }
    }

    /** Lists users. */
    @Command(
            name = "list",
            description = "Lists all users with their rights, and with the earliest expiry of their secrets.")
    static final class List extends UserTask {

        List(Console console) {
            super(console);
        }

        @Override
        void act() throws IOException {
            for (UserPage user : run(client ->
                    UserPage.parseAll(client.document("GET", USERS, null, null).text()))) {
                String expiry = user.secrets().stream()
                        .map(UserPage.Secret::expires)
                        .filter(time -> !time.isEmpty())
                        .min(String::compareTo)
                        .map(time -> "; a secret expires " + time)
                        .orElse("");
                console.println(String.format(Locale.ROOT, "%-16s %s%s", user.name(), user.words(), expiry));
            }
        }
    }

    /** Shows a user. */
    @Command(
            name = "show",
            description = {
                "Shows the rights of a user, and for each secret its id, its age, and its last use on any node.",
                "For 'anonymous' also the addresses from which this server got the latest requests without a secret."
            })
    static final class Show extends OfOne {

        Show(Console console) {
            super(console);
        }

        @Override
        void act() throws IOException {
            UserPage user = run(client ->
                    UserPage.parse(client.document("GET", path(), null, null).text()));
            console.println(name + ": " + user.words());
            for (UserPage.Secret secret : user.secrets()) {
                console.println("  secret " + secret.id() + ", created " + secret.created()
                        + (secret.expires().isEmpty() ? "" : ", expires " + secret.expires())
                        + lastUse(secret, user.usage()));
            }
            if (!user.usage().silent().isEmpty()) {
                console.println("  uses on " + String.join(", ", user.usage().silent())
                        + " are unknown: no answer, or an older version");
            }
            for (UserPage.Client client : user.clients()) {
                console.println("  request from " + client.address() + ", " + client.time());
            }
        }

        private static String lastUse(UserPage.Secret secret, UserPage.Usage usage) {
            if (!secret.lastUsed().isEmpty()) {
                return ", last used " + secret.lastUsed();
            }
            if (usage.since().isEmpty()) {
                return "";
            }
            return secret.created().compareTo(usage.since()) > 0
                    ? ", no use known"
                    : ", no use known since " + usage.since();
        }
    }

    /** Creates a user. */
    @Command(
            name = "add",
            description = {
                "Creates a user, and prints its secret.",
                "The secret is shown only now. 'varve user secret' prints a further one."
            })
    static final class Add extends OfOne {

        @Mixin
        private RightOptions rights = new RightOptions();

        Add(Console console) {
            super(console);
        }

        @Override
        void act() throws IOException {
            console.println(run(client -> {
                try {
                    client.document("PUT", path(), VarveClient.ABSENT, UserPage.json(false, rights.rights()));
                } catch (RefusedException e) {
                    throw e.status() != PRECONDITION_FAILED
                            ? e
                            : new Failure(
                                    "The user '" + name
                                            + "' exists already. Change it with 'varve user grant' and 'varve"
                                            + " user revoke'.",
                                    e);
                }
                return newSecret(client, name, null);
            }));
        }
    }

    /** Adds rights. */
    @Command(name = "grant", description = "Gives a user further rights.")
    static final class Grant extends Edit {

        @Mixin
        private RightOptions rights = new RightOptions();

        Grant(Console console) {
            super(console);
        }

        @Override
        void act() throws IOException {
            if (rights.rights().isEmpty()) {
                throw new Usage("Name the rights: --read PREFIX, --write PREFIX, --monitor or --admin.");
            }
            super.act();
        }

        @Override
        UserPage edited(UserPage user) {
            Set<UserPage.Right> all = new LinkedHashSet<>(user.rights());
            all.addAll(rights.rights());
            return user.with(all);
        }
    }

    /** Takes rights away. */
    @Command(
            name = "revoke",
            description = {
                "Takes rights from a user; without options, all of them.",
                "'varve user revoke anonymous' makes every request need a secret."
            })
    static final class Revoke extends Edit {

        @Mixin
        private RightOptions rights = new RightOptions();

        Revoke(Console console) {
            super(console);
        }

        @Override
        UserPage edited(UserPage user) {
            Set<UserPage.Right> left = new LinkedHashSet<>(user.rights());
            for (UserPage.Right right : rights.rights()) {
                if (!left.remove(right)) {
                    throw new Failure("The user '" + name + "' does not have the right '" + right + "', but: "
                            + user.words() + ".");
                }
            }
            return user.with(rights.rights().isEmpty() ? Set.of() : left);
        }
    }

    /** Adds or removes a secret. */
    @Command(name = "secret", description = "Prints a further secret of a user, or removes one. A user has up to four.")
    static final class Secret extends OfOne {

        @Option(
                names = "--expires",
                paramLabel = "DURATION",
                description = "How long the new secret is valid, such as 90d. Default: for ever.")
        private @Nullable String expires;

        @Option(
                names = "--remove",
                paramLabel = "ID",
                description = "Remove the secret with this id, which 'varve user show' lists.")
        private @Nullable String removed;

        Secret(Console console) {
            super(console);
        }

        @Override
        void act() throws IOException {
            String id = removed;
            if (id == null) {
                console.println(run(client -> newSecret(client, name, expires)));
            } else if (expires != null) {
                throw new Usage("--expires is for a new secret, and cannot be used with --remove.");
            } else {
                String secret = path() + "/secrets/" + RequestTarget.encode(id.getBytes(StandardCharsets.UTF_8));
                run(client -> client.document("DELETE", secret, null, null));
                console.println("The secret " + id + " of " + name + " was removed.");
            }
        }
    }

    /** Switches a user off. */
    @Command(name = "disable", description = "Refuses all requests of a user, until it is enabled.")
    static final class Disable extends Edit {

        Disable(Console console) {
            super(console);
        }

        @Override
        UserPage edited(UserPage user) {
            return user.with(true);
        }
    }

    /** Switches a user on. */
    @Command(name = "enable", description = "Accepts the requests of a disabled user again.")
    static final class Enable extends Edit {

        Enable(Console console) {
            super(console);
        }

        @Override
        UserPage edited(UserPage user) {
            return user.with(false);
        }
    }

    /** Removes a user. */
    @Command(name = "remove", description = "Removes a user with its secrets.")
    static final class Remove extends Change {

        Remove(Console console) {
            super(console);
        }

        @Override
        void act() throws IOException {
            run(client -> client.document("DELETE", target(), null, null));
            console.println("The user " + name + " was removed.");
        }
    }
}
