package dev.varve.redisserver.resp;

import dev.varve.redisserver.resp.RedisSocket.Reply;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Turns all keyspace events on in Redis and in Varve, and compares those that their subscribers get. */
final class EventComparison implements AutoCloseable {

    private static final String END = "end";

    private record Event(String channel, String name) {}

    private final RedisSocket redis;
    private final RedisSocket varve;
    private final RedisSocket ofRedis;
    private final RedisSocket ofVarve;
    private final boolean sharded;
    private final boolean redis70;

    /** Takes a connection to each server, and opens one for its subscriber. */
    EventComparison(RedisSocket redis, int redisPort, RedisSocket varve, int varvePort, boolean sharded)
            throws IOException {
        this.redis = redis;
        this.varve = varve;
        this.ofRedis = subscribe(redis, redisPort);
        this.ofVarve = subscribe(varve, varvePort);
        this.sharded = sharded;
        this.redis70 = redis.call("INFO", "server").contains("redis_version:7.0.");
    }

    private static RedisSocket subscribe(RedisSocket server, int port) throws IOException {
        server.call("CONFIG", "SET", "notify-keyspace-events", "KAn");
        RedisSocket subscriber = new RedisSocket(port);
        subscriber.call("PSUBSCRIBE", "*");
        return subscriber;
    }

    /** Returns how the events since the last call differ, or null. */
    @Nullable
    String difference() throws IOException {
        List<Event> wanted = receive(redis, ofRedis, 0);
        List<Event> found = receive(varve, ofVarve, sharded ? wanted.size() : 0);
        int same = 0;
        while (same < Math.min(wanted.size(), found.size()) && wanted.get(same).equals(found.get(same))) {
            same++;
        }
        return wanted.equals(found) ? null : "\nRedis: " + around(wanted, same) + "\nVarve: " + around(found, same);
    }

    /** @param least the events of other shards may follow the end */
    private List<Event> receive(RedisSocket server, RedisSocket subscriber, int least) throws IOException {
        server.call("PUBLISH", END, "");
        List<Event> events = new ArrayList<>();
        for (boolean ended = false; !ended || events.size() < least; ) {
            List<Reply> message = subscriber.read().elements();
            Event event = new Event(Dumps.bytes(message.get(2)), Dumps.bytes(message.get(3)));
            ended |= event.channel.equals(END);
            // Redis 7.0 creates a consumer only when it claims an entry.
            if (!event.channel.equals(END) && !(redis70 && event.name.endsWith("consumer"))) {
                events.add(event);
            }
        }
        if (sharded) {
            events.sort(Comparator.comparing(Event::channel)); // Each key keeps its order.
        }
        return events;
    }

    private static List<String> around(List<Event> events, int index) {
        return events.subList(Math.max(0, index - 4), Math.min(events.size(), index + 4)).stream()
                .map(event -> event.name + " " + event.channel.replace("__keyspace@0__:", ""))
                .toList();
    }

    @Override
    public void close() throws IOException {
        ofRedis.close();
        ofVarve.close();
    }
}
