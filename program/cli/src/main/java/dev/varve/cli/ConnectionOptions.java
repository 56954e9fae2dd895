package dev.varve.cli;

import dev.varve.client.ClientOptions;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Supplier;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;
import picocli.CommandLine.TypeConversionException;

/** The options of every command that speaks to a server. */
public final class ConnectionOptions {

    private static final int OK = 200;
    private static final String DEFAULT_URL = "http://127.0.0.1:8080";
    private static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(60);

    @Option(
            names = {"-u", "--url"},
            paramLabel = "URL",
            description = {
                "URL of the server. If several are given, separated by commas, the next one is used when a"
                        + " server cannot be reached or hangs.",
                "Default: the environment variable VARVE_URL, or http://127.0.0.1:8080."
            })
    private @Nullable String url;

    @Spec(Spec.Target.MIXEE)
    private CommandSpec command = CommandSpec.create();

    @Option(
            names = "--tls-ca",
            paramLabel = "FILE",
            description = "Certificates (PEM) of the authorities to trust for https, in place of those of the JDK."
                    + " Default: the environment variable VARVE_TLS_CA.")
    private @Nullable Path authorities;

    @Option(
            names = "--secret-file",
            paramLabel = "FILE",
            description =
                    "File with the secret of a user. Default: the environment variable VARVE_SECRET, which has the"
                            + " secret itself, or VARVE_SECRET_FILE. On a terminal the command asks if needed.")
    private @Nullable Path secretFile;

    @Option(
            names = "--timeout",
            paramLabel = "DURATION",
            description = "How long to wait for an answer to begin or to continue, such as 500ms, 10s or 2m. Default:"
                    + " the environment variable VARVE_TIMEOUT, or 60s.")
    private @Nullable Duration timeout;

    /** Whether somebody was asked for a secret. Guarded by this, like the answer. */
    private boolean prompted;

    private @Nullable String typed;

    /** The environment variables; null for those of the program. */
    private final @Nullable Map<String, String> environment;

    /** The options of a command, to be filled from its command line. */
    public ConnectionOptions() {
        this.environment = null;
    }

    /** No options, only environment variables. */
    public ConnectionOptions(Map<String, String> environment) {
        this.environment = environment;
    }

    /** The URLs as they were given. */
    public String url() {
        String named = environment().getOrDefault("VARVE_URL", "");
        return url != null ? url : named.isEmpty() ? DEFAULT_URL : named;
    }

    /** Whether the command line or the environment names the servers. */
    public boolean namesServers() {
        return url != null || !environment().getOrDefault("VARVE_URL", "").isEmpty();
    }

    /** How long an answer may take. */
    public Duration timeout() {
        String named = environment().getOrDefault("VARVE_TIMEOUT", "");
        if (timeout != null || named.isEmpty()) {
            return timeout != null ? timeout : DEFAULT_TIMEOUT;
        }
        try {
            return new Durations().convert(named);
        } catch (TypeConversionException e) {
            throw new Usage("VARVE_TIMEOUT: " + e.getMessage() + ".");
        }
    }

    /** The environment variables with which a command has the same connection without any option. */
    public Map<String, String> variables() {
        Map<String, String> variables = new HashMap<>(environment());
        if (url != null) {
            variables.put("VARVE_URL", url);
        }
        if (timeout != null) {
            variables.put("VARVE_TIMEOUT", Durations.show(timeout));
        }
        if (authorities != null) {
            variables.put("VARVE_TLS_CA", authorities.toString());
        }
        if (secretFile != null) {
            variables.put("VARVE_SECRET_FILE", secretFile.toString());
            variables.remove("VARVE_SECRET"); // Which would be preferred.
        }
        return variables;
    }

    /**
     * A client of the server. If the server demands a secret and none was given, it asks the person at the terminal.
     *
     * @throws Usage if a URL or a duration is wrong
     */
    public VarveClient connect() {
        return connect(url(), ClientOptions.defaults());
    }

    /**
     * Like {@link #connect()}, but nobody is asked for a secret.
     *
     * @param options apply as far as the command line says nothing else
     */
    public VarveClient connectWithoutPrompt(String urls, ClientOptions options) {
        return client(urls, options, timeout());
    }

