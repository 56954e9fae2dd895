package dev.varve.redisserver.waits;

import dev.varve.redis.Glob;
import dev.varve.redisserver.waits.Topics.Topic;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.ChannelRights;
import dev.varve.sequencer.users.User;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ReadPool;
import dev.varve.service.ServiceException;
import dev.varve.service.admin.Questions;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.stream.Stream;

/**
 * Counts the subscribers of all nodes, for {@code PUBSUB}. A node that does not answer within a second is left out.
 * {@code docs/formats/raft-messages.md} has the format of questions and answers. Thread-safe.
 */
public final class ChannelCensus {

    /** The limit for a question, and for the answer of one node. */
    public static final int BYTES_MAX = 1 << 20;

    private static final long SEARCH_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(500);

    /** The kinds by their numbers in a question. */
    private static final List<SubscriptionKind> KINDS =
            List.of(SubscriptionKind.CHANNEL, SubscriptionKind.PATTERN, SubscriptionKind.SHARD_CHANNEL);

    private static final byte MATCHING = 0;

    /** Only version 0.6.0 sends this form, which names no user. */
    private static final byte NAMED = 1;

    /** Version 0.6.0 reads the user as one more channel, which changes no count. */
    private static final byte NAMED_FOR_USER = 2;

    private static final byte COMPLETE = 0;
    private static final byte TOO_LARGE = 1;
    private static final byte BUSY = 2;

    private final Channels channels;
    private final Questions questions;
    private final ReadPool pool;
    private final LongSupplier ticker;

    /** Creates the census, which answers the questions of other nodes from now on. */
    public static ChannelCensus of(Channels channels, Questions questions, ReadPool pool, LongSupplier ticker) {
        ChannelCensus census = new ChannelCensus(channels, questions, pool, ticker);
        questions.answer(Questions.Topic.CHANNELS, census::answer);
        return census;
    }

    private ChannelCensus(Channels channels, Questions questions, ReadPool pool, LongSupplier ticker) {
        this.channels = channels;
        this.questions = questions;
        this.pool = pool;
        this.ticker = ticker;
    }

    /** Returns the channels that have subscribers, match a pattern, and are readable for the caller. */
    public CompletionStage<List<byte[]>> channels(Caller caller, SubscriptionKind kind, byte[] pattern) {
        caller.require(Permission.ANY_USER);
        return matching(caller, kind, pattern)
                .thenApply(counts -> counts.keySet().stream()
                        .filter(channel -> Channels.mayRead(caller, channel))
                        .toList());
    }

    /** Returns the number of different patterns that the caller has subscribed to, or may see as channels. */
    public CompletionStage<Integer> patterns(Caller caller) {
        caller.require(Permission.ANY_USER);
        return matching(caller, SubscriptionKind.PATTERN, Names.bytes("*")).thenApply(Map::size);
    }

    /** Returns how many subscribers of each channel the caller may see. The caller needs the right to read them. */
    public CompletionStage<List<Long>> subscribers(Caller caller, SubscriptionKind kind, List<byte[]> names) {
        names.stream()
                .filter(name -> !Channels.mayRead(caller, name))
                .forEach(name -> caller.require(Permission.READ, name));
        return ask(
                        kind,
                        NAMED_FOR_USER,
                        Stream.concat(Stream.of(Names.bytes(caller.name())), names.stream())
                                .toList())
                .thenApply(counts -> names.stream()
                        .map(name -> counts.getOrDefault(name, 0L))
                        .toList());
    }

    /** Each node leaves out what the user may not see, before anything counts against a limit. */
    private CompletionStage<NavigableMap<byte[], Long>> matching(Caller caller, SubscriptionKind kind, byte[] pattern) {
        return ask(kind, MATCHING, List.of(pattern, Names.bytes(caller.name())));
    }

    private CompletionStage<NavigableMap<byte[], Long>> ask(SubscriptionKind kind, byte form, List<byte[]> names) {
        ByteArrayOutputStream question = new ByteArrayOutputStream();
        question.write(KINDS.indexOf(kind));
        question.write(form);
        for (byte[] name : names) {
            write(question, name);
            if (question.size() > BYTES_MAX) {
                throw tooLarge();
            }
        }
        return questions
                .askAll(Questions.Topic.CHANNELS, question.toByteArray())
                .thenApply(ChannelCensus::sum);
    }

