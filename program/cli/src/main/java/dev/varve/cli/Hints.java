package dev.varve.cli;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.redis.RedisCommands;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;

/** Translates the words that people know from Redis and its tools. */
final class Hints {

    private Hints() {}

    /** Returns what to use in place of a word that a command does not take; null if the word is unknown. */
    static @Nullable String of(CommandSpec command, String given) {
        String word = given.replaceFirst("=.*", "").toLowerCase(Locale.ROOT);
        String hint = switch (command.qualifiedName()) {
            case "varve" -> ofCommand(word);
            case "varve server" -> ofServer(word);
            case "varve put" -> ofPut(word);
            default -> null;
        };
        boolean namesServer = word.equals("-p") || word.equals("--port") || word.equals("--host");
        return hint == null && namesServer && command.findOption("--url") != null
                ? "Name the server's HTTP port with --url, such as --url 127.0.0.1:8080."
                : hint;
    }

    private static @Nullable String ofCommand(String word) {
        return switch (word) {
            case "keys", "scan" -> "'varve range --keys-only' lists keys. Add --prefix for some of them.";
            case "dbsize" -> "'varve range --count-only' counts keys.";
            case "mget" -> "'varve get' takes several keys.";
            case "setex", "psetex" -> "'varve put KEY VALUE --ttl 10s' stores a key that expires.";
            case "ping", "info" -> "'varve status' shows whether the server is ready, and its figures.";
            default ->
                RedisCommands.find(word.getBytes(UTF_8)) == null
                        ? null
                        : "Send Redis commands with redis-cli, to the port that 'varve server --resp' opens.";
        };
    }

    private static @Nullable String ofServer(String word) {
        return switch (word) {
            case "-p", "--port" -> "Use --resp PORT for Redis clients, or --http PORT for HTTP.";
            case "--bind", "--host" -> "Use --resp HOST:PORT for Redis clients, or --http HOST:PORT for HTTP.";
            case "--unixsocket" -> "Varve has no Unix sockets. Use --resp PORT.";
            case "--maxmemory", "--maxmemory-policy" ->
                "--memory limits the server's memory. The data are on disk, where 'varve quota' limits or evicts them.";
            case "--dir" -> "Use --data.";
            case "--maxclients" -> "Use --max-connections.";
            case "--databases" -> "Use --resp-databases.";
            case "--requirepass" -> "'varve user add' creates a user with a secret.";
            case "--appendonly", "--appendfsync", "--save" -> "Leave it out: each write is on disk before its answer.";
            default -> null;
        };
    }

    private static @Nullable String ofPut(String word) {
        return switch (word) {
            case "ex", "px", "exat", "pxat" -> "For a key that expires, use --ttl, such as --ttl 10s.";
            case "nx" -> "Use --if-absent.";
            default -> null;
        };
    }
}
