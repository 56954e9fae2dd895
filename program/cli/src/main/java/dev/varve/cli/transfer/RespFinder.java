package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.cli.ConnectionOptions;
import dev.varve.cli.ErrorMessage;
import dev.varve.client.ClientOptions;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.protocol.ReceivedProblem;
import dev.varve.protocol.RespStatus;
import dev.varve.protocol.Routes;
import dev.varve.transfer.TransferException;
import dev.varve.transfer.follow.Port;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import dev.varve.transfer.redis.RedisConnection.Refusal;
import dev.varve.transfer.redis.RedisSource;
import java.io.IOException;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Connects to the Redis port of the store that {@code --url} names, with the same secret and TLS. Thread-safe.
 *
 * <p>During a move, an address may well lead to the old Redis, as when a container's port is mapped. So each connection
 * is checked: a Redis gets no secret, and another store no command.
 */
final class RespFinder implements Port.Opener {

    private static final int OK = 200;
    private static final int SERVER_ERRORS = 500;
    private static final ClientOptions ONCE = ClientOptions.defaults().withRetryFor(Duration.ZERO);

    private final ConnectionOptions connection;
    private final List<RedisAddress> named;
    private final AtomicInteger attempts = new AtomicInteger();

    /** @param named the addresses of {@code --resp}; empty to ask the servers */
    RespFinder(ConnectionOptions connection, List<RedisAddress> named) {
        this.connection = connection;
        this.named = named;
    }

    /** Like {@link #open}, for callers that make one attempt. Every failure is a {@link TransferException}. */
    RedisConnection connect() {
        try {
            return open();
        } catch (IOException e) {
            throw new TransferException(String.valueOf(e.getMessage()), e);
        }
    }

    /** Each call begins with the next node, so that a repetition leaves a node which has no leader. */
    @Override
    public RedisConnection open() throws IOException {
        int turn = attempts.getAndIncrement();
        Set<String> troubles = new LinkedHashSet<>();
        Set<RedisAddress> tried = new LinkedHashSet<>();
        for (URI node : rotated(nodes(), turn)) {
            RespStatus status;
            try {
                status = ask(node);
            } catch (IOException e) {
                troubles.add(e.getMessage());
                continue;
            }
            for (RedisAddress address : named.isEmpty() ? guesses(node, status) : rotated(named, turn)) {
                try {
                    if (tried.add(address)) {
                        return open(node, address, status.incarnation());
                    }
                } catch (IOException e) {
                    troubles.add("Cannot use Varve's Redis port at " + address.host() + ":" + address.port() + ": "
                            + RedisSource.describe(e).replaceFirst("\\.$", "") + ".");
                }
            }
        }
        if (!tried.isEmpty()) {
            troubles.add(
                    named.isEmpty()
                            ? "If it has another address from here, name that with --resp HOST:PORT."
                            : "--resp must name the Redis port of the server of --url.");
        }
        throw new IOException(String.join(" ", troubles));
    }

    private List<URI> nodes() {
        try (VarveClient all = connection.connect()) {
            return all.servers();
        }
    }

    private static <T> List<T> rotated(List<T> all, int turn) {
        List<T> result = new ArrayList<>(all);
        Collections.rotate(result, -turn);
        return result;
    }

    /** Returns the answer of a node, which has an address unless {@code --resp} makes that needless. */
    private RespStatus ask(URI node) throws IOException {
        ToolClient.Page page;
        try (VarveClient client = connection.connect(node.toString(), ONCE)) {
            page = ToolClient.of(client).page(Routes.RESP);
        } catch (VarveException e) {
            throw new IOException(e.getMessage(), e);
        }
        if (page.status() == OK) {
            RespStatus status = RespStatus.parse(page.text());
            if (status.address() == null && named.isEmpty()) {
                throw new IOException(node + " has no port for Redis clients. Start it with one, such as 'varve server"
                        + " --resp 127.0.0.1:6380'.");
            }
            return status;
        }
        String code = ReceivedProblem.parse(page.status(), page.text().getBytes(UTF_8))
                .code();
        String why = node + " does not tell its Redis port. "
                + (code.isEmpty() ? "Its status is " + page.status() + "." : ErrorMessage.ofPage(page.text()));
        if (page.status() < SERVER_ERRORS) {
            throw new TransferException(why);
        }
        throw new IOException(why);
    }

    /** The host of the URL comes first: it is known to be reachable, and to be in the certificate. */
    private static List<RedisAddress> guesses(URI node, RespStatus status) {
        RedisAddress advertised = RedisAddress.parse("redis://" + status.address(), null);
        RedisAddress beside = RedisAddress.parse("redis://" + node.getHost() + ":" + advertised.port(), null);
        boolean isWildcard = advertised.host().matches("[0.:]+");
        return isWildcard ? List.of(beside) : List.of(beside, advertised);
    }

    private RedisConnection open(URI node, RedisAddress address, String incarnation) throws IOException {
        boolean tls = "https".equalsIgnoreCase(node.getScheme());
        RedisConnection redis = RedisConnection.open(
                new RedisAddress(tls, address.host(), address.port(), 0, null, null),
                connection.tls(),
                connection.timeout());
        try {
            // Only Varve is both a master and a sentinel. Arguments are counted before a login is demanded.
            if (redis.ask("SENTINEL") instanceof Refusal refusal
                    && !refusal.message().contains("wrong number of arguments")) {
                throw new IOException(refusal.isUnknownCommand() ? "a Redis answers there" : refusal.message());
            }
            String secret = connection.secret();
            if (secret != null && redis.ask("AUTH", secret) instanceof Refusal refusal) {
                throw new IOException(refusal.message());
            }
            Object info = redis.ask("INFO", "server");
            if (info instanceof Refusal refusal) {
                throw new IOException(refusal.message());
            }
            String text = info instanceof byte[] bytes ? new String(bytes, UTF_8) : "";
            if (!text.contains(RespStatus.INFO_FIELD + ":" + incarnation + "\r\n")) {
                throw new IOException(
                        text.contains(RespStatus.INFO_FIELD)
                                ? "another store answers there"
                                : "the server is starting");
            }
            return redis;
        } catch (IOException | RuntimeException e) {
            redis.close();
            throw e;
        }
    }
}
