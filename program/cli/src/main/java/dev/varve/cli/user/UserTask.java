package dev.varve.cli.user;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.Console;
import dev.varve.cli.ErrorMessage;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import dev.varve.cli.Printable;
import dev.varve.cli.Usage;
import dev.varve.client.OutcomeUnknownException;
import dev.varve.client.RefusedException;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.protocol.NewSecret;
import dev.varve.protocol.RequestTarget;
import dev.varve.protocol.UserJson;
import dev.varve.protocol.UserRight;
import dev.varve.protocol.UserStatus;
import dev.varve.sequencer.failures.FailureReason;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.util.LinkedHashSet;
import java.util.Locale;
import java.util.Objects;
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

    /** An {@code ETag} that matches no state of a user. */
    private static final String TAG_OF_NO_USER = "\"0-999999999999999999\"";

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

    private static UserJson user(boolean disabled, Set<UserRight> rights) {
        return new UserJson(disabled, rights.stream().toList());
    }

    /** Prints the secret in an answer. The command then fails if some shard has not confirmed the secret. */
    final void printSecret(String answer) throws IOException {
        console.println(NewSecret.parse(answer).secret());
        String warning = NewSecret.warning(answer);
        if (warning != null) {
            throw new Failure("Keep the printed secret. " + Printable.line(warning));
        }
    }

    /** Creates a further secret, and returns the answer. */
    static String newSecret(VarveClient client, String name, @Nullable String expires) {
        String target = new RequestTarget(path(name) + "/secrets")
                .with("expires", expires)
                .text();
        return ToolClient.of(client).document("POST", target, null, null).text();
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

        @Option(
                names = "--force",
                description = "Make the change even if no user with the right 'admin' and a secret is left.")
        private boolean force;

        private Change(Console console) {
            super(console);
        }

        final String target() {
            return target(path());
        }

        final String target(String path) {
            return new RequestTarget(path).with("force", force ? "true" : null).text();
        }
    }

    /** A change of what the user may do. */
    abstract static sealed class Edit extends Change {

        private Edit(Console console) {
            super(console);
        }

        /** Returns the user as it is to become. */
        abstract UserJson edited(UserJson user);

        /** Replaces the user by the edited one. If somebody else has changed it meanwhile, starts again. */
        @Override
        void act() throws IOException {
            UserJson changed = run(client -> {
                for (int attempt = 1; ; attempt++) {
                    ToolClient.Document before = ToolClient.of(client).document("GET", path(), null, null);
                    UserJson after = editedOrConfirmed(
                            client, UserStatus.parse(before.text()).settings());
                    try {
                        ToolClient.of(client).document("PUT", target(), before.tag(), after.toJson());
                        return after;
                    } catch (RefusedException e) {
                        if (e.status() != PRECONDITION_FAILED || attempt == ATTEMPTS) {
                            throw e;
                        }
                    }
                }
            });
            console.println(name + ": " + RightWords.of(changed));
        }

        /**
         * An edit may be impossible because an earlier command has made it, which some shard still lacks. The server
         * reports such shards when it refuses a condition.
         */
        private UserJson editedOrConfirmed(VarveClient client, UserJson user) {
            try {
                return edited(user);
            } catch (Failure impossible) {
                try {
                    ToolClient.of(client).document("PUT", target(), TAG_OF_NO_USER, user.toJson());
                } catch (RefusedException e) {
                    impossible.addSuppressed(e);
                }
                throw impossible;
            }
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
            for (UserStatus user : run(client -> UserStatus.parseAll(
                    ToolClient.of(client).document("GET", USERS, null, null).text()))) {
                String expiry = user.secrets().stream()
                        .map(UserStatus.Secret::expires)
                        .filter(Objects::nonNull)
                        .min(Instant::compareTo)
                        .map(time -> "; a secret expires " + time)
                        .orElse("");
                console.println(
                        String.format(Locale.ROOT, "%-16s %s%s", user.name(), RightWords.of(user.settings()), expiry));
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
            UserStatus user = run(client -> UserStatus.parse(
                    ToolClient.of(client).document("GET", path(), null, null).text()));
            console.println(name + ": " + RightWords.of(user.settings()));
            for (UserStatus.Secret secret : user.secrets()) {
                console.println("  secret " + secret.id() + ", created " + secret.created()
                        + (secret.expires() == null ? "" : ", expires " + secret.expires())
                        + lastUse(secret, user.usage()));
            }
            UserStatus.Usage usage = user.usage();
            if (usage != null && !usage.silent().isEmpty()) {
                console.println("  uses on " + String.join(", ", usage.silent()) + " are unknown: no answer");
            }
            if (user.clients() != null) {
                for (UserStatus.Client client : user.clients()) {
                    console.println("  request from " + client.address() + ", " + client.time());
                }
            }
        }

        private static String lastUse(UserStatus.Secret secret, UserStatus.@Nullable Usage usage) {
            if (secret.lastUsed() != null) {
                return ", last used " + secret.lastUsed();
            }
            if (usage == null) {
                return "";
            }
            return secret.created().isAfter(usage.since()) ? ", no use known" : ", no use known since " + usage.since();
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
            rights.check(console);
            printSecret(run(client -> {
                try {
                    ToolClient.of(client)
                            .document(
                                    "PUT",
                                    path(),
                                    ToolClient.ABSENT,
                                    user(false, rights.rights()).toJson());
                } catch (OutcomeUnknownException e) {
                    requireSaved(e);
                } catch (RefusedException e) {
                    throw e.status() != PRECONDITION_FAILED ? e : new Failure(exists(), e);
                }
                return newSecret(client, name, null);
            }));
        }

        private String exists() {
            return "The user '" + name + "' exists already. Change it with 'varve user grant' and 'varve user revoke'.";
        }

        /** While a shard lacks a change, the reason tells whether this request has made the user. */
        private void requireSaved(OutcomeUnknownException failure) {
            FailureReason reason = FailureReason.ofCode(failure.reason());
            if (reason == FailureReason.CONDITION_FAILED) {
                throw new Failure(
                        exists()
                                + " Some shards have not confirmed the last change of the users; 'varve doctor' names them.",
                        failure);
            } else if (reason != FailureReason.CHANGE_SAVED) {
                throw new Failure(
                        Printable.line(ErrorMessage.of(failure))
                                + " No secret was created. If the user exists, 'varve user secret " + name
                                + "' prints one.",
                        failure);
            }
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
            rights.check(console);
            super.act();
        }

        @Override
        UserJson edited(UserJson user) {
            Set<UserRight> all = new LinkedHashSet<>(user.rights());
            all.addAll(rights.rights());
            return user(user.disabled(), all);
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
        UserJson edited(UserJson user) {
            Set<UserRight> left = new LinkedHashSet<>(user.rights());
            for (UserRight right : rights.rights()) {
                if (!left.remove(right)) {
                    throw new Failure("The user '" + name + "' does not have the right '" + RightWords.of(right)
                            + "', but: " + RightWords.of(user) + ".");
                }
            }
            return user(user.disabled(), rights.rights().isEmpty() ? Set.of() : left);
        }
    }

    /** Adds or removes a secret. */
    @Command(name = "secret", description = "Prints a further secret of a user, or removes one. A user has up to four.")
    static final class Secret extends Change {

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
                printSecret(run(client -> newSecret(client, name, expires)));
            } else if (expires != null) {
                throw new Usage("--expires is for a new secret, and cannot be used with --remove.");
            } else {
                String secret = path() + "/secrets/" + RequestTarget.encode(id.getBytes(StandardCharsets.UTF_8));
                run(client -> ToolClient.of(client).document("DELETE", target(secret), null, null));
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
        UserJson edited(UserJson user) {
            return new UserJson(true, user.rights());
        }
    }

    /** Switches a user on. */
    @Command(name = "enable", description = "Accepts the requests of a disabled user again.")
    static final class Enable extends Edit {

        Enable(Console console) {
            super(console);
        }

        @Override
        UserJson edited(UserJson user) {
            return new UserJson(false, user.rights());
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
            run(client -> ToolClient.of(client).document("DELETE", target(), null, null));
            console.println("The user " + name + " was removed.");
        }
    }
}
