package dev.varve.transfer.redis;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.IOException;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The programs that are connected to a Redis, by {@code CLIENT LIST}. Only printable ASCII is taken from it. */
public final class RedisClients {

    private static final Pattern FIELD = Pattern.compile("([a-z-]+)=([!-~]{0,100})");

    /** The last commands of replicas, of monitoring, and of the import itself. */
    private static final Pattern NO_PROGRAM = Pattern.compile("client(\\|list)?|info|replconf|p?sync");

    private static final Pattern WRAPPER = Pattern.compile("exec|eval|evalsha|fcall");
    private static final int NAMED_MAX = 10;

    private record Client(Map<String, String> fields) {

        static Client of(String line) {
            Map<String, String> fields = new HashMap<>();
            FIELD.matcher(line).results().forEach(field -> fields.putIfAbsent(field.group(1), field.group(2)));
            return new Client(fields);
        }

        String get(String name) {
            return fields.getOrDefault(name, "");
        }

        boolean isProgram() {
            return !get("addr").isEmpty()
                    && !get("flags").matches(".*[MS].*")
                    && !NO_PROGRAM.matcher(get("cmd")).matches();
        }

        boolean mayHaveWritten() {
            return WriteCounts.canWrite(get("cmd"))
                    || WRAPPER.matcher(get("cmd")).matches();
        }

        long idleSeconds() {
            return get("idle").matches("[0-9]{1,18}") ? Long.parseLong(get("idle")) : 0;
        }

        String describe() {
            return get("addr")
                    + Stream.of("name", "user", "lib-name", "db", "cmd")
                            .filter(name -> !get(name).isEmpty())
                            .map(name -> name + "=" + get(name))
                            .collect(Collectors.joining(" ", " (", ")"));
        }
    }

    /** Null if the user may not list them. */
    private final @Nullable List<Client> clients;

    private RedisClients(@Nullable List<Client> clients) {
        this.clients = clients;
    }

    public static RedisClients of(RedisConnection redis) throws IOException {
        return new RedisClients(
                redis.ask("CLIENT", "LIST") instanceof byte[] text
                        ? new String(text, ISO_8859_1)
                                .lines()
                                .map(Client::of)
                                .filter(Client::isProgram)
                                .toList()
                        : null);
    }

    /** Names the clients that were active lately, in a sentence. Redis shows only their last command. */
    String activeWithin(long seconds) {
        if (clients == null) {
            return "With +client|list, import would name the clients.";
        }
        List<Client> active = clients.stream()
                .filter(client -> client.idleSeconds() <= seconds)
                .sorted(Comparator.comparing(client -> !client.mayHaveWritten()))
                .toList();
        return active.isEmpty()
                ? "The clients have disconnected; MONITOR shows their next commands."
                : "Active clients: " + names(active) + ".";
    }

    /** Names the clients whose last command can write; empty if there are none. */
    public String writers() {
        return clients == null
                ? ""
                : names(clients.stream().filter(Client::mayHaveWritten).toList());
    }

    private static String names(List<Client> some) {
        return some.stream().limit(NAMED_MAX).map(Client::describe).collect(Collectors.joining(", "))
                + (some.size() > NAMED_MAX ? ", and " + (some.size() - NAMED_MAX) + " more" : "");
    }
}
