package dev.varve.transfer.redis;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.transfer.TransferException;
import dev.varve.transfer.redis.RedisConnection.Refusal;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Opens connections. For an address with sentinels, each connection leads to the master that they name now. */
public final class RedisSentinels implements RedisSource.Connector {

    private final RedisSource.Connector direct;

    /** The sentinel that has last named a master. It is asked first, since a lost one costs a timeout. */
    private volatile int preferred;

    public RedisSentinels(RedisSource.Connector direct) {
        this.direct = direct;
    }

    @Override
    public RedisConnection connect(RedisAddress address) throws IOException {
        List<RedisAddress> sentinels = address.sentinels();
        if (sentinels.isEmpty()) {
            return direct.connect(address);
        }
        List<String> troubles = new ArrayList<>();
        int first = preferred;
        for (int i = 0; i < sentinels.size(); i++) {
            int index = (first + i) % sentinels.size();
            RedisAddress sentinel = sentinels.get(index);
            String subject = "the sentinel " + sentinel.place();
            try {
                RedisAddress master = ask(sentinel, address);
                subject += " names " + master.place();
                RedisConnection redis = connectToMaster(master);
                preferred = index;
                return redis;
            } catch (IOException e) {
                troubles.add(subject + ": " + RedisSource.describe(e));
            }
        }
        throw new IOException(String.join("; ", troubles));
    }

    private RedisAddress ask(RedisAddress sentinel, RedisAddress address) throws IOException {
        String[] question = {"SENTINEL", "get-master-addr-by-name", address.host()};
        Object reply;
        try (RedisConnection redis = direct.connect(sentinel)) {
            reply = redis.ask(question);
            if (reply instanceof Refusal refusal && refusal.message().matches("(?s)(NOAUTH|NOPERM) .*")) {
                logIn(redis, sentinel, address.user(), address.password());
                reply = redis.ask(question);
            }
        }
        if (reply instanceof List<?> words
                && words.size() == 2
                && words.getFirst() instanceof byte[] host
                && words.getLast() instanceof byte[] port) {
            RedisAddress master = address.at(new String(host, UTF_8), new String(port, UTF_8));
            if (master != null) {
                return master;
            }
        }
        throw new IOException(
                reply instanceof Refusal refusal
                        ? refusal.isUnknownCommand() ? "this server is no sentinel" : refusal.message()
                        : "it knows no master with this name; 'SENTINEL masters' lists the names");
    }

    /** A sentinel may have the user of its master, or only its password. */
    private static void logIn(
            RedisConnection redis, RedisAddress sentinel, @Nullable String user, @Nullable String password)
            throws IOException {
        if (password == null
                || ((user == null || redis.ask("AUTH", user, password) instanceof Refusal)
                        && redis.ask("AUTH", password) instanceof Refusal)) {
            throw new TransferException("The sentinel " + sentinel.place() + " needs a password. It gets that of the"
                    + " master, from the address or from REDISCLI_AUTH. If the two differ, name the master itself:"
                    + " redis://HOST:PORT.");
        }
    }

    /** A sentinel can name a former master for some seconds after a failover. */
    private RedisConnection connectToMaster(RedisAddress master) throws IOException {
        RedisConnection redis = direct.connect(master);
        try {
            if (RedisInfo.ofReplication(redis, master).isReplica()) {
                throw new IOException("this server is a replica");
            }
            return redis;
        } catch (IOException | RuntimeException e) {
            redis.close();
            throw e;
        }
    }
}