    private static NavigableMap<byte[], Long> sum(List<byte[]> answers) {
        NavigableMap<byte[], Long> counts = new TreeMap<>(Arrays::compareUnsigned);
        for (byte[] answer : answers) {
            ByteBuffer in = ByteBuffer.wrap(answer);
            byte status = in.get();
            if (status == TOO_LARGE) {
                throw tooLarge();
            } else if (status != COMPLETE) {
                throw new ServiceException(ServiceException.Kind.OVERLOADED, "too many reads wait for the disk");
            }
            while (in.hasRemaining()) {
                counts.merge(read(in), (long) in.getInt(), Long::sum);
            }
        }
        return counts;
    }

    private static ServiceException tooLarge() {
        return new ServiceException(
                ServiceException.Kind.TOO_LARGE,
                "the names have more than " + BYTES_MAX + " bytes, or finding them takes more than 500 ms. Name"
                        + " fewer channels, or use a narrower pattern");
    }

    private CompletionStage<byte[]> answer(byte[] question) {
        CompletableFuture<byte[]> answer = new CompletableFuture<>();
        Runnable search = () -> {
            try {
                answer.complete(search(ByteBuffer.wrap(question)));
            } catch (RuntimeException e) { // Such as a malformed question.
                answer.completeExceptionally(e);
            }
        };
        channels.afterChanges(() -> {
            if (!pool.begin(asker(question), search)) {
                answer.complete(new byte[] {BUSY});
            }
        });
        return answer;
    }

    /** Returns the user whose pattern has to be matched. Other questions take little time. */
    private static Tenant asker(byte[] question) {
        try {
            ByteBuffer in = ByteBuffer.wrap(question, 1, question.length - 1);
            if (in.get() == MATCHING) {
                var _ = read(in);
                return Tenant.user(Names.of(read(in)));
            }
        } catch (RuntimeException e) {
            // The search reports a malformed question.
        }
        return Tenant.ANONYMOUS;
    }

    private byte[] search(ByteBuffer question) {
        SubscriptionKind kind = KINDS.get(question.get());
        ByteArrayOutputStream answer = new ByteArrayOutputStream();
        answer.write(COMPLETE);
        byte form = question.get();
        Glob pattern = form == MATCHING ? new Glob(read(question)) : null;
        User asker = channels.topics().user(form == NAMED ? User.ADMIN_SECRET : Names.of(read(question)));
        long searchNanos = 0;
        for (Topic topic :
                pattern == null ? named(kind, question) : channels.topics().all(kind)) {
            int count = asker == null ? 0 : shownTo(asker, topic);
            if (count == 0) {
                continue;
            }
            long begin = ticker.getAsLong();
            if (pattern == null || pattern.matches(topic.bytes)) {
                write(answer, topic.bytes);
                write(answer, count);
            }
            searchNanos += ticker.getAsLong() - begin;
            if (answer.size() > BYTES_MAX || (pattern != null && searchNanos > SEARCH_NANOS_MAX)) {
                return new byte[] {TOO_LARGE};
            }
        }
        return answer.toByteArray();
    }

    /** Counts the subscriptions of a topic that a user may see. */
    private int shownTo(User asker, Topic topic) {
        int count = 0;
        for (Map.Entry<String, Integer> each : topic.users().entrySet()) {
            User subscriber = channels.topics().user(each.getKey());
            if (each.getKey().equals(asker.name())
                    || (subscriber != null && ChannelRights.maySee(asker, subscriber, topic.bytes))) {
                count += each.getValue();
            }
        }
        return count;
    }

    private List<Topic> named(SubscriptionKind kind, ByteBuffer names) {
        List<Topic> found = new ArrayList<>();
        while (names.hasRemaining()) {
            Topic topic = channels.topics().find(kind, Names.of(read(names)));
            if (topic != null) {
                found.add(topic);
            }
        }
        return found.stream().distinct().toList();
    }

    private static void write(ByteArrayOutputStream out, byte[] name) {
        write(out, name.length);
        out.writeBytes(name);
    }

    private static void write(ByteArrayOutputStream out, int number) {
        out.writeBytes(ByteBuffer.allocate(Integer.BYTES).putInt(number).array());
    }

    private static byte[] read(ByteBuffer in) {
        int length = in.getInt();
        if (length < 0 || length > in.remaining()) {
            throw new IllegalArgumentException("a name is longer than its message");
        }
        byte[] name = new byte[length];
        in.get(name);
        return name;
    }
}
