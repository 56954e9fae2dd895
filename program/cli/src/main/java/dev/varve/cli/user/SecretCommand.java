package dev.varve.cli.user;

import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.util.Base64;
import java.util.concurrent.Callable;
import java.util.random.RandomGenerator;
import picocli.CommandLine.Command;

/** Prints a new secret. */
@Command(
        name = "secret",
        description = {
            "Prints a new secret, without asking a server.",
            "To give a user a further secret, use 'varve user secret'."
        })
public final class SecretCommand implements Callable<Integer> {

    private static final String ID_ALPHABET = "abcdefghijklmnopqrstuvwxyz0123456789";
    private static final int ID_CHARACTERS = 8;
    private static final int RANDOM_BYTES = 32;

    private final Console console;

    public SecretCommand(Console console) {
        this.console = console;
    }

    @Override
    public Integer call() throws IOException {
        console.println(generate(Environment.system().random()));
        return ExitCode.OK;
    }

    /** {@code vrv_}, an id, {@code _}, and random bytes in base64url. */
    static String generate(RandomGenerator random) {
        StringBuilder secret = new StringBuilder("vrv_");
        for (int i = 0; i < ID_CHARACTERS; i++) {
            secret.append(ID_ALPHABET.charAt(random.nextInt(ID_ALPHABET.length())));
        }
        byte[] bytes = new byte[RANDOM_BYTES];
        random.nextBytes(bytes);
        return secret.append('_')
                .append(Base64.getUrlEncoder().withoutPadding().encodeToString(bytes))
                .toString();
    }
}