    /** A client of these URLs, with the command's timeout. */
    public VarveClient connect(String urls, ClientOptions options) {
        return connect(urls, options, timeout());
    }

    /** A client of these URLs, with another timeout. */
    public VarveClient connect(String urls, ClientOptions options, Duration requestTimeout) {
        return client(
                urls,
                canPrompt() && secret() == null ? options.withSecretPrompt(this::prompt) : options,
                requestTimeout);
    }

    /** Whether somebody can be asked for a secret. */
    public boolean canPrompt() {
        return secretPrompt() != null;
    }

    /** Asks once, although requests are sent at the same time. */
    private synchronized @Nullable String prompt() {
        Supplier<@Nullable String> person = secretPrompt();
        if (!prompted && person != null) {
            prompted = true;
            String line = person.get();
            typed = line == null ? null : valid("The secret", line);
        }
        return typed;
    }

    private VarveClient client(String urls, ClientOptions options, Duration requestTimeout) {
        SSLContext tls = tls();
        ClientOptions all = (tls == null ? options : options.withTls(tls)).withSecret(secret());
        try {
            return VarveClient.connect(urls, all.withRequestTimeout(requestTimeout));
        } catch (IllegalArgumentException e) {
            boolean secret = urls.contains("@");
            throw new Usage("--url: " + e.getMessage()
                    + (secret ? ". Use --secret-file, VARVE_SECRET or VARVE_SECRET_FILE." : "."));
        }
    }

    /** TLS settings that trust the given authorities; null for those of the JDK. */
    public @Nullable SSLContext tls() {
        Path file = authorities != null ? authorities : file("VARVE_TLS_CA");
        if (file == null) {
            return null;
        }
        String option = authorities != null ? "--tls-ca" : "VARVE_TLS_CA";
        CredentialFile.text(option, file); // Its errors name the option.
        try {
            return ClientOptions.defaults().withTlsCa(file).tls();
        } catch (IOException e) {
            throw new Usage(option + ": " + e.getMessage() + ".");
        }
    }

    /** The secret to send with each request; null if none is given. */
    public @Nullable String secret() {
        String source;
        String text;
        String named = environment().get("VARVE_SECRET");
        Path file = secretFile != null ? secretFile : file("VARVE_SECRET_FILE");
        if (secretFile == null && named != null && !named.isEmpty()) {
            source = "VARVE_SECRET";
            text = named.replace("\uFEFF", ""); // $(cat FILE) keeps the byte order mark of the file.
        } else if (file != null) {
            source = secretFile != null ? "--secret-file" : "VARVE_SECRET_FILE";
            text = CredentialFile.text(source, file);
        } else {
            synchronized (this) {
                return typed;
            }
        }
        return valid(source, text.strip());
    }

    private static @Nullable String valid(String source, String text) {
        try {
            return ClientOptions.defaults().withSecret(text).secret();
        } catch (IllegalArgumentException e) {
            throw new Usage(source + ": " + e.getMessage() + ".");
        }
    }

    private @Nullable Path file(String variable) {
        String name = environment().get(variable);
        return name == null || name.isEmpty() ? null : new Paths(environment()).convert(name);
    }

    /** The environment variables. */
    public Map<String, String> environment() {
        if (environment != null) {
            return environment;
        }
        Console console = console();
        return console == null ? Map.of() : console.environment();
    }

    private @Nullable Supplier<@Nullable String> secretPrompt() {
        Console console = console();
        return console == null ? null : console.secretPrompt();
    }

    private @Nullable Console console() {
        return command.root().userObject() instanceof Main main ? main.console() : null;
    }

    /**
     * What a page of the server says.
     *
     * @throws Failure if the server answers with another status than 200
     */
    public static String page(VarveClient client, String path) {
        ToolClient.Page page = ToolClient.of(client).page(path);
        if (page.status() != OK) {
            throw new Failure("The server answered " + path + " with status " + page.status() + ": "
                    + ErrorMessage.ofPage(page.text()));
        }
        return page.text();
    }
}
